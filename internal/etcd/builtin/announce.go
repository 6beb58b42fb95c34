package builtin

import (
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/pkg/v3/featuregate"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/features"

	"github.com/quorate/quorate/internal/sys/async"
)

// What etcd logs when the leader's snapshot begins to arrive, and when it has been applied.
const (
	receiving = "receiving database snapshot"
	applied   = "applied snapshot"
)

// These bound the hold: until the leader sends anything, and from then until its snapshot is applied.
const (
	announceLimit = 5 * time.Second
	snapshotLimit = time.Minute
)

// announcement holds a joining member's first proposal until the member has the leader's snapshot.
//
// That proposal announces the member, which serves nobody until it has applied it. If the leader
// commits it before it makes the snapshot, the member never applies it as an entry. It is also lost
// if it is being sent while the snapshot is applied, which closes all peer connections. Either way,
// etcd waits 7 s before it proposes again.
//
// etcd has no hook for this, but it looks up one feature gate before each proposal. Only the time of
// a proposal changes, which Raft allows. If etcd drops that lookup, joins are slow again and
// TestSnapshotPrecedesAnnouncement fails.
type announcement struct {
	featuregate.MutableFeatureGate
	joiner
	serving           atomic.Bool // etcd also looks up every gate while it starts, for its metrics
	arriving, applied chan struct{}
	held              sync.Once
}

// joiner is the etcd whose announcement is held.
type joiner interface {
	hasEntries() bool // the leader sends its log, so no snapshot is coming
	stopping() bool   // a stop waits for the proposal
}

// holdAnnouncement sets up an announcement if cfg joins a cluster. It must be called before etcd starts.
func holdAnnouncement(cfg *embed.Config, cues map[string]func(), j joiner) {
	gates, ok := cfg.ServerFeatureGate.(featuregate.MutableFeatureGate)
	if !ok || cfg.IsNewCluster() {
		return
	}
	a := &announcement{MutableFeatureGate: gates, joiner: j, arriving: make(chan struct{}), applied: make(chan struct{})}
	cfg.ServerFeatureGate = a
	cues[receiving] = sync.OnceFunc(func() { close(a.arriving) })
	cues[applied] = sync.OnceFunc(func() { close(a.applied) })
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
	a.await(announceLimit, func() bool { return async.Closed(a.arriving) || a.hasEntries() })
	if async.Closed(a.arriving) {
		a.await(snapshotLimit, func() bool { return async.Closed(a.applied) })
	}
}

func (a *announcement) await(limit time.Duration, done func() bool) {
	for end := time.Now().Add(limit); !done() && !a.stopping() && time.Now().Before(end); {
		time.Sleep(publishPause)
	}
}

func (g *gated) hasEntries() bool { return async.Closed(g.up) && g.etcd.Server.CommittedIndex() > 0 }
func (g *gated) stopping() bool {
	return async.Closed(g.up) && async.Closed(g.etcd.Server.StoppingNotify())
}
