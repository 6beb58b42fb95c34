package state

import (
	"cmp"
	"context"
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
	test    writeTest
	wholeAt time.Time          // when the keeper last read all charters
	listDue time.Time          // when the keeper reads its list again; zero: it is none
	failing map[string]failing // by reader; only those whose last request failed

	// noting logs results in the order in which they were recorded. It is separate from mu, so
	// that a blocked log does not block Facts.
	noting sync.Mutex

	listing node.Turn // orders the writes of the member list

	witnessed atomic.Bool
	untested  atomic.Bool // the ledger is being read although probe has not finished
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

// Recheck has the leader read all bootstrap records now, because the store has lost something.
func (b *Remote) Recheck() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wholeAt = time.Time{}
	b.ReadSoon()
}

func (b *Remote) Facts() plan.Ledger {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.cached
	if b.untested.Load() && !l.Charter.Unknown() {
		l.Unfit = cmp.Or(l.Unfit, "the store's create-if-absent is not tested yet, because writes fail")
	}
	return plan.Screen(l, b.Latest().Observation.Disk)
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
	b.hearAccess(r)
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
	var storing sync.WaitGroup
	defer storing.Wait()
	if !b.ReadOnly {
		storing.Go(func() { b.RunJobs(ctx, positionJob(b), adoptionJob(b)) })
	}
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
		if r := b.Latest().Report; b.isFailing() || b.awaitsTest() || r.Keeper && r.LedgerApart {
			pause = min(pace, retryPace)
		}
		due := time.After(pause)
		for waiting := true; waiting; {
			select {
			case <-ctx.Done():
				waiting = false
			case <-due:
				waiting = false
			case <-b.kick:
				waiting = false
			case <-time.After(clock.Aligned(time.Second)):
				waiting = pace != calmPace || b.calm() // trouble ends the calm
			}
		}
	}
}

// calm says that our etcd follows a leader in an epoch that is ready.
func (b *Remote) calm() bool {
	f := b.Facts()
	s := b.Latest()
	steady := f.Charter.Known() && f.Ready.Known() && !b.untested.Load() && s.Observation.Etcd.Value().Healthy
	if k := s.Report.Keeper; k {
		steady = steady && !f.Checkpoint.Unknown()
	}
	return steady
}
