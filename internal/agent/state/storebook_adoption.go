package state

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// refusedPause follows a write that the store has refused, as under a retention policy.
const refusedPause = 10 * time.Minute

// adoptionTask stores a cluster.Adoption that has changed although the members have not, as after an
// upgrade. It runs beside the agent's loop, so a store that forbids overwrites stops no backup.
type adoptionTask struct{ book *Remote }

func adoptionJob(b *Remote) node.Job {
	return node.Job{
		Name: "storing etcd's settings for replacement members",
		While: func(s *node.Snapshot) bool {
			_, due := plan.AdoptionDue(s.Observation)
			return due
		},
		Pause:        time.Second,
		New:          node.Reuse(adoptionTask{b}),
		Retry:        node.RetryEvery(retryPace),
		RetryRefused: node.RetryEvery(refusedPause),
		LogOnly:      b.BackupOnly, // that agent replaces no member, so its store may forbid overwrites
	}
}

// Run leaves the rest of the member list as it is.
func (t adoptionTask) Run(ctx context.Context, _ *node.Snapshot) error {
	b := t.book
	b.listing.Lock()
	defer b.listing.Unlock()
	list, err := b.ledger.Checkpoint(ctx, b.Facts().Charter.Value().Epoch)
	if err != nil {
		return err
	}
	o := b.Latest().Observation
	o.Ledger.Checkpoint, o.Adoption = cluster.Known(list), o.Adoption.Newer(list.Adoption)
	if next, due := plan.AdoptionDue(o); due && list.Epoch == plan.OwnEpoch(o) && time.Since(o.Now) < plan.ActFresh {
		list.Adoption = next
		if err := b.ledger.ReplaceCheckpoint(ctx, list); err != nil {
			return err
		}
	}
	b.updateOf(list.Epoch, func(l *plan.Ledger) { l.Checkpoint = cluster.Known(list) })
	return nil
}
