package builtin

import (
	"context"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/pkg/v3/wait"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/clock"
)

// applying is what etcd logs, at debug level, on the goroutine that also compacts the Raft log.
const applying = "Applying entries"

const (
	// absenceEvery is how often the other members are checked. Together with lagging, it must be less
	// than etcd's default of 5,000 entries, which holds up to 40,000 entries a second.
	absenceEvery = 100 * time.Millisecond
	// keptEvery is how often the size of the entries is checked.
	keptEvery = time.Second
	// keptAfter is how long the log stays long after a member is back. A follower cannot see
	// whether that member has caught up, and may become its leader.
	keptAfter = 10 * time.Second
)

// keptLog sets how many Raft entries etcd keeps in memory: etcd's default while all members keep up,
// and otherwise as many as their size allows. A flag cannot do that.
//
// etcd reads its setting at each compaction of the log, without a lock. So a new value waits
// until etcd logs applying. If etcd drops that message, TestKeptLogFollowsEntrySize fails.
type keptLog struct {
	dir     string        // etcd's data directory; "": the operator has set the number
	setting *uint64       // etcd's; set before wanted
	after   time.Duration // keptAfter, except in tests
	wanted  atomic.Uint64 // 0: no change is waiting
}

// newKeptLog sets the first value in cfg, unless the operator has. It must be called before etcd starts.
func newKeptLog(cfg *embed.Config, cues map[string]func()) *keptLog {
	k := &keptLog{after: keptAfter}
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

// follow keeps etcd's setting current until ctx ends. absent reports that a member is away or behind.
// While none is, it sleeps in awaitEntry: an idle log is not compacted.
func (k *keptLog) follow(ctx context.Context, setting *uint64, absent func() bool, awaitEntry func(context.Context)) {
	k.setting = setting
	last, long := *setting, *setting
	missed, measured := time.Now(), time.Time{}
	for k.dir != "" && clock.Sleep(ctx, absenceEvery) == nil {
		if time.Since(missed) > k.after && last == etcdserver.DefaultSnapshotCatchUpEntries {
			awaitEntry(ctx)
		}
		now, n := time.Now(), etcdserver.DefaultSnapshotCatchUpEntries
		if absent() {
			missed = now
		}
		if now.Sub(missed) <= k.after {
			if now.Sub(measured) >= keptEvery {
				long, measured = k.fitting(), now
			}
			n = long
		}
		if n != last {
			k.wanted.Store(n)
			last = n
		}
	}
}

// nextEntry returns a function that waits until etcd has applied an entry since its last call.
// It does not wait if etcd no longer has the field.
func nextEntry(s *etcdserver.EtcdServer) func(context.Context) {
	applied := unexported[wait.WaitTime](s, "applyWait")
	var seen uint64
	return func(ctx context.Context) {
		if applied == nil {
			return
		}
		select {
		case <-applied.Wait(seen + 1):
			seen = s.AppliedIndex()
		case <-ctx.Done():
		}
	}
}
