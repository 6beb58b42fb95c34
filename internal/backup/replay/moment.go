package replay

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/sys/clock"
)

// dated ends a plan for a time at the last entry that was seen by then. The plan has the segments of c that
// ended by that time, and goesOn says that another follows. If nobody knows that this was still the state
// within the tolerance, the plan has a hole, unless a poll that was only a little late bridges it.
func (p Plan) dated(ctx context.Context, log chain.Reader, c chain.Chain, goesOn bool) (Plan, error) {
	at, following := p.Cut.Time, max(c.First(), p.Last.Number+1)
	p.state = chain.Sighting{Index: p.End(), Revision: max(p.Base.Revision, p.Last.Revision), At: p.Reaches()}
	if !p.Base.At.After(at) { // or its clock was wrong
		p.state.Until = p.Base.At
	}
	switch h, _, err := log.Header(ctx, c.Epoch, c.Number, following-1); {
	case err == nil:
		all := h.Sightings()
		p.state = advanced(p.state, chain.Sighting{Revision: all[len(all)-1].Revision, Until: all.Until(h.Last)})
	case p.Segments > 0: // one before the snapshot may be gone
		return p, err
	}
	if !goesOn {
		return p, nil
	}
	h, end, err := log.Header(ctx, c.Epoch, c.Number, following)
	if err != nil {
		return p, err
	}
	var next chain.Sighting
	for _, next = range h.Sightings() {
		bridges := !p.isKnown() && next.At.Sub(p.state.Until) <= 2*chain.Tolerance
		if next.Index > p.state.Index && next.At.After(at) && !bridges {
			break
		}
		p.state = advanced(p.state, next)
	}
	if !p.isKnown() {
		p.hole = fmt.Sprintf("no agent recorded the times of the writes around %s; use a point from revision %d (%s) to revision %d (%s)",
			p.Cut, p.state.Revision, Cut{Time: clock.Later(p.state.At, p.state.Until)}, max(p.state.Revision, next.Revision), Cut{Time: next.At})
	}
	if p.state.Index > p.End() {
		p.stored, p.From = c, cmp.Or(p.From, h.Claimed())
		p = p.upTo(end)
	}
	p.latest = p.state.Index
	return p, nil
}

// advanced adds a sighting to what is known of a state. A later entry replaces that state.
func advanced(state, s chain.Sighting) chain.Sighting {
	if s.Index > state.Index {
		state.Index, state.At = s.Index, s.At
	}
	state.Revision, state.Until = max(state.Revision, s.Revision), clock.Later(state.Until, s.Until)
	return state
}

// isKnown reports that the plan has every write that was acknowledged up to the tolerance before its time.
func (p Plan) isKnown() bool { return p.Cut.Time.Sub(p.state.Until) <= chain.Tolerance }

// endsInSegment reports that the plan's time is before the end of its last segment.
func (p Plan) endsInSegment() bool {
	return p.latest > 0 && !p.Cut.Time.IsZero() && p.Last.At.After(p.Cut.Time)
}

// stop is the cut, with the index at which a replay stops for a time within a segment.
func (p Plan) stop() Cut {
	if p.endsInSegment() {
		p.Cut.Index = p.latest
	}
	return p.Cut
}

// misplaces reports that a segment is dated after the time of a stop, although it ends before that stop.
func (c Cut) misplaces(h chain.Header) bool {
	return !c.Time.IsZero() && h.To.After(c.Time) && (c.Index == 0 || h.Last < c.Index)
}

// Unwatched refuses a time after everything stored, unless the note of the log's end shows that
// nothing was written until then.
func (p Plan) Unwatched(note backup.LogTail) error {
	p.state.Until = clock.Later(p.state.Until, p.Base.At)
	if isOurs := (Line{note.Epoch, note.History()}) == LineOf(p.Base); isOurs && note.QuietAfter <= p.End() {
		p.state.Until = clock.Later(p.state.Until, note.QuietUntil)
	}
	if !p.AfterEnd() || p.isKnown() {
		return nil
	}
	last := Cut{Time: clock.Later(p.state.Until, p.Reaches())}
	return hearsay{fmt.Sprintf("the store ends at revision %d, as of %s, and does not show what was written between then and %s; to restore that state, use --at %s",
		max(p.Base.Revision, p.state.Revision), last, p.Cut, last), ErrNothing}
}

// datedByLog completes a plan for a time just after a snapshot that no log continues. A shipper sees
// an entry a little after its commit. If it saw one that the snapshot holds only at that time or
// later, the snapshot lacks nothing. A segment that cannot be read proves nothing.
func (p Plan) datedByLog(ctx context.Context, log chain.Reader, chains []chain.Chain) Plan {
	if !p.endsBeforeTime() {
		return p
	}
	notBefore := func(h chain.Header) bool { return !h.To.Before(p.Cut.Time) }
	if slices.ContainsFunc(chains, func(c chain.Chain) bool {
		if lineOfChain(c) != LineOf(p.Base) {
			return false
		}
		h, _, err := log.Header(ctx, c.Epoch, c.Number, c.Last())
		if err != nil || h.Last > p.Base.Index {
			h, err = log.Find(ctx, c, notBefore)
		}
		return err == nil && h.Last <= p.Base.Index && notBefore(h) && p.Cut.Time.Sub(h.Sightings().Until(h.Last)) <= chain.Tolerance
	}) {
		p.latest, p.Broken, p.newer = max(p.Base.Index, p.Base.Entries.Last), "", ""
	}
	return p
}

// holdsTime reports that the plan has all that is known to have been committed at its time. Another
// snapshot of its history then adds nothing, even if it began a moment earlier.
func (p Plan) holdsTime() bool {
	return !p.Cut.Time.IsZero() && !p.endsBeforeTime() && p.Damage() == ""
}
