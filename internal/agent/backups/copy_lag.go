package backups

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/failure"
)

// lagging is the result of the leader's comparisons of the two stores. It is safe for concurrent use.
type lagging struct {
	mu       sync.Mutex
	since    time.Time // when a snapshot that the copy lacks became known; zero: none
	failures int       // in a row
	failure  error
	logAt    time.Time // when the last successful comparison of the logs began; zero: there was none
}

func (l *lagging) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.since = cmp.Or(l.since, time.Now())
}

// end notes the result of a comparison. nil also stands for nothing to compare.
func (l *lagging) end(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failures, l.failure = l.failures+1, err; err == nil {
		l.since, l.failures = time.Time{}, 0
	}
}

func (l *lagging) lag() (lag cluster.Lag, failures int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.since.IsZero() {
		lag.Behind = time.Since(l.since)
	}
	lag.Failing = failure.Text(l.failure)
	return lag, l.failures
}

func (l *lagging) noteLogsCompared(began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.logAt = began
}

// sinceLogsCompared returns 0 if they never were.
func (l *lagging) sinceLogsCompared() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.logAt.IsZero() {
		return 0
	}
	return time.Since(l.logAt)
}

// The copy counts as late when it lacks a write or a ledger record for logLate, or a snapshot,
// which may be large, for snapshotLate.
const (
	logLate      = 10 * time.Second
	snapshotLate = 15 * time.Minute
)

// CopyLag returns how far the copy is behind, and why it counts as late, or "". Only the leader's
// agent knows all of it.
func (bs *Backups) CopyLag() (lag cluster.Lag, late string) {
	if !bs.Latest().Report.Keeper {
		return lag, ""
	}
	_, log := bs.stores.LogLags()
	snapshots, failures := bs.copier.lagging.lag()
	records := bs.Second.LedgerLag()
	lag = worse(worse(log, records), snapshots)
	if bs.stores.unfed() {
		lag.Behind = max(lag.Behind, bs.copier.lagging.sinceLogsCompared())
	}
	behind := func(what string, l cluster.Lag) string {
		text := fmt.Sprintf("it lacks %s from %s ago", what, l.Behind.Round(time.Second))
		if l.Failing != "" {
			text += ": " + l.Failing
		}
		return text
	}
	switch down := bs.Latest().Observation.Copy.Failing; {
	case down != "":
		lag.Failing, late = down, down
	case log.Behind >= logLate+bs.ShipDelay:
		late = behind("writes", log)
	case records.Behind >= logLate:
		late = behind("ledger records", records)
	case snapshots.Behind >= snapshotLate, failures > 1:
		late = behind("backups", snapshots)
	}
	return lag, late
}
