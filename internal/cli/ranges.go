package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
)

// printRanges prints what a status says can be restored, and the gaps.
func printRanges(out io.Writer, s control.Status) {
	var ranges []cluster.Range
	if s.Restorable != nil {
		ranges = s.Restorable.Ranges
	}
	for _, line := range archive.Describe(ranges, s.Gaps) {
		fmt.Fprintln(out, line)
	}
}

// printAgentRanges is printRanges for `backup list`, which says what is left out.
func printAgentRanges(ctx context.Context, out io.Writer, t config.Target) {
	s, err := fetch(ctx, t, (*control.Client).Status)
	printRanges(out, s)
	switch {
	case err != nil || s.Restorable == nil:
		fmt.Fprintln(out, "no leader has reported what can be restored; pass --store to find that in the store")
	case s.Restorable.Omitted > 0:
		fmt.Fprintf(out, "pass --store to see %d more restorable snapshots or ranges\n", s.Restorable.Omitted)
	}
}

// printStoredRanges prints every range in a store. A failure is only a warning, because the snapshots are listed.
func printStoredRanges(ctx context.Context, out io.Writer, st *archive.Archive, known []cluster.Backup) {
	r, err := st.Ranges(ctx, archive.RangeOptions{Known: known})
	if err != nil {
		fmt.Fprintln(out, "warning: could not find what can be restored:", err)
		return
	}
	for _, line := range archive.Describe(r.All(), r.Gaps) {
		fmt.Fprintln(out, line)
	}
	if r.Unread != nil {
		fmt.Fprintln(out, "warning: more may be restorable:", r.Unread)
	}
}
