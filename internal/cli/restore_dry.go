package cli

import (
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/restore"
)

// describeRead says what is known to be whole, and what only a restore would find.
func describeRead(r restore.BytesRead, p replay.Plan) string {
	log, snapshot := "", "the snapshot's existence and size; --verify reads its contents"
	switch {
	case r.Log && p.Segments > 0:
		log = "every byte of the log; "
	case p.Segments > 0:
		log = fmt.Sprintf("a few segments of the log (%s); ", size(p.Bytes))
	}
	if r.Snapshot {
		snapshot = "every byte of the snapshot"
	}
	return log + snapshot
}

// restorePlan is what --dry-run says.
type restorePlan struct {
	replay.Plan
	Entries  uint64            `json:"entries"`  // of the log, at most
	Expected time.Duration     `json:"expected"` // to take
	Until    time.Time         `json:"until"`    // everything committed by then is in it
	Loss     time.Duration     `json:"loss"`     // what was written in that time is lost, if the cluster wrote until now
	Read     restore.BytesRead `json:"read"`
}

func planOf(dry restore.Rehearsal, now time.Time) restorePlan {
	p := dry.Plan
	r := restorePlan{Plan: p, Expected: dry.Takes, Until: p.Reaches(), Loss: now.Sub(p.Reaches()), Read: dry.Read}
	if r.Broken = p.Damage(); p.Segments > 0 {
		r.Entries = p.Last.Index - min(p.Base.Index, p.Last.Index)
	}
	return r
}

func printRestorePlan(out io.Writer, format string, dry restore.Rehearsal, now time.Time) error {
	r, p := planOf(dry, now), dry.Plan
	if format == "json" {
		return writeJSON(out, r)
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "to\t%s\nas of\t%s\n", p.Cut, r.Until.UTC().Format(time.RFC3339Nano))
	fmt.Fprintf(w, "snapshot\t%s\n\tepoch %d, revision %d, index %d, %s stored as %s\n", p.Base.Key, p.Base.Epoch, p.Base.Revision, p.Base.Index, size(p.Base.Size), size(p.Base.StoredSize))
	if p.Segments == 0 {
		fmt.Fprintln(w, "log\tnothing after the snapshot")
	} else {
		fmt.Fprintf(w, "log\tchain %d, segments %d to %d, %s stored\n\tup to index %d: %s, revision %d or more\n",
			p.Last.Chain, p.From.Number+1, p.Last.Number, size(p.Bytes), p.Last.Index, entries(uint64(r.Entries)), p.Last.Revision)
	}
	fmt.Fprintf(w, "takes\tabout %s\n", r.Expected.Round(100*time.Millisecond)+100*time.Millisecond)
	fmt.Fprintf(w, "loses\twhat was written after %s (%s ago)\n", r.Until.UTC().Format(time.RFC3339Nano), r.Loss.Round(100*time.Millisecond))
	fmt.Fprintf(w, "checked\t%s\n", describeRead(dry.Read, p))
	if p.Abandoned {
		fmt.Fprintf(w, "ABANDONED\t%s\n", restore.AbandonedNote(p.Base))
	}
	if p.Quiet > 0 {
		fmt.Fprintf(w, "UNCERTAIN\tthe restore refuses this time unless the log reaches revision %d, that of the next snapshot\n", p.Quiet)
	}
	if why := p.Damage(); why != "" {
		fmt.Fprintf(w, "BROKEN\t%s\n", why)
	}
	for _, b := range p.Passed {
		fmt.Fprintf(w, "SKIPPED\t%s: %s\n", b.Key, b.Why)
		if b.Wants > 0 {
			fmt.Fprintf(w, "\tthe restore fails if the log does not reach this backup's revision %d; a dry run cannot tell\n", b.Wants)
		}
	}
	return w.Flush()
}
