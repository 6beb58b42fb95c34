package state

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

// pass reads what this node needs to know now.
func (b *Remote) pass(ctx context.Context) {
	unprobed := b.probe(ctx)
	s := b.Latest()
	keeper := s.Report.Keeper && s.Observation.Disk.Stamp != nil
	// A full store fails the probe. The leader reads it all the same, because it must prune.
	if unprobed != nil && !keeper {
		b.fail(unprobed)
		return
	}
	b.untested.Store(unprobed != nil)
	healthy := s.Observation.Etcd.Value().Healthy
	e, err := b.readCharter(ctx, keeper)
	if err != nil {
		if !healthy { // what could have changed since is unknown
			b.update(func(l *plan.Ledger) {
				l.Checkpoint, l.Verdict = cluster.Unknown[cluster.Checkpoint](), cluster.Unknown[cluster.Verdict]()
			})
		}
		b.fail(err)
		return
	}
	errs := []error{unprobed}
	if e > 0 {
		errs = append(errs, b.readMarks(ctx, e, s))
		switch {
		case !healthy || s.Observation.Disk.Stamp != nil && s.Observation.Disk.Epoch() < e, s.Report.Keeper && b.Facts().Checkpoint.Unknown(),
			b.Facts().Checkpoint.Unknown() && b.Facts().Charter.Value().Adopted(), // it names the members with --backup-only
			b.listIsDue(s.Report.Keeper):
			errs = append(errs, b.readCheckpoint(ctx, e), b.readVerdict(ctx, e))
		}
	}
	errs = append(errs, b.readLock(ctx), b.readRoll(ctx))
	b.fail(errors.Join(errs...))
	b.checkWrites(ctx, keeper && healthy)
}

// probe tests the store's create-if-absent once. A store that fails is still read: the planner only
// begins no epoch on it. The finding stands until the agent restarts, because a race shows only
// now and then.
func (b *Remote) probe(ctx context.Context) error {
	if b.probed || b.ReadOnly {
		return nil
	}
	err := b.ledger.Probe(ctx)
	if errors.Is(err, ledger.ErrUnconditional) {
		b.Log.Error("no epoch will begin automatically on this store", "error", err)
		b.update(func(l *plan.Ledger) { l.Unfit = err.Error() })
		err = nil
	}
	if b.probed = err == nil; b.probed {
		b.fail(nil)
	}
	return err
}

// readCharter finds the newest charter. One that was there and is missing the ledger has
// lost, says the keeper whose data is stamped with it: plan has it written again.
func (b *Remote) readCharter(ctx context.Context, keeper bool) (cluster.Epoch, error) {
	b.dropIfForeign()
	have := b.Facts().Charter
	from := have.Value().Epoch
	switch {
	case keeper && b.wholeIsDue():
		from = 0
	case have.Known() && b.calm() && b.witnessed.Load():
		return b.readLaterCharter(ctx, from)
	}
	c, err := b.ledger.Charter(ctx, from)
	switch {
	case errors.Is(err, ledger.ErrNone) && !have.Known():
		b.updateOf(0, func(l *plan.Ledger) { l.Charter, l.Foreign = cluster.Absent[cluster.Charter](), "" })
		return 0, nil
	case errors.Is(err, ledger.ErrNone), err == nil && c.Epoch < have.Value().Epoch:
		if keeper {
			b.update(func(l *plan.Ledger) {
				*l = plan.Ledger{Charter: cluster.Absent[cluster.Charter](), Lock: l.Lock, Roll: l.Roll, Unfit: l.Unfit}
			})
		}
		return 0, fmt.Errorf("reading the ledger: the bootstrap record of epoch %d has disappeared", have.Value().Epoch)
	case err == nil:
		return b.accept(ctx, c)
	}
	if have.Absent() {
		b.updateOf(0, func(l *plan.Ledger) { l.Charter = cluster.Unknown[cluster.Charter]() })
	}
	return 0, err
}

func (b *Remote) wholeIsDue() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.wholeAt) < wholeEvery {
		return false
	}
	b.wholeAt = time.Now()
	return true
}

// readLaterCharter costs one request where there is none.
func (b *Remote) readLaterCharter(ctx context.Context, than cluster.Epoch) (cluster.Epoch, error) {
	c, err := b.ledger.Charter(ctx, than+1)
	switch {
	case errors.Is(err, ledger.ErrNone):
		return than, nil
	case err == nil:
		return b.accept(ctx, c)
	}
	return 0, err
}

// accept makes the store's newest record the current one, unless the ledger is not that of the
// local data. Nothing else is then read from it.
func (b *Remote) accept(ctx context.Context, c cluster.Charter) (cluster.Epoch, error) {
	d := b.Latest().Observation.Disk
	why := plan.Foreign(c, d)
	if why == "" && d.State == cluster.DiskData && d.Stamp != nil && c.Epoch > d.Epoch()+1 { // only the next record names its predecessor
		next, err := b.ledger.CharterOf(ctx, d.Epoch()+1)
		if err != nil {
			return 0, err
		}
		why = plan.Foreign(next, d)
	}
	if why != "" {
		b.update(func(l *plan.Ledger) { *l = plan.Ledger{Foreign: why, Unfit: l.Unfit} })
		return 0, errors.New("the ledger belongs to another cluster, or to a rival epoch")
	}
	b.setCharter(c)
	return c.Epoch, nil
}

// dropIfForeign forgets a ledger that was accepted before the data could be read.
func (b *Remote) dropIfForeign() {
	if why := b.Facts().Foreign; why != "" {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.cached, b.lockAt, b.rollAt = plan.Ledger{Foreign: why, Unfit: b.cached.Unfit}, time.Time{}, time.Time{}
	}
}

// setCharter puts a charter in force, unless it is or a later one is: what was
// known of the epoch before is void.
func (b *Remote) setCharter(c cluster.Charter) {
	b.mu.Lock()
	newer := b.cached.Charter.Value().Epoch < c.Epoch
	c = c.After(b.cached.Charter.Value())
	if newer {
		l := b.cached
		b.cached = plan.Ledger{Asking: l.Asking, Charter: cluster.Known(c), Lock: l.Lock, Roll: l.Roll, Unfit: l.Unfit}
	}
	b.mu.Unlock()
	if newer {
		b.Wake()
		b.Spread()
	}
}

func (b *Remote) readMarks(ctx context.Context, e cluster.Epoch, s *node.Snapshot) error {
	f := b.Facts()
	var errs []error
	if d := s.Observation.Disk; !f.Mark.Known() && (d.State == cluster.DiskEmpty || f.Charter.Value().Seed.Rewinds() && d.Epoch() < e) {
		m, err := node.Fact(b.ledger.Started(ctx, e, b.Name))
		if m.Known() {
			m = cluster.Known(b.tellFromCopy(m.Value()))
		}
		b.updateOf(e, func(l *plan.Ledger) { l.Mark = m })
		errs = append(errs, err)
	}
	if !f.Ready.Known() {
		r, err := node.Fact(b.ledger.Ready(ctx, e))
		b.updateOf(e, func(l *plan.Ledger) { l.Ready = r })
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (b *Remote) readCheckpoint(ctx context.Context, e cluster.Epoch) error {
	c, err := node.Fact(b.ledger.Checkpoint(ctx, e))
	b.updateOf(e, func(l *plan.Ledger) { l.Checkpoint = c })
	return err
}

// listIsDue says that the keeper reads the list that it has written once more: a
// write of the keeper before it may have come late, and stand in its place. And what
// an operator said while no keeper was heard, which has lapsed.
func (b *Remote) listIsDue(keeper bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch now := time.Now(); {
	case !keeper:
		b.listDue = time.Time{}
	case b.listDue.IsZero():
		b.listDue = now.Add(listSoon)
	case now.After(b.listDue):
		b.listDue = now.Add(listEvery)
		return true
	}
	return false
}

func (b *Remote) readVerdict(ctx context.Context, e cluster.Epoch) error {
	v, err := node.Fact(b.ledger.Verdict(ctx, e))
	b.updateOf(e, func(l *plan.Ledger) { l.Verdict = v })
	return err
}

func (b *Remote) readLock(ctx context.Context) error {
	if !b.lockAt.IsZero() && time.Since(b.lockAt) < lockEvery {
		return nil
	}
	l, err := node.Fact(b.ledger.Lock(ctx, b.Facts().Lock.Value().Number+1))
	if err == nil {
		b.lockAt = time.Now()
		b.noteLock(l)
	}
	return err
}

// readRoll reads the newest roll, more seldom than the lock: news comes from others.
func (b *Remote) readRoll(ctx context.Context) error {
	if !b.rollAt.IsZero() && time.Since(b.rollAt) < rollEvery {
		return nil
	}
	r, err := node.Fact(b.ledger.Roll(ctx, b.Facts().Roll.Value().Number+1))
	if err == nil {
		b.rollAt = time.Now()
		b.noteRoll(r)
	}
	return err
}

// noteRoll keeps the greater number.
func (b *Remote) noteRoll(f cluster.Fact[cluster.Roll]) {
	b.update(func(l *plan.Ledger) {
		if !l.Roll.Known() || f.Known() && f.Value().Number > l.Roll.Value().Number {
			l.Roll = f
		}
	})
}

// noteLock keeps the greater number: a lock is never older than we knew.
func (b *Remote) noteLock(f cluster.Fact[cluster.Lock]) {
	b.update(func(l *plan.Ledger) {
		if !l.Lock.Known() || f.Known() && f.Value().Number >= l.Lock.Value().Number {
			l.Lock = f
		}
	})
}
