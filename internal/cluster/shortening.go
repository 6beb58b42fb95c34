package cluster

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"
)

// Shortening is a part of the backup window that was deleted to free space. The agents report it to
// each other, because a full store cannot record it, and a new leader must not delete as much again.
type Shortening struct {
	Store string    `json:"store"` // its URL, without secrets
	Epoch Epoch     `json:"epoch"` // the cluster's, at that time
	At    time.Time `json:"at"`
	// From and To bound the times that were lost. Lost is their total, without earlier gaps.
	From       time.Time     `json:"from"`
	To         time.Time     `json:"to"`
	Lost       time.Duration `json:"lost"`
	Bytes      int64         `json:"bytes"`
	Reason     string        `json:"reason"`
	Journalled bool          `json:"journalled,omitempty"`
}

const (
	// ShorteningCounts is how long a shortening limits the next ones.
	ShorteningCounts = 24 * time.Hour
	// shorteningsKept bounds the reports, which go out every second.
	shorteningsKept = 16
)

// ID is the same on every node.
func (s Shortening) ID() string {
	sum := sha256.Sum256(fmt.Append(nil, s.Store, s.At.UnixNano()))
	return fmt.Sprintf("%x", sum[:8])
}

// OnlyThins reports that only snapshots were deleted, and no time was lost.
func (s Shortening) OnlyThins() bool { return s.Lost == 0 }

// AwaitsJournal reports that times were lost, and the journal does not say so yet.
func (s Shortening) AwaitsJournal() bool { return !s.Journalled && !s.OnlyThins() }

// String rounds the times outwards.
func (s Shortening) String() string {
	return fmt.Sprintf("the times from %s to %s can no longer be restored from %s; they were deleted to free %.1f MiB, because %s",
		s.From.UTC().Format(time.RFC3339), s.To.Add(time.Second-1).UTC().Format(time.RFC3339), s.Store, float64(s.Bytes)/(1<<20), s.Reason)
}

// MergeShortenings returns the newest shortenings that still count, or await their journal entry, oldest first.
// A thinning counts only while it is the last that its store has had.
func MergeShortenings(now time.Time, lists ...[]Shortening) []Shortening {
	var all []Shortening
	for _, s := range slices.Concat(lists...) {
		i := slices.IndexFunc(all, func(known Shortening) bool { return known.Store == s.Store && known.At.Equal(s.At) })
		if i < 0 {
			all = append(all, s)
		} else if s.Journalled {
			all[i].Journalled = true
		}
	}
	all = slices.DeleteFunc(all, func(s Shortening) bool { return !s.AwaitsJournal() && now.Sub(s.At).Abs() >= ShorteningCounts })
	slices.SortFunc(all, func(a, b Shortening) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Store, b.Store)) })
	var kept []Shortening
	for i, s := range all {
		isOfSameStore := func(later Shortening) bool { return later.Store == s.Store }
		if !s.OnlyThins() || !slices.ContainsFunc(all[i+1:], isOfSameStore) {
			kept = append(kept, s)
		}
	}
	return kept[max(0, len(kept)-shorteningsKept):]
}

// CheckWindow refuses a --backup-window of minutes, because other backup tools read 7m as months.
func CheckWindow(window time.Duration) error {
	if window != 0 && window < time.Hour {
		return fmt.Errorf("%s: want 1h or more, or 0 for no window; m means minutes, so give months in days, such as 210d", window)
	}
	return nil
}
