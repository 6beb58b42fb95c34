package backups

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

const (
	rangesReported = 5         // reports go out every second
	rangesEvery    = time.Hour // finds what others have deleted
	rangesRetry    = time.Minute
	// rangesRest is how many times as long as a listing took the next one waits.
	rangesRest = 10
	// A new leader lists the log after leaderSettles, once shipping works; or else after rangesRetry.
	leaderSettles = 2 * time.Second
	// withdrawLimit is how long a deletion waits for the ranges that will remain.
	withdrawLimit = 10 * time.Second
)

// logReach is what can be restored, as the leader's agent last listed it.
type logReach struct {
	*node.Node
	node.Vault
	Contents Contents
	stores   *stores
	catalog  *catalog
	gaps     *logGaps

	stale       atomic.Bool  // something has been deleted since
	damageFound atomic.Int64 // see cluster.Report

	mu      sync.Mutex // guards what follows
	ranges  archive.Ranges
	at      time.Time // when the listing began; zero: there is none of this leadership
	of      storeState
	doomed  map[int]func(cluster.Backup) bool // of the deletions under way, by version
	version int                               // rises when a listing under way becomes void
}

// storeState changes when the ranges need a new listing. A log that only grows does not change it.
type storeState struct {
	epoch       cluster.Epoch
	chain       int
	snapshot    string // the newest
	continued   bool   // the log has passed that snapshot
	lacks, lags bool
	damage      int64 // how often any agent has found some
}

// storeNow returns the state of the store and the end of its log, according to the reports.
func (r *logReach) storeNow() (s storeState, end cluster.LogEnd) {
	if log := r.stores.logReport(); log != nil {
		end = log.End
	}
	s = storeState{epoch: r.Latest().Observation.Ledger.Charter.Value().Epoch, chain: end.Chain, lacks: r.Contents.Lacks() != "", lags: r.stores.StoreLags()}
	s.damage = r.damageFound.Load()
	for _, other := range r.Latest().Observation.Reports {
		s.damage += other.DamageFound
	}
	if b := r.catalog.NewestKnown(); b != nil {
		s.snapshot, s.continued = b.Key, end.Number > 0 && end.Index > b.Index && end.Index >= b.Entries.Last
	}
	return s, end
}

func (r *logReach) due(now storeState, end cluster.LogEnd) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ranges.Follows(end) {
		now.continued = r.of.continued
	}
	return r.stale.Load() || now != r.of || time.Since(r.at) >= rangesEvery
}

func (r *logReach) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ranges, r.at = archive.Ranges{}, time.Time{}
	r.version++
}

// find lists the store. It keeps the result, unless a deletion has begun meanwhile.
func (r *logReach) find(ctx context.Context) (archive.Ranges, error) {
	began := time.Now()
	st := r.Archive(r.Store, r.Seal)
	r.stale.Store(false)
	state, end := r.storeNow()
	known, _ := r.catalog.Snapshots()
	r.mu.Lock()
	version, doomed := r.version, slices.Collect(maps.Values(r.doomed))
	r.mu.Unlock()
	found, err := st.Ranges(ctx, archive.RangeOptions{Known: known, Skip: func(b cluster.Backup) bool {
		return slices.ContainsFunc(doomed, func(goes func(cluster.Backup) bool) bool { return goes(b) })
	}})
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil || version != r.version {
		r.stale.Store(true)
		return archive.Ranges{}, err
	}
	r.ranges, r.at, r.of = found.Expecting(end), began, state
	r.Wake()
	return found, nil
}

// Restorable lists the store, on any node. It fails unless the store has returned every object that it needs.
func (bs *Backups) Restorable(ctx context.Context) (control.Restorable, error) {
	if bs.Store == nil {
		return control.Restorable{}, nil
	}
	r, err := bs.Archive(bs.Store, bs.Seal).Ranges(ctx, archive.RangeOptions{})
	return control.Restorable{Snapshots: r.Snapshots, Gaps: r.Gaps}, cmp.Or(err, r.Unread)
}

// withdraw stops status from promising what is about to be deleted from the store. goes is true of a
// snapshot if it, or the log right after it, will be deleted. Call done when the deletion has ended, or failed.
func (r *logReach) withdraw(ctx context.Context, goes func(cluster.Backup) bool) (done func()) {
	r.mu.Lock()
	r.version++
	version := r.version
	if r.doomed == nil {
		r.doomed = map[int]func(cluster.Backup) bool{}
	}
	r.doomed[version] = goes
	_, shortens := r.ranges.Without(goes)
	r.mu.Unlock()
	if shortens {
		limited, cancel := context.WithTimeout(ctx, withdrawLimit)
		_, _ = r.find(limited) // the job tries again, and reports a failure
		cancel()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	rest, unknown := r.ranges.Without(goes)
	if r.ranges = rest; unknown {
		r.ranges, r.at = archive.Ranges{}, time.Time{}
	}
	r.Wake()
	r.Spread()
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.doomed, version)
		r.stale.Store(true)
	}
}

// report adds the ranges and their gaps, if this agent finds them.
func (r *logReach) report(o plan.Observation, report *cluster.Report) {
	report.DamageFound = r.damageFound.Load()
	if !findsRanges(o, *report) {
		return
	}
	now, end := r.storeNow()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.at.IsZero() || now.epoch != r.of.epoch || now.lacks && !r.of.lacks {
		return
	}
	if !now.lacks && !now.lags {
		r.ranges = r.ranges.UpTo(end)
	}
	newest, omitted := r.ranges.Newest(rangesReported)
	report.Restorable = &cluster.Restorable{Ranges: newest, Omitted: omitted, CheckedAt: r.at.UTC()}
	report.Gaps = r.ranges.Gaps[max(0, len(r.ranges.Gaps)-rangesReported):]
	if end.Number > 0 {
		report.LogSince = r.ranges.Since(end)
	}
}
