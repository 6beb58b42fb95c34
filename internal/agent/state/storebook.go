package state

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// How often the store is read: seldom while all is well (news comes from the
// other agents at once), often while this node is on its way.
const (
	calmPace   = 240 * time.Second
	lockEvery  = 300 * time.Second
	rollEvery  = 600 * time.Second
	wholeEvery = time.Hour   // the keeper reads all charters
	wholeSoon  = time.Minute // and when somebody knows of none
	listSoon   = time.Minute // after the keeper has begun, or has written its list
	listEvery  = 40 * time.Minute
	hurryPace  = 300 * time.Millisecond
	patientFor = time.Minute // of hurry, then
	slowPace   = 2 * time.Second
	retryPace  = 10 * time.Second // for a leader whose last pass has failed
)

// Remote reads and writes the ledger in the store. What it read last is in
// cached; a failed read makes unknown whatever could have changed since.
type Remote struct {
	*node.Node

	errors prometheus.Counter
	ledger *ledger.Ledger
	kick   chan struct{}

	mu      sync.Mutex
	cached  plan.Ledger
	probed  bool
	lockAt  time.Time
	rollAt  time.Time
	wholeAt time.Time          // when the keeper last read all charters
	listDue time.Time          // when the keeper reads its list again; zero: it is none
	failing map[string]failing // by reader; only those whose last request failed

	// noting logs results in the order in which they were recorded. It is separate from mu, so
	// that a blocked log does not block Facts.
	noting sync.Mutex

	witnessed atomic.Bool
}

// NewRemote returns a book that has not read the store yet. It counts failed passes in errors.
func NewRemote(n *node.Node, records ledger.Store, errors prometheus.Counter) *Remote {
	return &Remote{Node: n, errors: errors, ledger: ledger.Open(records, n.Cluster), kick: make(chan struct{}, 1),
		cached: plan.Ledger{Asking: true}, failing: map[string]failing{}}
}

func (b *Remote) Reread() {}

// SetWitnessed says whether another component would notice a store that was rolled back.
// While one would, the current bootstrap record is not read again at each pass.
func (b *Remote) SetWitnessed(yes bool) { b.witnessed.Store(yes) }

func (b *Remote) Facts() plan.Ledger {
	b.mu.Lock()
	defer b.mu.Unlock()
	return plan.Screen(b.cached, b.Latest().Observation.Disk)
}

func (b *Remote) update(change func(*plan.Ledger)) {
	b.mu.Lock()
	change(&b.cached)
	b.mu.Unlock()
	b.Wake()
}

// updateOf changes what is known of an epoch, unless another one is in force by
// now: whoever asked the store before the charter changed may hear of the last
// epoch after it, and what is true of that one's members is not of this one's.
func (b *Remote) updateOf(e cluster.Epoch, change func(*plan.Ledger)) {
	b.update(func(l *plan.Ledger) {
		if l.Charter.Value().Epoch == e {
			change(l)
		}
	})
}

// Hear: a report is a hint to look in the store, and a lock is news by itself.
func (b *Remote) Hear(r cluster.Report) {
	b.mu.Lock()
	defer b.mu.Unlock()
	own := b.cached.Charter.Value()
	ours := plan.SharesHistory(r, own)
	if l := r.Lock; ours && l != nil && l.Number > b.cached.Lock.Value().Number {
		b.cached.Lock = cluster.Known(*l)
	}
	if r := r.Roll; ours && r != nil && r.Number > b.cached.Roll.Value().Number {
		b.cached.Roll = cluster.Known(*r)
	}
	// A newcomer, or the ledger has lost it.
	misses := (r.Charter == nil || r.Charter.Epoch < b.cached.Charter.Value().Epoch) && !b.listDue.IsZero() && time.Since(b.wholeAt) >= wholeSoon
	if misses {
		b.wholeAt = time.Time{}
	}
	newer := r.Charter != nil && r.Charter.Epoch > b.cached.Charter.Value().Epoch
	verdict := r.Verdict != nil && !b.cached.Verdict.Known()
	if !b.listDue.IsZero() && b.newWord(r) { // it is read in the store: a word of mouth must not end what is written there
		verdict, b.listDue = true, time.Now().Add(-time.Second)
	}
	if newer || misses || verdict || r.Ready && b.cached.Ready.Absent() {
		b.ReadSoon()
	}
}

// newWord says that the report knows an operator's word that came after ours.
func (b *Remote) newWord(r cluster.Report) bool {
	return r.Verdict != nil && r.Verdict.Epoch == b.cached.Charter.Value().Epoch && r.Verdict.At.After(b.cached.Verdict.Value().At)
}

func (b *Remote) Run(ctx context.Context) {
	began, epoch := time.Now(), cluster.Epoch(0)
	for ctx.Err() == nil {
		b.pass(ctx)
		if e := b.Facts().Charter.Value().Epoch; e > epoch { // clients are waiting for it
			began, epoch = time.Now(), e
		}
		if b.Facts().Asking {
			b.update(func(l *plan.Ledger) { l.Asking = false })
		}
		pace := calmPace
		if !b.calm() {
			pace = slowPace
			if time.Since(began) < patientFor {
				pace = hurryPace
			}
		} else {
			began = time.Now()
		}
		pause := pace
		// Status shows a failure, so keep it current. ConfigMaps are free to read, and easy to delete.
		if r := b.Latest().Report; r.Keeper && (b.isFailing() || r.LedgerApart) {
			pause = min(pace, retryPace)
		}
		timer := time.NewTimer(pause)
		for waiting := true; waiting; {
			select {
			case <-ctx.Done():
				waiting = false
			case <-timer.C:
				waiting = false
			case <-b.kick:
				waiting = false
			case <-time.After(clock.Aligned(time.Second)):
				waiting = pace != calmPace || b.calm() // trouble ends the calm
			}
		}
		timer.Stop()
	}
}

// calm says that our etcd follows a leader in an epoch that is ready.
func (b *Remote) calm() bool {
	f := b.Facts()
	s := b.Latest()
	steady := f.Charter.Known() && f.Ready.Known() && s.Observation.Etcd.Value().Healthy
	if k := s.Report.Keeper; k {
		steady = steady && !f.Checkpoint.Unknown()
	}
	return steady
}

// pass reads what this node needs to know now.
func (b *Remote) pass(ctx context.Context) {
	if !b.probe(ctx) {
		return
	}
	s := b.Latest()
	healthy := s.Observation.Etcd.Value().Healthy
	e, err := b.readCharter(ctx, s.Report.Keeper && s.Observation.Disk.Stamp != nil)
	if err != nil {
		if !healthy { // what could have changed since is unknown
			b.update(func(l *plan.Ledger) {
				l.Checkpoint, l.Verdict = cluster.Unknown[cluster.Checkpoint](), cluster.Unknown[cluster.Verdict]()
			})
		}
		b.fail(err)
		return
	}
	var errs []error
	if e > 0 {
		errs = append(errs, b.readMarks(ctx, e, s))
		switch {
		case !healthy || s.Observation.Disk.Stamp != nil && s.Observation.Disk.Epoch() < e, s.Report.Keeper && b.Facts().Checkpoint.Unknown():
			errs = append(errs, b.readCheckpoint(ctx, e), b.readVerdict(ctx, e))
		case b.listIsDue(s.Report.Keeper):
			errs = append(errs, b.readCheckpoint(ctx, e), b.readVerdict(ctx, e))
		}
	}
	errs = append(errs, b.readLock(ctx), b.readRoll(ctx))
	b.fail(errors.Join(errs...))
}

// probe tests the store's create-if-absent once. A store that fails is still read: the planner only
// begins no epoch on it. The finding stands until the agent restarts, because a race shows only
// now and then.
func (b *Remote) probe(ctx context.Context) bool {
	if b.probed || b.ReadOnly {
		return true
	}
	err := b.ledger.Probe(ctx)
	if errors.Is(err, ledger.ErrUnconditional) {
		b.Log.Error("no epoch will begin automatically on this store", "error", err)
		b.update(func(l *plan.Ledger) { l.Unfit = err.Error() })
		err = nil
	}
	b.probed = err == nil
	b.fail(err)
	return b.probed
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
		m, err := read(b.ledger.Started(ctx, e, b.Name))
		if m.Known() {
			m = cluster.Known(b.tellFromCopy(m.Value()))
		}
		b.updateOf(e, func(l *plan.Ledger) { l.Mark = m })
		errs = append(errs, err)
	}
	if !f.Ready.Known() {
		r, err := read(b.ledger.Ready(ctx, e))
		b.updateOf(e, func(l *plan.Ledger) { l.Ready = r })
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (b *Remote) readCheckpoint(ctx context.Context, e cluster.Epoch) error {
	c, err := read(b.ledger.Checkpoint(ctx, e))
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
	v, err := read(b.ledger.Verdict(ctx, e))
	b.updateOf(e, func(l *plan.Ledger) { l.Verdict = v })
	return err
}

func (b *Remote) readLock(ctx context.Context) error {
	if !b.lockAt.IsZero() && time.Since(b.lockAt) < lockEvery {
		return nil
	}
	l, err := read(b.ledger.Lock(ctx, b.Facts().Lock.Value().Number+1))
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
	r, err := read(b.ledger.Roll(ctx, b.Facts().Roll.Value().Number+1))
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

// read makes a fact of a ledger's answer.
func read[T any](v T, err error) (cluster.Fact[T], error) {
	switch {
	case err == nil:
		return cluster.Known(v), nil
	case errors.Is(err, ledger.ErrNone):
		return cluster.Absent[T](), nil
	}
	return cluster.Unknown[T](), err
}
