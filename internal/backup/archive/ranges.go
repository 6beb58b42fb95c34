package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/clock"
)

// RangeOptions may be zero.
type RangeOptions struct {
	Known []cluster.Backup          // manifests that need not be read again
	Skip  func(cluster.Backup) bool // snapshots that no range may depend on; nil: none
	// SkipLog returns the number up to which a chain's segments count as deleted; nil: none.
	SkipLog func(chain.Chain) uint64
}

// Ranges finds what can be restored, salvaged histories aside. Choose accepts every point of the
// result, and may accept a little more. It lists the store and reads a few headers for each
// unbroken run of segments, so it sees damage within other objects only after MarkDamage.
//
// It fails if a listing does. An object that cannot be read only shortens the ranges.
func (s *Archive) Ranges(ctx context.Context, o RangeOptions) (Ranges, error) {
	in := &inventory{log: s.Log.Remembering()}
	marks, err := s.damageMarks(ctx)
	if err != nil {
		return Ranges{}, err
	}
	if err := in.listSnapshots(ctx, s, o, marks); err != nil { // first, so that the log has time to reach the newest
		return Ranges{}, err
	}
	if err := in.listRuns(ctx, s, o); err != nil {
		return Ranges{}, err
	}
	in.splitAtMarks(ctx, marks)
	var all []span
	for _, next := range in.spans(ctx) {
		if n := len(all) - 1; n >= 0 && in.joins(all[n], next) {
			all[n] = all[n].joined(next)
		} else {
			all = append(all, next)
		}
	}
	for i := range all {
		all[i].NeedsHistory = in.overlapsLater(all[i])
	}
	all = slices.DeleteFunc(all, func(s span) bool { return s.NeedsHistory && s.Epoch == 0 }) // --at cannot name an import's history
	if i := s.spoiledBound(ctx, all, o.Known); i >= 0 {
		o.Known = slices.Delete(slices.Clone(o.Known), i, i+1)
		return s.Ranges(ctx, o)
	}
	return Ranges{spans: all, Gaps: in.gaps(all), Snapshots: in.withLogs(), Unread: in.unread}, context.Cause(ctx)
}

// span is a range and what it is made of. Its FirstRevision may still be beyond its LastRevision.
type span struct {
	cluster.Range
	bases []cluster.Backup // the snapshots that it depends on, oldest first
	index uint64           // of its last entry
	end   cluster.LogEnd   // of its last run; zero without a log
	open  bool             // segments after end extend it
	// broken says that the segment after end is missing or unreadable.
	broken bool
}

func (s span) line() replay.Line { return replay.Line{Epoch: s.Epoch, History: s.History} }

// spans returns one span for all the snapshots that the same run continues, and one for each other snapshot.
func (in *inventory) spans(ctx context.Context) (all []span) {
	for rest := in.snapshots; len(rest) > 0; {
		i, n := in.runAfter(rest[0]), 1
		for i >= 0 && n < len(rest) && in.runAfter(rest[n]) == i {
			n++
		}
		b := slices.MinFunc(rest[:n], func(a, b cluster.Backup) int { return a.At.Compare(b.At) })
		s := alone(b)
		if i >= 0 {
			h, unreadable := in.holding(ctx, in.runs[i], newestIn(b))
			if unreadable > 0 {
				in.split(ctx, i, unreadable)
				return in.spans(ctx)
			}
			s = in.withLog(s, in.runs[i], h)
		}
		rest = rest[n:]
		all = append(all, in.untilReplaced(s, rest))
	}
	return slices.DeleteFunc(all, func(s span) bool { return s.To.Before(s.From) })
}

// newestIn is the last entry that a snapshot may hold: its manifest's index is only a lower bound.
// If the manifest has no upper bound, the segment of the next entry stands in for it.
func newestIn(b cluster.Backup) uint64 { return max(b.Index, cmp.Or(b.Entries.Last, b.Index+1)) }

func isExact(b cluster.Backup) bool { return newestIn(b) == b.Index }

// alone is the span of a snapshot without its log.
func alone(b cluster.Backup) span {
	return span{bases: []cluster.Backup{b}, index: b.Index, Range: cluster.Range{Epoch: b.Epoch, History: b.History, From: b.At.UTC(), To: b.At.UTC(),
		FirstRevision: b.Revision + int64(newestIn(b)-b.Index), LastRevision: b.Revision}} // an entry makes one revision at most
}

// withLog extends a snapshot's span over the run that continues it. h is the segment that holds newestIn, or else the last.
func (in *inventory) withLog(s span, r run, h chain.Header) span {
	b := s.bases[0]
	s.index, s.end, s.broken, s.open = r.end.Index, r.end, r.broken, !r.broken && newestIn(b) <= r.end.Index
	s.To, s.LastRevision = r.end.At.UTC(), max(b.Revision, r.end.Revision)
	if !in.endsCleanly(s) { // a restore then needs a segment that ends after its time
		s.To = s.To.Add(-1)
	}
	switch {
	case !isExact(b):
		s.From = clock.Later(s.From, h.To)
	case h.First <= b.Index:
		s.From = clock.Later(s.From, h.From)
	}
	if b.Entries.Last == 0 {
		s.FirstRevision = b.Revision + int64(h.Last-b.Index)
	}
	if h.Ceiling.Index >= newestIn(b) {
		s.FirstRevision = max(b.Revision, min(s.FirstRevision, h.Ceiling.Revision))
	}
	s.To = clock.Later(s.To, b.At)
	return s
}

// untilReplaced ends a span where a restore would take a later snapshot, and with it a newer chain that ends sooner.
func (in *inventory) untilReplaced(s span, later []cluster.Backup) span {
	for _, b := range later {
		if replay.LineOf(b) != s.line() || b.Index >= s.index {
			break
		}
		if i := in.runAfter(b); i >= 0 && in.runs[i].end.Index < s.index {
			end := in.runs[i].end
			s.index, s.LastRevision, s.open, s.broken = end.Index, min(s.LastRevision, max(b.Revision, end.Revision)), false, true
			if !s.To.Before(end.At) {
				s.To = end.At.UTC().Add(-1)
			}
		}
	}
	return s
}

// joins reports that every point between two spans can be restored: they overlap, or no key changed in between.
func (in *inventory) joins(s, next span) bool {
	b := next.bases[0]
	switch {
	case s.line() != next.line():
		return false
	case !next.From.After(s.To) && newestIn(b) <= s.index:
		return true
	}
	quiet := b.Index <= s.index || b.Revision <= s.LastRevision
	return quiet && in.endsCleanly(s) && (isExact(b) || next.end.Number == 0)
}

func (s span) joined(next span) span {
	b := next.bases[0]
	s.bases, s.index = append(s.bases, b), max(s.index, next.index)
	s.To = clock.Later(s.To, next.To)
	if next.end.Number > 0 {
		s.end, s.open, s.broken = next.end, next.open, next.broken
	}
	if next.FirstRevision <= next.LastRevision {
		s.FirstRevision, s.LastRevision = min(s.FirstRevision, next.FirstRevision), max(s.LastRevision, next.LastRevision)
	}
	return s
}

// endsCleanly reports that no lost or unreadable segment may hold what came after the span.
func (in *inventory) endsCleanly(s span) bool {
	return !s.broken && !slices.ContainsFunc(in.faults, func(f place) bool {
		if f.line() != s.line() {
			return s.line().Before(f.line()) && !slices.ContainsFunc(in.snapshots, func(b cluster.Backup) bool { return replay.LineOf(b) == f.line() })
		}
		return !slices.ContainsFunc(in.runs, func(r run) bool { return r.line() == s.line() && f.before(r) && r.first.First <= s.index })
	})
}

// overlapsLater reports that a restore would look for some point of the span in a later history.
func (in *inventory) overlapsLater(s span) bool {
	return slices.ContainsFunc(in.named, func(b cluster.Backup) bool {
		return s.line().Before(replay.LineOf(b)) && (b.Revision <= s.LastRevision || !b.At.After(s.To))
	}) || slices.ContainsFunc(in.runs, func(r run) bool { return s.line().Before(r.line()) && !r.first.From.After(s.To) })
}

// gaps finds the entries that are missing between two runs, where a range ends because of them.
func (in *inventory) gaps(spans []span) (all []cluster.LogGap) {
	for i := 1; i < len(in.runs); i++ {
		r, next := in.runs[i-1], in.runs[i]
		why := whyMissing(r, next)
		ends := slices.IndexFunc(spans, func(s span) bool {
			return s.line() == r.line() && s.bases[0].Index <= r.end.Index && s.index >= r.end.Index && s.index < next.first.First
		})
		if why == "" || ends < 0 {
			continue
		}
		gap := cluster.LogGap{Epoch: r.end.Epoch, Chain: r.end.Chain, Segment: r.end.Number, From: r.end.At.UTC(), Revision: r.end.Revision, Reason: why}
		if n := slices.IndexFunc(spans, func(s span) bool { return s.line() == r.line() && s.index >= next.first.First }); n >= 0 {
			gap.To = spans[n].From
		}
		all = append(all, gap)
	}
	return all
}

// whyMissing is "" if no write need be missing between two runs, if retention has deleted it, or if the store only failed to return it.
func whyMissing(r, next run) string {
	switch {
	case r.line() != next.line() || next.first.First <= r.end.Index+1 || r.unsure || next.unsure:
		return ""
	case r.end.Chain == next.end.Chain:
		return missingSegments(r.end.Number+1, next.first)
	case next.first.Number == 1 && next.first.FirstRevision <= highestRevision(r.last):
		return ""
	case next.first.Number == 1:
		return "log shipping could not continue there, and started again from a snapshot"
	case r.first.Number == r.end.Number: // retention leaves a chain's last segment
		return ""
	}
	return missingSegments(1, next.first)
}

// highestRevision is the most that a segment may reach, if it has a ceiling.
func highestRevision(h chain.Header) int64 {
	if h.Ceiling.Index == 0 {
		return h.LastRevision
	}
	return h.Ceiling.Revision + int64(h.Last-h.Ceiling.Index)
}

func missingSegments(first uint64, next chain.Header) string {
	if first == next.Number-1 {
		return fmt.Sprintf("segment %d of chain %d is missing or unusable", first, next.Chain)
	}
	return fmt.Sprintf("segments %d to %d of chain %d are missing or unusable", first, next.Number-1, next.Chain)
}
