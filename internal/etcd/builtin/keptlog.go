package builtin

import (
	"context"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/clock"
)

// applying is what etcd logs, at debug level, on the goroutine that also compacts the Raft log.
const applying = "Applying entries"

// keptEvery is how often the size of the entries is checked.
const keptEvery = time.Second

// keptLog sets how many Raft entries etcd keeps in memory, by their size. A flag cannot do that:
// entries may grow after the start.
//
// etcd reads its setting at each compaction of the log, without a lock. So a new value waits
// until etcd logs applying. If etcd drops that message, TestKeptLogFollowsEntrySize fails.
type keptLog struct {
	dir     string        // etcd's data directory; "": the operator has set the number
	setting *uint64       // etcd's; set before wanted
	wanted  atomic.Uint64 // 0: no change is waiting
}

// newKeptLog sets the first value in cfg, unless the operator has. It must be called before etcd starts.
func newKeptLog(cfg *embed.Config, cues map[string]func()) *keptLog {
	k := &keptLog{}
	if cfg.FlagsExplicitlySet["snapshot-catchup-entries"] || cfg.SnapshotCatchUpEntries != etcdserver.DefaultSnapshotCatchUpEntries {
		return k
	}
	k.dir = cfg.Dir
	cfg.SnapshotCatchUpEntries = k.fitting()
	cues[applying] = func() {
		if n := k.wanted.Swap(0); n != 0 {
			*k.setting = n
		}
	}
	return k
}

func (k *keptLog) fitting() uint64 {
	return max(etcd.CatchUpEntries(k.dir), etcdserver.DefaultSnapshotCatchUpEntries)
}

// waiting reports that the cue must see etcd's debug messages.
func (k *keptLog) waiting() bool { return k.wanted.Load() != 0 }

// follow keeps etcd's setting current until ctx ends.
func (k *keptLog) follow(ctx context.Context, setting *uint64) {
	k.setting = setting
	for last := *setting; k.dir != "" && clock.Sleep(ctx, keptEvery) == nil; {
		if n := k.fitting(); n != last {
			k.wanted.Store(n)
			last = n
		}
	}
}
