package backups

import (
	"cmp"
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// rangesTask keeps the ranges current.
type rangesTask struct {
	reach     *logReach
	began     time.Time    // when this node began to lead
	notBefore time.Time    // the end of the pause after a listing
	unread    node.Backoff // after a listing that could not read every object
}

func rangesJob(r *logReach) node.Job {
	return node.Job{
		Name:      "finding what can be restored",
		While:     func(s *node.Snapshot) bool { return findsRanges(s.Observation, s.Report) },
		Pause:     500 * time.Millisecond,
		New:       func() node.Task { return &rangesTask{reach: r, began: time.Now()} },
		Otherwise: func(context.Context, *node.Snapshot) { r.forget() },
		Retry:     node.RetryEvery(rangesRetry),
	}
}

// findsRanges is true of the leader's agent, and of one that stands in for it. That is the shipper while
// the store fails only the leader. With --backup-only, it is also any agent while there is no leader:
// that is when the owner needs the ranges.
func findsRanges(o plan.Observation, own cluster.Report) bool {
	leader, led := cluster.First(o.Reports, func(r cluster.Report) bool { return r.Keeper })
	ships := own.Log != nil && own.Log.Shipping && own.Log.Unable == "" && o.Care.Own.Ledger.FailsFor == 0
	isDown := o.Settings.BackupOnly && o.Disk.Stamp != nil && !o.Etcd.Value().Healthy
	return own.Keeper || ships && leader.Care.Store != "" || isDown && !led
}

func (t *rangesTask) Run(ctx context.Context, s *node.Snapshot) error {
	r, began := t.reach, time.Now()
	due := r.due(r.storeNow()) || t.unread.IsDue()
	if !due || began.Before(t.notBefore) {
		return node.ErrNotDue
	}
	if s.Report.Keeper && !t.hasSettled() {
		return node.ErrNotDue
	}
	found, err := r.find(ctx)
	t.unread.Note(cmp.Or(err, found.Unread), node.Retry{First: rangesRetry, Longest: rangesEvery})
	if err != nil {
		return err
	}
	r.gaps.journal(ctx, found.Gaps...)
	t.notBefore = time.Now().Add(min(rangesRest*time.Since(began), 10*rangesRetry))
	return nil
}

// hasSettled reports that a listing would delay neither a new leader's checks of the store nor its first segment.
func (t *rangesTask) hasSettled() bool {
	led := time.Since(t.began)
	waiting, _ := t.reach.stores.unshipped()
	ships := led >= leaderSettles && waiting < leaderSettles
	return t.reach.Contents.Compared() && (ships || led >= rangesRetry)
}
