package state

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
)

func (b *Remote) RereadMembers(ctx context.Context, e cluster.Epoch) (cluster.Checkpoint, cluster.Verdict, error) {
	list, err := node.Fact(b.ledger.Checkpoint(ctx, e))
	if err != nil {
		return cluster.Checkpoint{}, cluster.Verdict{}, err
	}
	verdict, err := node.Fact(b.ledger.Verdict(ctx, e))
	if err == nil {
		b.updateOf(e, func(l *plan.Ledger) { l.Checkpoint, l.Verdict = list, verdict })
	}
	return list.Value(), verdict.Value(), err
}

// WriteCharter writes c if its epoch has none. Whoever wins, the winner's is
// the charter in force, and losing is no failure.
func (b *Remote) WriteCharter(ctx context.Context, c cluster.Charter) error {
	winner, err := b.ledger.WriteCharter(ctx, c)
	if err != nil {
		return err
	}
	if winner.Nonce != c.Nonce {
		b.Log.Info("another node wrote the bootstrap record first", "epoch", winner.Epoch, "by", winner.By)
	}
	b.setCharter(winner)
	b.ReadSoon()
	return nil
}

// RereadVerdict makes the leader's agent read the recovery authorization now.
func (b *Remote) RereadVerdict() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if leads := !b.listDue.IsZero(); leads {
		b.listDue = time.Now().Add(-time.Second)
		b.ReadSoon()
	}
}

func (b *Remote) RewriteCharter(ctx context.Context, c cluster.Charter) error {
	c.Vetoers = nil // that was at the epoch's start; the lost member list may have said otherwise
	winner, err := b.ledger.RewriteCharter(ctx, c)
	if err == nil {
		b.setCharter(winner)
	}
	return err
}

func (b *Remote) Grant(cluster.Charter) error {
	return errors.New("consent is not used when there is a store")
}

func (b *Remote) MarkReady(ctx context.Context, m cluster.ReadyMark) error {
	err := b.wrote(b.ledger.MarkReady(ctx, m))
	if err == nil {
		b.updateOf(m.Epoch, func(l *plan.Ledger) { l.Ready = cluster.Known(m) })
	}
	return err
}

// ErrListChanged means that the stored member list is not the one that a decision has used. A
// follower does not read the list, so that of a new leader may be as old as the epoch.
var ErrListChanged = errors.New("the stored member list has changed since it was read")

func (b *Remote) WriteCheckpoint(ctx context.Context, c, known cluster.Checkpoint) error {
	b.listing.Lock()
	defer b.listing.Unlock()
	stored, err := b.ledger.UpdateCheckpoint(ctx, c, known)
	f := cluster.Known(c)
	switch {
	case errors.Is(err, ledger.ErrOutdated):
		f, err = cluster.Known(stored), ErrListChanged
	case b.wrote(err) != nil:
		f = cluster.Unknown[cluster.Checkpoint]() // it may have been written
	}
	b.updateOf(c.Epoch, func(l *plan.Ledger) { l.Checkpoint, b.listDue = f, time.Now().Add(listSoon) })
	return err
}

func (b *Remote) Journal(ctx context.Context, e ledger.Entry) error {
	return b.wrote(b.ledger.Journal(ctx, e))
}

func (b *Remote) NewestLock(ctx context.Context) cluster.Lock {
	known := b.Facts().Lock.Value()
	if l, err := b.ledger.Lock(ctx, known.Number); err == nil {
		return l
	}
	return known
}

func (b *Remote) Lock(ctx context.Context, holder, reason string, l cluster.Lock) (cluster.Lock, error) {
	known := b.Facts().Lock.Value()
	b.ledger.HeardOfLock(known.Number)
	got, err := b.ledger.Acquire(ctx, holder, reason, time.Now(), l.Expires)
	if errors.Is(err, ledger.ErrNone) {
		if err = b.ledger.RefillLocks(ctx, known); err == nil {
			got, err = b.ledger.Acquire(ctx, holder, reason, time.Now(), l.Expires)
		}
	}
	if errors.Is(err, ledger.ErrHeld) {
		return got, node.Refused(err)
	}
	if err == nil {
		b.noteLock(cluster.Known(got))
	}
	return got, err
}

func (b *Remote) Unlock(ctx context.Context, q control.ResumeRequest) (cluster.Lock, error) {
	known := b.Facts().Lock.Value()
	l, err := b.ledger.Lock(ctx, known.Number)
	if errors.Is(err, ledger.ErrNone) && known.Number > 0 {
		if err = b.ledger.RefillLocks(ctx, known); err == nil {
			l, err = b.ledger.Lock(ctx, known.Number)
		}
	}
	if err == nil || errors.Is(err, ledger.ErrNone) {
		err = mayRelease(l, q)
	}
	if err == nil {
		err = b.ledger.Release(ctx, l)
	}
	if err != nil {
		return cluster.Lock{}, err
	}
	released, err := b.ledger.Lock(ctx, l.Number)
	if err == nil {
		b.noteLock(cluster.Known(released))
	}
	return released, err
}

// WriteVerdict reads it back: WriteCharter compares what is known with what is stored.
func (b *Remote) WriteVerdict(ctx context.Context, v cluster.Verdict) error {
	err := b.ledger.WriteVerdict(ctx, v)
	if err == nil {
		b.fail(b.readVerdict(ctx, v.Epoch))
	}
	return err
}

func (b *Remote) LapseVerdict(ctx context.Context, old, lapsed cluster.Verdict) error {
	err := b.ledger.LapseVerdict(ctx, old, lapsed)
	switch {
	case err == nil:
		b.fail(b.readVerdict(ctx, old.Epoch))
	case errors.Is(err, ledger.ErrOutdated):
		return errors.Join(errAnotherWord, b.readVerdict(ctx, old.Epoch))
	}
	return err
}

// WriteRoll writes r if its number has no entry. Whoever wins, the winner's counts.
func (b *Remote) WriteRoll(ctx context.Context, r cluster.Roll) error {
	stands, err := b.ledger.WriteRoll(ctx, r)
	if errors.Is(err, ledger.ErrNone) {
		if err = b.ledger.RefillRolls(ctx, r.Number-1, b.Facts().Roll.Value()); err == nil {
			stands, err = b.ledger.WriteRoll(ctx, r)
		}
	}
	if err != nil {
		return b.wrote(err)
	}
	if stands.Nonce != r.Nonce {
		b.Log.Info("another node wrote the roll's entry first", "roll", stands.Ordinal(), "entry", stands.Number, "by", stands.By)
	}
	b.noteRoll(cluster.Known(stands))
	b.Spread()
	return nil
}

// ReadSoon wakes the reader of the ledger.
func (b *Remote) ReadSoon() { node.Signal(b.kick) }
