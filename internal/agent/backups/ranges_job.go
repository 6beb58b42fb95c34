package backups

import (
	"cmp"
	"context"
	"slices"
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
		While:     func(s *node.Snapshot) bool { return s.Report.Keeper || listsForLeader(s.Observation) },
		Pause:     500 * time.Millisecond,
		New:       func() node.Task { return &rangesTask{reach: r, began: time.Now()} },
		Otherwise: func(context.Context, *node.Snapshot) { r.forget() },
		Retry:     node.RetryEvery(rangesRetry),
	}
}

// listsForLeader reports that an agent with --backup-only finds the ranges although its etcd does not serve.
// That is when the owner needs them, and no other agent reports them.
func listsForLeader(o plan.Observation) bool {
	return o.Settings.BackupOnly && o.Disk.Stamp != nil && !o.Etcd.Value().Healthy &&
		!slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return r.Keeper })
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
