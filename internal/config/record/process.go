package record

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/prometheus/procfs"
	"github.com/quorate/quorate/internal/sys/slice"
)

// lastSystemUID is the highest UID that distributions give to services.
const lastSystemUID = 999

func startOf(p procfs.Proc) uint64 {
	stat, _ := p.Stat() // 0 matches no process
	return stat.Starttime
}

func ownStart() uint64 {
	self, err := procfs.Self()
	if err != nil {
		return 0
	}
	return startOf(self)
}

// candidates yields the processes whose first argument is "run", with their users.
func candidates(yield func(p procfs.Proc, uid int) bool) {
	all, _ := procfs.AllProcs() // without /proc, every agent counts as stopped
	for _, p := range all {
		if args, _ := p.CmdLine(); len(args) < 2 || args[1] != "run" {
			continue
		}
		if status, err := p.NewStatus(); err == nil && !yield(p, int(status.UIDs[1])) {
			return
		}
	}
}

// processOf accepts only a process of the record's owner, who must not obtain another user's variables.
// Several agents can start in one tick, so the PID must match too.
func processOf(r Record, owner int) (pid int) {
	for p, uid := range candidates {
		if uid != owner || r.Started == 0 || startOf(p) != r.Started {
			continue
		}
		if status, _ := p.NewStatus(); p.PID == r.PID || slices.Contains(status.NSpids, uint64(r.PID)) {
			return p.PID
		}
	}
	return 0
}

// AllRunning returns the agents in this network namespace, wherever their data directories are.
// It leaves out those of other people, because anyone can start one.
func AllRunning() (all []Agent) {
	ownNet, _ := os.Readlink("/proc/self/ns/net")
	for p, uid := range candidates {
		theirNet, _ := os.Readlink(fmt.Sprintf("/proc/%d/ns/net", p.PID))
		if theirNet != ownNet || uid > lastSystemUID && uid != os.Geteuid() && strconv.Itoa(uid) != os.Getenv("SUDO_UID") {
			continue
		}
		for _, dir := range lockedDirs(p) {
			if a := Read(dir); a.pid == p.PID {
				all = append(all, a)
			}
		}
	}
	return all
}

// LockFile is the file in its data directory that an agent keeps open and locked.
const LockFile = "agent.lock"

func lockedDirs(p procfs.Proc) []string {
	open, _ := p.FileDescriptorTargets()
	return slice.Map(slice.Where(open, func(path string) bool { return filepath.Base(path) == LockFile }), filepath.Dir)
}
