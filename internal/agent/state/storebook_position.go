package state

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// sighting is when this agent first read a member list of a later term than its leader's.
type sighting struct {
	term uint64
	at   time.Time
}

// storedHistory is the history that the store is known to hold.
type storedHistory struct {
	number   cluster.History
	diverged bool
}

// positionTask stores the leader's Raft position with the member list, once in each term. It runs beside
// the agent's loop, so a full or hanging store blocks no repair, and a pause does not hide an election.
//
// It also reads the list again when a history diverges, and when the next one begins. A clone may have stored
// its own position, and that would make these disks look reverted at their next start.
type positionTask struct {
	book    *Remote
	later   sighting
	checked storedHistory
}

func positionJob(b *Remote) node.Job {
	return node.Job{
		Name:  "storing the Raft position",
		While: func(s *node.Snapshot) bool { return s.Observation.IsKeeper() },
		Pause: 500 * time.Millisecond,
		New:   node.Reuse(&positionTask{book: b}),
		Retry: node.RetryEvery(retryPace),
	}
}

func (t *positionTask) Run(ctx context.Context, s *node.Snapshot) error {
	o := s.Observation
	now := storedHistory{o.Stored.History, o.Ledger.Diverged}
	isNewHistory := now != t.checked && o.Ledger.Checkpoint.Known()
	if !isNewHistory && !plan.PositionOutdated(o) {
		return nil
	}
	if err := t.book.storePosition(ctx, &t.later); err != nil {
		return err
	}
	t.checked = now
	return nil
}

// storePosition leaves the members as they are. A list of a later term usually means that this leader
// is deposed. If it confirms its quorum after reading that list, the disks were reverted instead.
func (b *Remote) storePosition(ctx context.Context, later *sighting) error {
	b.listing.Lock()
	defer b.listing.Unlock()
	list, err := b.ledger.Checkpoint(ctx, b.Facts().Charter.Value().Epoch)
	if err != nil {
		return err
	}
	o := b.Latest().Observation
	o.Ledger.Checkpoint = cluster.Known(list)
	e, confirmed := o.Etcd.Value(), o.Now.Add(-o.MembersAge)
	if list.Term > e.Term && list.Term != later.term {
		*later = sighting{list.Term, time.Now()}
	}
	if plan.PositionOutdated(o) && list.Epoch == plan.OwnEpoch(o) && confirmed.After(later.at) && time.Since(o.Now) < plan.ActFresh {
		list.Term, list.Index, list.By, list.At = e.Term, e.Index, b.Name, o.Now
		if err := b.ledger.ReplaceCheckpoint(ctx, list); err != nil {
			return err
		}
		*later = sighting{}
	}
	b.updateOf(list.Epoch, func(l *plan.Ledger) { l.Checkpoint = cluster.Known(list) })
	return nil
}
