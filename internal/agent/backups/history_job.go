package backups

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
)

// historyPause is the least time between two comparisons.
const historyPause = 2 * time.Second

// etcdTerm is one Raft term of one etcd process.
type etcdTerm struct {
	pid    int
	number uint64
}

// historyTask has the leader compare its log with the store once in each of its terms, and
// again while a shipper reports a difference or the stored history is abandoned.
type historyTask struct {
	check  func(context.Context, *node.Snapshot, cluster.Epoch) error
	losses func() []cluster.Loss

	checked   etcdTerm
	checkedAt time.Time
	applied   uint64 // etcd's applied index at the last poll
}

func historyJob(t *historyTask) node.Job {
	return node.Job{
		Name:      "comparing the Raft log with the store",
		While:     func(s *node.Snapshot) bool { return s.Report.Keeper && backupEpoch(s.Observation) != 0 },
		Pause:     250 * time.Millisecond,
		New:       node.Reuse(t),
		Otherwise: func(_ context.Context, s *node.Snapshot) { t.followOwnersEtcd(s) },
		Retry:     node.RetryEvery(historyPause),
	}
}

func (t *historyTask) Run(ctx context.Context, s *node.Snapshot) error {
	t.followOwnersEtcd(s)
	epoch, now := backupEpoch(s.Observation), etcdTerm{s.Report.Etcd.PID, s.Report.Etcd.Term}
	due := now != t.checked || t.isDoubted(s, epoch)
	if !due || time.Since(t.checkedAt) < historyPause {
		return nil
	}
	if err := t.check(ctx, s, epoch); err != nil {
		return err
	}
	t.checked, t.checkedAt = now, time.Now()
	return nil
}

func (t *historyTask) isDoubted(s *node.Snapshot, epoch cluster.Epoch) bool {
	stored := s.Observation.Stored
	isAbandoned := stored.Epoch == epoch && cluster.IsAbandoned(t.losses(), epoch, stored.History)
	return isAbandoned || shipperDiverged(s, epoch, stored.History) != ""
}

// followOwnersEtcd makes a comparison due if etcd may have other data now. With --backup-only its PID
// is not known, and an empty etcd may have the same term.
func (t *historyTask) followOwnersEtcd(s *node.Snapshot) {
	if !s.Observation.Settings.BackupOnly {
		return
	}
	e, b := s.Report.Etcd, s.Report.Backup
	isBehindSnapshot := b != nil && b.Epoch == backupEpoch(s.Observation) && e.Revision < b.Revision
	if !e.Healthy || e.Applied < t.applied || isBehindSnapshot {
		t.checked = etcdTerm{}
	}
	t.applied = e.Applied
}
