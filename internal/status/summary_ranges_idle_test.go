package status

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestGapWithoutAWriteIsNotShown(t *testing.T) {
	began := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	later := began.Add(time.Minute)
	for name, row := range map[string]struct {
		next  cluster.Range
		shown int
	}{
		"the next range has the same revision": {cluster.Range{Epoch: 2, From: later, To: later, FirstRevision: 7}, 0},
		"one range spans it":                   {cluster.Range{Epoch: 2, From: began, To: later, FirstRevision: 5}, 0},
		"there was a write":                    {cluster.Range{Epoch: 2, From: later, To: later, FirstRevision: 8}, 1},
		"its revision is not certain":          {cluster.Range{Epoch: 2, From: later, To: later}, 1},
		"it is of another epoch":               {cluster.Range{Epoch: 3, From: later, To: later, FirstRevision: 7}, 1},
		"it is of another history":             {cluster.Range{Epoch: 2, History: 1, From: later, To: later, FirstRevision: 5}, 1},
		"it ends where the gap begins":         {cluster.Range{Epoch: 2, From: began, To: began, FirstRevision: 7}, 1},
	} {
		// A snapshot of the idle cluster has made the range before the gap reach into it.
		before := cluster.Range{Epoch: row.next.Epoch, History: row.next.History, From: began.Add(-time.Hour), To: began.Add(time.Second), FirstRevision: 1}
		leader := cluster.Report{Keeper: true, Gaps: []cluster.LogGap{{Epoch: 2, From: began, Revision: 7}},
			Restorable: &cluster.Restorable{Ranges: []cluster.Range{before, row.next}}}
		var s Status
		if s.noteRanges([]cluster.Report{leader}, leader); len(s.Gaps) != row.shown {
			t.Errorf("%s: status shows %v", name, s.Gaps)
		}
	}
}
