package ship

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
)

const (
	// maxSightings lasts for over four hours of a store that is away. After that, times are forgotten.
	maxSightings = 1 << 16
	// blindAfter is the longest time without a confirmed poll in which every moment can still be restored.
	blindAfter = 2 * chain.Tolerance
	// clocksDiffer is by how much writers' clocks do where NTP runs.
	clocksDiffer = 5 * time.Second
)

// times are what this agent has seen of the entries that the stored log lacks. Only the loop uses them.
type times struct {
	sightings chain.Sightings // they begin with the last one that the stored log covers
	now       time.Time       // of the last poll, by Parts.Now
	// undated is since when this agent cannot date what follows undatedEnd; zero if it can.
	undated    time.Time
	undatedEnd uint64
	answered   time.Time // when the store last said where the log ends
}

// sight adds an index that is committed by now. It covers all that was acknowledged before current, unless that is zero.
func (s *Shipper) sight(index uint64, current time.Time) {
	all := s.sightings
	if !current.IsZero() { // so any later index was of other data
		all = all[:all.From(index+1)]
	}
	if all.From(index) == len(all) {
		all = append(all, chain.Sighting{Index: index, At: s.now.Add(time.Millisecond - 1).Truncate(time.Millisecond)})
	}
	if last := &all[len(all)-1]; last.Index == index {
		if last.Revision = s.member.Revision; !current.IsZero() {
			last.Until = s.now.Add(current.Sub(s.at)).Truncate(time.Millisecond)
		}
	}
	if len(all) > maxSightings {
		odd := false
		all = slices.DeleteFunc(all, func(chain.Sighting) bool { odd = !odd; return !odd })
	}
	s.sightings = all
}

// sightUnpolled dates what etcd has committed since its last answer.
func (s *Shipper) sightUnpolled(ctx context.Context) {
	if s.read(ctx); len(s.batch.entries) > 0 {
		s.now = s.parts.Now().Round(0).UTC()
		s.sight(s.batch.entries[len(s.batch.entries)-1].GetIndex(), time.Time{})
	}
}

// reviewTimes forgets what the stored log covers, and notes whether the next write can be dated.
func (s *Shipper) reviewTimes() {
	s.sightings = s.sightings[max(s.sightings.From(s.end.Index+1)-1, 0):]
	next := s.sightings.From(max(s.end.Index, s.marks.safeIndex()) + 1)
	isBlind := next == len(s.sightings) && s.now.Sub(s.sightings.Until(s.member.Applied)) > blindAfter
	from := s.end.Index
	if s.end.Number == 0 { // the chain will begin on a snapshot
		from = s.stored()
	}
	switch {
	case !isBlind && s.blindSpot(from) > next:
		s.undated = time.Time{}
	case s.undated.IsZero() || s.undatedEnd != s.end.Index:
		s.undated, s.undatedEnd = s.at, s.end.Index
	}
}

// awaitsDated reports that this member leaves the next segment to one that can date it. The store may
// have been away for those too, so it first sees that the store answers, and waits for their next attempt.
func (s *Shipper) awaitsDated() bool {
	others := nodesOf(s.epoch, s.scene.Reports)
	mayHearMore := len(others)+1 < s.scene.Voters && s.at.Sub(s.entered) < patience+morePatience
	dated := slices.DeleteFunc(others, func(n node) bool { return n.undated && n.end >= s.end.Index || n.hole })
	switch {
	case s.undated.IsZero() || s.batch.changing == 0:
		return false
	case len(dated) == 0:
		return mayHearMore
	case s.answered.Before(s.undated):
		s.known = false
		return true
	}
	return s.at.Sub(s.answered) < retryMax+patience
}

// blindSpot returns the position of the first sighting after that index whose entries may have been
// committed long before, or at which the clock went back. If there is none, the result is beyond every position.
func (t times) blindSpot(after uint64) int {
	until := t.sightings.Until(after)
	for i := t.sightings.From(after + 1); i < len(t.sightings); i++ {
		if t.sightings[i].At.Sub(until).Abs() > blindAfter {
			return i
		}
		if u := t.sightings[i].Until; !u.IsZero() {
			until = u
		}
	}
	return len(t.sightings) + 1
}

// timely is how many of the batch's entries a segment takes. It ends before a blind spot that follows
// its first write, so that an agent which has the times can continue.
func (s *Shipper) timely() int {
	entries, firstWrite := s.batch.entries, s.sightings.From(s.batch.changing)
	if s.batch.changing == 0 || firstWrite == len(s.sightings) {
		return len(entries)
	}
	spot := s.blindSpot(s.sightings[firstWrite].Index)
	if spot > len(s.sightings) {
		return len(entries)
	}
	return min(len(entries), int(s.sightings[spot-1].Index-entries[0].GetIndex())+1)
}

// timesOf returns the sightings of these entries, after the last one before them.
func (t times) timesOf(first, last uint64) chain.Sightings {
	return slices.Clone(t.sightings[max(t.sightings.From(first)-1, 0):t.sightings.From(last+1)])
}

// dated is when an entry was seen committed, and not a little before the end of the
// segment before: that writer's clock may have been ahead of ours, and who looks for a
// moment in the log goes by times that rise. Of a clock that was wrong the log tells: a
// restore to such a moment refuses.
func (s *Shipper) dated(index uint64) time.Time {
	at := s.parts.Now().Round(0).UTC()
	if i := s.sightings.From(index); i < len(s.sightings) {
		at = s.sightings[i].At
	}
	if s.end.Number > 0 && at.Before(s.end.At) && s.end.At.Sub(at) <= clocksDiffer {
		return s.end.At
	}
	return at
}
