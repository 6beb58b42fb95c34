package maintenance

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// A new leader continues the back-off of earlier ones, and ignores a clock that is far ahead.
func TestPlacementAcrossLeaders(t *testing.T) {
	now, mt := time.Now(), &Maintenance{Node: node.New(node.Config{})}
	told := func(ago time.Duration, inARow int) cluster.Report {
		return cluster.Report{Care: cluster.Care{Placed: cluster.Placement{At: now.Add(-ago), InARow: inARow}}}
	}
	mt.hearCare(now, []cluster.Report{told(time.Minute, 2), told(2*time.Minute, 1), told(-time.Hour, 9)})
	mt.NotePlacement()
	if got := mt.ObservePlacement(plan.Observation{Now: now}); got.Placed.InARow != 3 || !got.Misplaced.IsZero() {
		t.Errorf("placed %+v, misplaced since %v", got.Placed, got.Misplaced)
	}
}
