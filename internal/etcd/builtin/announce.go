package builtin

import (
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/pkg/v3/featuregate"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/features"
)

// receiving is what etcd logs when the leader's snapshot begins to arrive.
const receiving = "receiving database snapshot"

// announceLimit bounds the hold, for an etcd that stops or to which the leader has nothing to send.
const announceLimit = 5 * time.Second

// announcement holds a joining member's first proposal until the leader has begun to send it data.
//
// That proposal announces the member, which serves nobody until it has applied it. If the leader
// commits it before it makes the snapshot, the member never applies it as an entry, and etcd
// waits 7 s before it proposes again.
//
// etcd has no hook for this, but it looks up one feature gate before each proposal. Only the time of
// a proposal changes, which Raft allows. If etcd drops that lookup, joins are slow again and
// TestSnapshotPrecedesAnnouncement fails.
type announcement struct {
	featuregate.MutableFeatureGate
	hasEntries func() bool // the leader sends its log, so no snapshot is coming
	serving    atomic.Bool // etcd also looks up every gate while it starts, for its metrics
	snapshot   chan struct{}
	held       sync.Once
}

// holdAnnouncement sets up an announcement if cfg joins a cluster. It must be called before etcd starts.
func holdAnnouncement(cfg *embed.Config, cues map[string]func(), hasEntries func() bool) {
	gates, ok := cfg.ServerFeatureGate.(featuregate.MutableFeatureGate)
	if !ok || cfg.IsNewCluster() {
		return
	}
	a := &announcement{MutableFeatureGate: gates, hasEntries: hasEntries, snapshot: make(chan struct{})}
	cfg.ServerFeatureGate = a
	cues[receiving] = sync.OnceFunc(func() { close(a.snapshot) })
	before := cues[serves]
	cues[serves] = func() {
		before()
		a.serving.Store(true)
	}
}

// Enabled answers as etcd's own feature gate does, after the hold.
func (a *announcement) Enabled(f featuregate.Feature) bool {
	if f == features.PriorityRequest && a.serving.Load() {
		a.held.Do(a.hold)
	}
	return a.MutableFeatureGate.Enabled(f)
}

func (a *announcement) hold() {
	limit := time.After(announceLimit)
	for !a.hasEntries() {
		select {
		case <-a.snapshot:
			return
		case <-limit:
			return
		case <-time.After(publishPause):
		}
	}
}

// hasEntries reports that etcd knows of a committed entry.
func (g *gated) hasEntries() bool {
	select {
	case <-g.up:
		return g.etcd.Server.CommittedIndex() > 0
	default:
		return false
	}
}
