package app

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/tune"
)

// trim gives memory back, often at first and then now and then: the agent shares its machine with etcd.
// Most of what a start has touched is the program file itself, with etcd and
// four clouds in it, and is not needed again; those pages stay in the page cache
// (etcd runs from the same file) and come back when they are used.
func trim(ctx context.Context) {
	for pause := 4 * time.Second; ; pause = min(2*pause, 10*time.Minute) {
		if clock.Sleep(ctx, pause) != nil {
			return
		}
		debug.FreeOSMemory()
		dropProgramPages()
	}
}

// agentGC keeps the agent small beside etcd, except while it ships many writes. With --backup-only, its
// CPU time counts for more: 3 MB of memory save an eighth of that.
func agentGC(backupOnly bool) tune.GC {
	if backupOnly {
		return tune.GC{Small: 100, Large: 100, Spare: 16 << 20}
	}
	return tune.GC{Small: 40, Large: 40, Spare: 16 << 20}
}

// useOneProcessor is for an agent with --backup-only, which mostly waits. With more processors, Go wakes
// a second thread for each small task. Snapshots and restore tests have processes of their own, and are not limited.
func useOneProcessor() (undo func()) {
	if os.Getenv("GOMAXPROCS") != "" {
		return func() {}
	}
	runtime.GOMAXPROCS(1)
	return runtime.SetDefaultGOMAXPROCS
}

var ballast []byte

// SaveMemory prepares a process that only reads a history. Nearly all of its heap is the key
// table, which Go would otherwise allow to double. With a small table, Go would then collect
// every few segments. The ballast counts as heap, but is never touched and so takes no memory.
func SaveMemory() {
	if os.Getenv("GOGC") == "" && ballast == nil {
		ballast = make([]byte, 64<<20)
		debug.SetGCPercent(30)
	}
	dropProgramPages()
}

// dropProgramPages unmaps the read-only pages of our own program file.
func dropProgramPages() {
	self, err := procfs.Self()
	if err != nil {
		return
	}
	exe, _ := self.Executable()
	maps, _ := self.ProcMaps()
	for _, m := range maps {
		if exe != "" && m.Pathname == exe && m.Perms.Read && !m.Perms.Write {
			// Refused is harmless: then the pages stay.
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, m.StartAddr, m.EndAddr-m.StartAddr, unix.MADV_DONTNEED)
		}
	}
}
