package state

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// This file finds out whether this node can use the ledger. The leader's agent must know that a
// failure is its own, before it transfers leadership to another voter.

const (
	// ledgerWriter names the check of writes among the readers: a read that succeeds must not end its failure.
	ledgerWriter = "ledger writes"
	// ClaimsReader names the poll for claims, which is the first to notice that reads fail.
	ClaimsReader = "claims"

	writesEvery = 15 * time.Second
	// testCounts is how long a test write that has succeeded is not repeated. A store that forbids
	// deletes keeps each one.
	testCounts = 10 * time.Minute
)

// writeTest is the state of the test writes. Remote.mu guards it.
type writeTest struct {
	wanted   bool
	triedAt  time.Time
	passedAt time.Time // zero if the last one failed
	readFor  time.Time // the start of the leader's failure that last caused a read
}

// wrote notes the result of a write to the ledger, and returns it. A failure may have another cause
// than this node's access, so it only asks for a test.
func (b *Remote) wrote(err error) error {
	if err != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.askForTest(testCounts)
	}
	return err
}

// hearAccess asks for a read and a test while the leader's agent cannot use the ledger. The caller holds mu.
func (b *Remote) hearAccess(r cluster.Report) {
	if r.Care.Store != "" && !r.Care.StoreSince.Equal(b.test.readFor) {
		b.test.readFor = r.Care.StoreSince
		b.ReadSoon()
	}
	if fails := r.Care.Ledger.FailsFor; r.Keeper && fails >= writesEvery {
		b.askForTest(min(fails, testCounts))
	}
}

// askForTest does nothing if a test has passed within that time. The caller holds mu.
func (b *Remote) askForTest(counts time.Duration) {
	if t := &b.test; !t.wanted && !b.ReadOnly && !b.BackupOnly && time.Since(t.passedAt) >= counts {
		t.wanted = true
		b.ReadSoon()
	}
}

// checkWrites repeats a test write until it passes. Where the store can tell without one, the leader's
// agent always asks, so that it learns of a failure before a repair needs the ledger.
func (b *Remote) checkWrites(ctx context.Context, leads bool) {
	b.mu.Lock()
	test := b.test
	b.mu.Unlock()
	if !test.wanted && (!leads || b.ReadOnly) {
		b.NoteResult(ledgerWriter, nil)
		return
	}
	if time.Since(test.triedAt) < writesEvery {
		return
	}
	check := b.ledger.CheckWrites
	if test.wanted {
		check = b.ledger.TestWrite
	}
	err := check(ctx)
	b.NoteResult(ledgerWriter, err)
	b.mu.Lock()
	defer b.mu.Unlock()
	switch b.test.triedAt = time.Now(); {
	case err != nil:
		b.test.passedAt = time.Time{}
	case test.wanted:
		b.test.wanted, b.test.passedAt = false, time.Now()
	}
}

// awaitsTest reports that a test write is wanted, or has failed.
func (b *Remote) awaitsTest() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.test.wanted
}

// Access says for how long the ledger has failed this node, or else how long ago a test write passed.
func (b *Remote) Access() (a cluster.LedgerAccess) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, reader := range []string{ledgerReader, ledgerWriter, ClaimsReader} {
		if f := b.failing[reader]; f.times >= 2 {
			a.FailsFor = max(a.FailsFor, time.Since(f.since))
		}
	}
	if passed := b.test.passedAt; a.FailsFor == 0 && time.Since(passed) < testCounts {
		a.TestedAgo = time.Since(passed)
	}
	return a
}
