package members

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// nudgeAfter is how long the Raft log may stand still while a member is starting.
const nudgeAfter = 3 * time.Second

// stillLog is the leader's applied index, and since when nothing has been added to it.
type stillLog struct {
	applied uint64
	since   time.Time
}

// Nudge has the leader write an entry that changes nothing, if the cluster is idle while a
// member is starting. After a snapshot, etcd updates its applied index only with the next entry.
// Until then it takes itself for far behind, cannot announce itself, and serves nobody.
func (ms *Members) Nudge(ctx context.Context, o plan.Observation, own *etcd.Client) {
	starting := func(r cluster.Report) bool {
		return r.Etcd.Running && r.Etcd.MemberID == 0 && !r.Care.Paused && r.Disk.ClusterID == o.Disk.ClusterID
	}
	applied := o.Etcd.Value().Applied
	switch {
	case own == nil || !o.IsKeeper() || applied != ms.log.applied || !slices.ContainsFunc(o.Reports, starting):
		ms.log = stillLog{applied, o.Now}
	case o.Now.Sub(ms.log.since) >= nudgeAfter:
		ms.log.since = o.Now
		ms.Work.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, nudgeAfter)
			defer cancel()
			if err := own.Propose(ctx, 1, 1); err != nil {
				ms.Log.Debug("could not write an entry for a starting member", "error", err)
			}
		})
	}
}
