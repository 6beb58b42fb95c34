package state

import "time"

// failing is how the store has answered one reader lately. The zero value is well.
type failing struct {
	why   string
	times int       // in a row
	since time.Time // of the first of them
	place int       // among the failing readers, in order of arrival; two can have the same since
}

// ledgerReader names the book among the readers of the store.
const ledgerReader = "ledger"

func (b *Remote) fail(err error) { b.NoteResult(ledgerReader, err) }

// NoteResult records how the store answered one of its readers. A success ends only that reader's
// failure. The failure that has lasted longest is logged, once until it changes or ends.
func (b *Remote) NoteResult(reader string, err error) {
	b.noting.Lock()
	defer b.noting.Unlock()
	b.mu.Lock()
	if err == nil {
		delete(b.failing, reader)
	} else {
		b.errors.Inc()
		f, known := b.failing[reader]
		if !known {
			f.since = time.Now()
			for _, earlier := range b.failing {
				f.place = max(f.place, earlier.place+1)
			}
		}
		f.why, f.times = err.Error(), f.times+1
		b.failing[reader] = f
	}
	oldest := b.oldestFailing(1)
	b.mu.Unlock()
	if oldest == "" || oldest == reader {
		b.WarnOnce("store request failed; retrying", err)
	}
}

// oldestFailing returns the reader that has failed longest, of those that have failed at least
// so many times in a row, or "". The caller holds mu.
func (b *Remote) oldestFailing(times int) (oldest string) {
	for reader, f := range b.failing {
		if f.times >= times && (oldest == "" || f.place < b.failing[oldest].place) {
			oldest = reader
		}
	}
	return oldest
}

// Trouble says how the store fails, and since when. A single failure is not reported.
func (b *Remote) Trouble() (why string, since time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f := b.failing[b.oldestFailing(2)]
	return f.why, f.since
}

// LedgerTrouble is Trouble for the ledger alone. Other readers also fail over a backup's contents.
func (b *Remote) LedgerTrouble() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if f := b.failing[ledgerReader]; f.times >= 2 {
		return f.why
	}
	return ""
}

// isFailing reports whether the book's own last request failed.
func (b *Remote) isFailing() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failing[ledgerReader].times > 0
}
