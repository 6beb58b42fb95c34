package maintenance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// spaceLimit bounds one compaction or defragmentation: of many gigabytes on a slow disk.
const spaceLimit = 30 * time.Minute

// spaceState is of the loop alone, but for busy, tried, compacted, freed and unfreed, which
// Maintenance.mu guards.
type spaceState struct {
	moments   []plan.Moment
	since     time.Time // for how long our database has been one to defragment
	defragged time.Time
	vain      int // defragmentations that were soon wanted again

	busy      string
	tried     time.Time // to compact
	compacted plan.Compacted
	freed     map[cluster.MemberID]time.Time
	unfreed   map[cluster.MemberID]plan.Setback
}

// momentsKept bounds the memory of revisions: the policy needs one that is just
// old enough, to a twentieth of what it keeps.
const momentsKept = 64

// ObserveWork returns the compaction or defragmentation in progress, and the results of earlier
// ones. A round calls it before it reads any database size, so that no size is older than a result.
func (mt *Maintenance) ObserveWork() plan.Care {
	mt.mu.Lock()
	defer mt.mu.Unlock()
	s := &mt.space
	return plan.Care{Busy: s.busy, Compacted: s.compacted, CompactTried: s.tried, Freed: maps.Clone(s.freed), Unfreed: maps.Clone(s.unfreed)}
}

// ObserveSpace records etcd's revision now and then, so that any node knows what to compact once it
// leads. It returns o.Care with those revisions, and why etcd must restart: for the reason that o
// gives, or else for a defragmentation.
func (mt *Maintenance) ObserveSpace(o plan.Observation) (plan.Care, cluster.Stale) {
	s := &mt.space
	if e := o.Etcd.Value(); e.Healthy && !e.Learner {
		every := max(o.Settings.Care.CompactKeep/20, time.Second)
		if n := len(s.moments); n == 0 || o.Now.Sub(s.moments[n-1].At) >= every {
			s.moments = append(s.moments, plan.Moment{At: o.Now, Revision: e.Revision})
		}
		s.moments = s.moments[max(0, len(s.moments)-momentsKept):]
	}
	o.Care.Moments, o.Care.Defragged, o.Care.DefragVain = slices.Clone(s.moments), s.defragged, s.vain
	isDue := o.Process.Stale.Why == "" && plan.DefragStale(o)
	if s.since = clock.Onset(s.since, isDue, o.Now); !isDue {
		return o.Care, o.Process.Stale
	}
	return o.Care, cluster.Stale{Why: plan.StaleDefrag, Since: s.since}
}

// errOutdated says that work was not begun, and has not failed.
var errOutdated = errors.New("more of the database is in use than was last seen")

// freeSpace does one thing at a time for space, in the background.
func (mt *Maintenance) freeSpace(ctx context.Context, what string, work func(context.Context) error) {
	mt.mu.Lock()
	defer mt.mu.Unlock()
	if mt.space.busy != "" {
		return
	}
	mt.space.busy = what
	mt.Work.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, spaceLimit)
		defer cancel()
		began := time.Now()
		err := work(ctx)
		mt.mu.Lock()
		mt.space.busy = ""
		mt.mu.Unlock()
		switch {
		case errors.Is(err, errOutdated):
			mt.Log.Info("deciding again before "+what, "reason", err)
		case err != nil:
			mt.Log.Warn(what, "error", err)
			clock.Sleep(ctx, node.RetryPause)
		default:
			mt.Log.Info(what, "took", time.Since(began).Round(time.Millisecond))
		}
		mt.Wake()
	})
}

func (mt *Maintenance) StartCompacting(ctx context.Context, s plan.Compact) {
	mt.mu.Lock()
	pause := min(time.Since(mt.space.tried), 24*time.Hour)
	mt.space.tried = time.Now()
	mt.mu.Unlock()
	mt.freeSpace(ctx, fmt.Sprintf("compacting to revision %d", s.Revision), func(ctx context.Context) error {
		c := mt.Dial(mt.ClientURL())
		defer c.Close()
		head, err := c.Compact(ctx, s.Revision)
		const job = "compacting etcd's history"
		mt.LocalJobResult(job, err)
		mt.ExpireJob(job, 2*pause+time.Minute) // unless the planner repeats it
		if err == nil {
			mt.mu.Lock()
			mt.space.compacted = plan.Compacted{Moment: plan.Moment{At: time.Now(), Revision: s.Revision}, Head: head}
			mt.mu.Unlock()
		}
		return err
	})
}

// noteFreed notes how a member's defragmentation has ended.
func (s *spaceState) noteFreed(id cluster.MemberID, err error) {
	if s.freed == nil {
		s.freed, s.unfreed = map[cluster.MemberID]time.Time{}, map[cluster.MemberID]plan.Setback{}
	}
	if err != nil {
		s.unfreed[id] = plan.Setback{At: time.Now(), Times: s.unfreed[id].Times + 1, Why: err.Error()}
		return
	}
	s.freed[id] = time.Now()
	delete(s.unfreed, id)
}

// DefragmentData writes our stopped etcd's database anew. Done or failed, it is
// not done again for a while. The old file goes while etcd serves again.
func (mt *Maintenance) DefragmentData(ctx context.Context, inUse int64) error {
	last := mt.space.defragged
	mt.space.defragged = time.Now()
	d, err := etcd.DefragmentData(mt.Etcd.DataDir, inUse, func(done, most int64) {
		mt.Log.Info("defragmenting", "bytes", done, "of_at_most", most)
	})
	const job = "defragmenting etcd's database"
	mt.LocalJobResult(job, err)
	mt.ExpireJob(job, 2*plan.DefragPause(mt.space.vain))
	if err == nil {
		soon := !last.IsZero() && time.Since(last) < 2*plan.DefragPause(mt.space.vain)
		if mt.space.vain++; !soon {
			mt.space.vain = 0
		}
		mt.Log.Info("defragmented", "before", d.Before, "after", d.After, "took", d.Took.Round(time.Millisecond))
		mt.Work.Go(func() { d.LetGo(ctx) })
	}
	return err
}
