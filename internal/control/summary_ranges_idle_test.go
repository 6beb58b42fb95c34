package control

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
		"the next range has the same revision": {cluster.Range{Epoch: 2, From: later, FirstRevision: 7}, 0},
		"there was a write":                    {cluster.Range{Epoch: 2, From: later, FirstRevision: 8}, 1},
		"its revision is not certain":          {cluster.Range{Epoch: 2, From: later}, 1},
		"it is of another epoch":               {cluster.Range{Epoch: 3, From: later, FirstRevision: 7}, 1},
		"there is only the range before":       {cluster.Range{Epoch: 2, From: began, FirstRevision: 7}, 1},
	} {
		leader := cluster.Report{Keeper: true, Gaps: []cluster.LogGap{{Epoch: 2, From: began, Revision: 7}},
			Restorable: &cluster.Restorable{Ranges: []cluster.Range{row.next}}}
		var s Status
		if s.noteRanges([]cluster.Report{leader}, leader); len(s.Gaps) != row.shown {
			t.Errorf("%s: status shows %v", name, s.Gaps)
		}
	}
}
