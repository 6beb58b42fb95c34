package fence

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
)

// claims is what has been read of one epoch's claims.
type claims struct {
	epoch  cluster.Epoch // 0: none is watched
	facts  plan.Fence
	read   time.Time   // when the last read in facts began
	err    error       // of that read
	intent plan.Intent // by the last round

	// reached is when the node last reached the cluster. Every entry that it has not seen was
	// written after caughtUp.
	reached, caughtUp time.Time

	appendErr error // of this node's last entry
}

// watched returns the epoch to read, and whether somebody is waiting for its next entry. What was
// read of another epoch is forgotten.
func (f *Fence) watched(o plan.Observation) (epoch cluster.Epoch, fast bool) {
	epoch = plan.WatchedEpoch(o)
	window := plan.ClaimWindow(o)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.question != nil {
		epoch = f.question.claim.Epoch
	}
	c := &f.claims
	if c.epoch != epoch {
		*c = claims{epoch: epoch, facts: c.facts.Remembered(), intent: c.intent}
	}
	kind, silence := c.facts.Newest.Value().Kind, c.facts.Silence
	young := kind == cluster.ClaimOpen && silence < 2*plan.ClaimSilence
	maturing := kind == cluster.ClaimOpen && silence < window && silence >= window-plan.ClaimPoll
	return epoch, c.err == nil && (young || c.intent.Claiming && (kind == "" || maturing) || f.question != nil)
}

// readClaims reads the claims, and responds to the last entry.
func (f *Fence) readClaims(ctx context.Context, epoch cluster.Epoch, recheck bool) error {
	if _, err := f.read(ctx, epoch, recheck); err != nil {
		return err
	}
	err := f.respond(ctx, epoch)
	f.WarnOnce("could not answer a claim in the ledger; retrying", err)
	return err
}

// read returns the last entry; zero for none. With recheck it also makes sure that the newest
// known one is still there.
func (f *Fence) read(ctx context.Context, epoch cluster.Epoch, recheck bool) (cluster.ClaimEntry, error) {
	f.mu.Lock()
	began, known := time.Now(), f.claims.facts.Newest.Value()
	f.mu.Unlock()
	from := known.Number + 1
	if recheck {
		from = max(known.Number, 1)
	}
	newest, err := f.Store.NewestClaim(ctx, epoch, from)
	if errors.Is(err, ledger.ErrNone) && recheck && from > 1 {
		newest, err = f.Store.NewestClaim(ctx, epoch, 1)
	}
	if errors.Is(err, ledger.ErrNone) {
		if err = nil; !recheck {
			newest = known
		}
	}
	if err == nil && newest.Number < known.Number {
		f.forget()
	}
	f.note(epoch, newest, true, began, err)
	f.noteStore(err)
	return newest, err
}

func (f *Fence) noteStore(err error) {
	if f.StoreAnswered != nil {
		f.StoreAnswered(err)
	}
}

// forget starts again from the first entry, after the store has lost some.
func (f *Fence) forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.claims.facts = f.claims.facts.Remembered()
	f.claims.read = time.Time{}
}

// note takes in the result of a request that began at that time. newest is zero if there is none.
// isLast is false for an entry that others may have followed before the request.
func (f *Fence) note(epoch cluster.Epoch, newest cluster.ClaimEntry, isLast bool, began time.Time, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := &f.claims
	before := c.facts.Newest
	older := err == nil && newest.Number < before.Value().Number
	overtaken := began.Before(c.read) && newest.Number <= before.Value().Number
	if c.epoch != epoch || older || overtaken {
		return
	}
	passed := max(0, began.Sub(c.read))
	if c.err != nil {
		passed = 0
	}
	if c.read, c.err = began, err; err != nil {
		c.facts = c.facts.AfterFailure()
		return
	}
	fact := cluster.Known(newest)
	if newest.Number == 0 {
		fact = cluster.Absent[cluster.ClaimEntry]()
	}
	intent := c.intent
	intent.Reached = c.reached.After(c.caughtUp)
	c.facts = c.facts.AfterRead(fact, passed, time.Since(began), intent)
	if isLast && began.After(c.caughtUp) {
		c.caughtUp = began
	}
	if newest.Nonce != before.Value().Nonce {
		c.read = time.Now() // the entry may have been written while the request was under way
		if q := f.question; q != nil && !before.Unknown() && plan.Binds(newest, q.claim.Gone) {
			q.veto = newest
		}
		node.Signal(f.kick)
		f.Wake()
	}
}

// respond completes a start, answers a claim, or posts this node's own.
func (f *Fence) respond(ctx context.Context, epoch cluster.Epoch) error {
	o := f.Latest().Observation
	f.mu.Lock()
	holdsLoss := o.Fence.HoldsLoss // only the loop knows this
	o.Fence = f.claims.facts
	o.Fence.HoldsLoss = holdsLoss
	current := f.claims.epoch == epoch
	claim, wanted := plan.WantedClaim(o)
	if q := f.question; q != nil {
		claim, wanted = o.Fence.Next(q.claim)
		wanted = wanted && q.veto.Number == 0
	}
	f.mu.Unlock()
	switch newest := o.Fence.Newest.Value(); {
	case f.ReadOnly, !current:
		return nil
	case newest.Kind == cluster.ClaimStart:
		return f.complete(ctx, *newest.Charter)
	case newest.Kind == cluster.ClaimVeto && o.Fence.Silence == 0:
		f.Reader.RereadVerdict()
	case newest.Kind == cluster.ClaimOpen && plan.OwnEpoch(o) == epoch:
		if _, objects := plan.Veto(o, newest, false); f.answering.CompareAndSwap(false, true) {
			f.Work.Go(func() { f.answer(ctx, newest) })
			wanted = wanted && !objects // the veto comes first
		}
	}
	if !wanted || claim.Epoch != epoch {
		return nil
	}
	won, err := f.append(ctx, claim)
	if won {
		f.Log.Info("asking through the store whether the epoch still has quorum", "epoch", epoch, "gone", claim.Gone)
	}
	return err
}

// append writes an entry and reports whether it got its number.
func (f *Fence) append(ctx context.Context, e cluster.ClaimEntry) (won bool, err error) {
	began := time.Now()
	e.By, e.At, e.Nonce = f.Name, began, node.Nonce()
	f.mu.Lock()
	if f.claims.epoch == e.Epoch {
		e.Losses = f.claims.facts.Newest.Value().Losses
	}
	f.mu.Unlock()
	stands, err := f.Store.AppendClaim(ctx, e)
	f.mu.Lock()
	f.claims.appendErr = err
	if err != nil && e.Kind == cluster.ClaimOpen && e.Epoch == f.claims.epoch {
		f.claims.facts.FailedClaims++
	}
	f.mu.Unlock()
	won = err == nil && stands.Nonce == e.Nonce
	if errors.Is(err, ledger.ErrNone) {
		f.forget()
	} else {
		f.note(e.Epoch, stands, won, began, err)
	}
	return won, err
}

// Start ends the current epoch in favour of next, unless an entry has followed the one in the
// permit. That one write settles the race with a veto. It does nothing for a first epoch, or
// without a store.
func (f *Fence) Start(ctx context.Context, p plan.Permit, next cluster.Charter) error {
	if f.Store == nil || next.Epoch == 1 {
		return nil
	}
	won, err := f.append(ctx, p.Start(next))
	if err == nil && !won {
		return fmt.Errorf("%w: another node has vetoed the claim or started the epoch", node.ErrStale)
	}
	return err
}

// complete writes the bootstrap record of a start, whose author may have crashed.
func (f *Fence) complete(ctx context.Context, next cluster.Charter) error {
	if f.Book.Facts().Charter.Value().Epoch >= next.Epoch || plan.Foreign(next, f.Latest().Observation.Disk) != "" {
		return nil
	}
	if f.believe(next); f.isCopy { // whoever uses it as the store completes it
		return nil
	}
	_, err := f.Store.WriteCharter(ctx, next)
	f.Reader.ReadSoon()
	return err
}
