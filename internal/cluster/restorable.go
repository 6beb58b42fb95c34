package cluster

import (
	"crypto/sha256"
	"fmt"
	"time"
)

// Restorable is what the leader's agent knows can be restored. It is not changed once it is reported.
type Restorable struct {
	// Ranges are the newest few, oldest first. Omitted counts the others, and snapshots that stand alone.
	Ranges  []Range `json:"ranges"`
	Omitted int     `json:"omitted,omitempty"`
	// CheckedAt is when the store was listed. The newest range has since grown with the shipped log.
	CheckedAt time.Time `json:"checked_at"`
}

// Range is a part of one history in which every time and every revision can be restored. Its bounds are included.
type Range struct {
	Epoch   Epoch     `json:"epoch"`
	History History   `json:"history,omitempty"`
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	// The revisions are 0 if none is certain, as for a snapshot that was taken under load and has no log.
	FirstRevision int64 `json:"first_revision,omitempty"`
	LastRevision  int64 `json:"last_revision,omitempty"`
	// NeedsHistory says that a later history has some of the same times or revisions, so --at must name this one.
	NeedsHistory bool `json:"needs_history,omitempty"`
}

// IsPoint reports that the range holds one state only.
func (r Range) IsPoint() bool { return r.From.Equal(r.To) && r.FirstRevision == r.LastRevision }

// Rounded narrows the range to whole seconds, if it includes one.
func (r Range) Rounded() Range {
	if from, to := r.From.Add(time.Second-1).Truncate(time.Second), r.To.Truncate(time.Second); !to.Before(from) {
		r.From, r.To = from, to
	}
	return r
}

// AtPrefix is what --at needs before a time or a revision of the range.
func (r Range) AtPrefix() string {
	if !r.NeedsHistory {
		return ""
	}
	return fmt.Sprintf("history=%d/%d@", r.Epoch, r.History)
}

// String prints bounds that --at accepts.
func (r Range) String() string {
	r = r.Rounded()
	text := r.From.UTC().Format(time.RFC3339Nano)
	if r.To.After(r.From) {
		text += " to " + r.To.UTC().Format(time.RFC3339Nano)
	}
	text += fmt.Sprintf(" (epoch %d", r.Epoch)
	switch {
	case r.LastRevision > r.FirstRevision:
		text += fmt.Sprintf(", revisions %d to %d", r.FirstRevision, r.LastRevision)
	case r.LastRevision > 0:
		text += fmt.Sprintf(", revision %d", r.LastRevision)
	}
	if r.NeedsHistory {
		text += "; write " + r.AtPrefix() + " before the time or revision"
	}
	return text + ")"
}

// LogGap is a part of a history's log that was lost or never stored. Log that retention has deleted is no gap.
type LogGap struct {
	// Epoch, Chain and Segment name the last segment before the gap, which ends at From and Revision.
	Epoch    Epoch     `json:"epoch"`
	Chain    int       `json:"chain"`
	Segment  uint64    `json:"segment"`
	From     time.Time `json:"from"`
	Revision int64     `json:"revision"`
	// To is where the next range begins. It is zero if that is not known.
	To     time.Time `json:"to,omitzero"`
	Reason string    `json:"reason"`
	// Detail is the gap as a sentence. Status has it, and reports do not.
	Detail string `json:"detail,omitempty"`
}

// ID is the same on every node that finds the gap.
func (g LogGap) ID() string {
	sum := sha256.Sum256(fmt.Append(nil, g.Epoch, g.Chain, g.Segment))
	return fmt.Sprintf("%x", sum[:8])
}

// String rounds the times outwards, towards the ranges on both sides.
func (g LogGap) String() string {
	to := "the next snapshot"
	if !g.To.IsZero() {
		to = g.To.UTC().Add(time.Second - 1).Format(time.RFC3339)
	}
	return fmt.Sprintf("the stored log has a gap from %s (revision %d) to %s, because %s; moments in it cannot be restored",
		g.From.UTC().Format(time.RFC3339), g.Revision, to, g.Reason)
}
