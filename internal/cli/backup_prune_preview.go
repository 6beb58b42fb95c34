package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/cluster"
)

// restorable is what can be restored before and after a deletion, oldest first.
type restorable struct {
	Before []cluster.Range `json:"before"`
	After  []cluster.Range `json:"after"`
}

func findRestorable(ctx context.Context, st *archive.Archive, known []cluster.Backup, d retention.Deletion) (*restorable, error) {
	before, err := st.Ranges(ctx, archive.RangeOptions{Known: known})
	if err != nil {
		return nil, err
	}
	if d.IsEmpty() {
		return &restorable{list(before.All()), list(before.All())}, nil
	}
	after, err := st.Ranges(ctx, archive.RangeOptions{
		Known: known,
		Skip: func(b cluster.Backup) bool {
			return slices.ContainsFunc(d.Snapshots, func(gone cluster.Backup) bool { return gone.Key == b.Key })
		},
		SkipLog: func(c chain.Chain) (through uint64) {
			gone, _ := cluster.First(d.Log, func(l retention.LogPart) bool { return l.Epoch == c.Epoch && l.Number == c.Number })
			return gone.Last()
		},
	})
	return &restorable{list(before.All()), list(after.All())}, err
}

func printPruning(out io.Writer, d retention.Deletion, r *restorable) {
	if d.IsEmpty() {
		printRestorable(out, "restorable:", r.Before)
		fmt.Fprintln(out, "nothing to delete")
		return
	}
	fmt.Fprintln(out, "to delete:")
	for _, b := range d.Snapshots {
		fmt.Fprintf(out, "  %s  epoch %d, revision %d, of %s\n", b.Key, b.Epoch, b.Revision, b.At.UTC().Format(time.RFC3339))
	}
	log := map[cluster.Epoch]int64{}
	for _, l := range d.Log {
		log[l.Epoch] += l.Size()
	}
	for _, epoch := range slices.Sorted(maps.Keys(log)) {
		fmt.Fprintf(out, "  %s of the log of epoch %d\n", size(log[epoch]), epoch)
	}
	printRestorable(out, "restorable before:", r.Before)
	printRestorable(out, "restorable after:", r.After)
}

// printRestorable has a line for each range with a log, and one for all the snapshots without.
func printRestorable(out io.Writer, title string, all []cluster.Range) {
	fmt.Fprintln(out, title)
	var points []time.Time
	for _, r := range slices.Backward(all) {
		if r.IsPoint() {
			points = append(points, r.From)
			continue
		}
		fmt.Fprintln(out, "  every second from", r)
	}
	slices.SortFunc(points, time.Time.Compare)
	switch n := len(points); {
	case n == 1:
		fmt.Fprintln(out, "  the snapshot of", points[0].Format(time.RFC3339))
	case n > 1:
		fmt.Fprintf(out, "  %d single snapshots, from %s to %s\n", n, points[0].Format(time.RFC3339), points[n-1].Format(time.RFC3339))
	case len(all) == 0:
		fmt.Fprintln(out, "  nothing")
	}
}
