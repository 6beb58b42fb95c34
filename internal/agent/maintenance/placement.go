package maintenance

import (
	"time"

	"github.com/quorate/quorate/internal/plan"
)

// ObservePlacement returns o.Care with the times that leader placement waits for. o must have its probes.
func (mt *Maintenance) ObservePlacement(o plan.Observation) plan.Care {
	misplaced := plan.Misplaced(o)
	mt.mu.Lock()
	defer mt.mu.Unlock()
	switch {
	case !misplaced:
		mt.care.misplaced = time.Time{}
	case mt.care.misplaced.IsZero():
		mt.care.misplaced = o.Now
	}
	c := o.Care
	c.Misplaced, c.Placed = mt.care.misplaced, mt.care.placed
	return c
}

// NotePlacement notes that this node has just tried to transfer leadership to a better place.
func (mt *Maintenance) NotePlacement() {
	mt.mu.Lock()
	defer mt.mu.Unlock()
	mt.care.placed = plan.NextPlacement(mt.care.placed, time.Now())
}
