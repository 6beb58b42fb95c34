package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Ranges is what can be restored. No method changes it.
type Ranges struct {
	Gaps   []cluster.LogGap // oldest first
	Unread error            // the store failed to return an object, so more may be restorable
	// Snapshots are those without known damage, newest first. Each has the end of the unbroken log after it.
	Snapshots []cluster.Backup

	spans []span
}

// All returns the ranges, oldest first.
func (r Ranges) All() (all []cluster.Range) {
	for _, s := range r.spans {
		if s.FirstRevision > s.LastRevision {
			s.FirstRevision, s.LastRevision = 0, 0
		}
		all = append(all, s.Range)
	}
	return all
}

// Starts returns the keys of the snapshots with which the ranges that have a log begin.
func (r Ranges) Starts() []string {
	logged := slice.Where(r.spans, func(s span) bool { return s.end.Number > 0 })
	return slice.Map(logged, func(s span) string { return s.bases[0].Key })
}

// Newest returns at most n ranges, oldest first, and counts the others. It omits single points, except the newest.
func (r Ranges) Newest(n int) (newest []cluster.Range, omitted int) {
	all, newest := r.All(), []cluster.Range{}
	for i, one := range all {
		if !one.IsPoint() || i == len(all)-1 {
			newest = append(newest, one)
		}
	}
	newest = newest[max(0, len(newest)-n):]
	return newest, len(all) - len(newest)
}

// Since returns the time from which every moment up to that end of the log can be restored, or zero.
func (r Ranges) Since(end cluster.LogEnd) time.Time {
	for _, s := range slices.Backward(r.spans) {
		if s.Epoch == end.Epoch && s.History == end.History() && s.index >= end.Index {
			return s.From
		}
	}
	return time.Time{}
}

// Follows reports that UpTo can extend a range along the chain of end.
func (r Ranges) Follows(end cluster.LogEnd) bool { return r.following(end) >= 0 }

func (r Ranges) following(end cluster.LogEnd) int {
	return slices.IndexFunc(r.spans, func(s span) bool { return s.open && s.end.Epoch == end.Epoch && s.end.Chain == end.Chain })
}

// UpTo adds the segments that have been stored since the listing, up to end.
func (r Ranges) UpTo(end cluster.LogEnd) Ranges {
	i := r.following(end)
	if i < 0 || !r.spans[i].end.Before(end) {
		return r
	}
	s := r.spans[i]
	s.end, s.index, s.To, s.LastRevision = end, max(s.index, end.Index), clock.Later(s.To, end.At), max(s.LastRevision, end.Revision)
	later := slices.DeleteFunc(slices.Clone(r.spans[i+1:]), func(l span) bool { // snapshots that were ahead of the log
		return l.line() == s.line() && l.end.Number == 0 && (l.index <= s.index || l.LastRevision <= s.LastRevision)
	})
	r.spans = slices.Concat(r.spans[:i], []span{s}, later)
	return r
}

// Expecting takes an end that was reported as stored before the listing. If the listing
// ends sooner, the store has lost segments, and UpTo must not pass over them.
func (r Ranges) Expecting(end cluster.LogEnd) Ranges {
	if i := r.following(end); i >= 0 && r.spans[i].end.Before(end) {
		r.spans = slices.Clone(r.spans)
		r.spans[i].open = false
	}
	return r
}

// Without drops the ranges that depend on a snapshot for which gone is true. It reports whether one of them had a log.
func (r Ranges) Without(gone func(cluster.Backup) bool) (_ Ranges, hadLog bool) {
	r.spans = slices.DeleteFunc(slices.Clone(r.spans), func(s span) bool {
		drop := slices.ContainsFunc(s.bases, gone)
		hadLog = hadLog || drop && s.end.Number > 0
		return drop
	})
	return r, hadLog
}

// Describe returns a line for each range and each gap, newest first.
func Describe(ranges []cluster.Range, gaps []cluster.LogGap) (lines []string) {
	for _, r := range slices.Backward(ranges) {
		lines = append(lines, "restorable: "+r.String())
	}
	for _, g := range slices.Backward(gaps) {
		lines = append(lines, g.String())
	}
	return lines
}

const (
	rangesInError = 8
	// rangesLimit bounds how long an error waits for its ranges.
	rangesLimit = 20 * time.Second
)

// WithRanges adds what can be restored to an error that says a point cannot be. It returns other errors
// as they are. It lists the whole log, so it is for commands, and not for a recovery.
func (s *Archive) WithRanges(ctx context.Context, err error) error {
	if !NoneUsable(err) && !errors.As(err, new(refusal)) || errors.As(err, new(replay.NoSnapshot)) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, rangesLimit)
	defer cancel()
	r, failed := s.Ranges(ctx, RangeOptions{})
	shown, omitted := r.All(), 0
	if len(shown) > rangesInError {
		shown, omitted = r.Newest(rangesInError)
	}
	lines := Describe(shown, r.Gaps[max(0, len(r.Gaps)-rangesInError):])
	switch {
	case failed != nil:
		lines = []string{"`quorate backup list` shows what can be restored"}
	case len(lines) == 0:
		return err
	case omitted > 0:
		lines = append(lines, fmt.Sprintf("`quorate backup list` shows %d more snapshots or ranges", omitted))
	}
	return fmt.Errorf("%w\n%s", err, strings.Join(lines, "\n"))
}

// refusal marks a shortfall that a listing shows too.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }
