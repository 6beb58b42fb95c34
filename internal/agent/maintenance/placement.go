package maintenance

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// ObservePlacement returns o.Care with the times that the rules for moving leadership wait for. o must have its probes.
func (mt *Maintenance) ObservePlacement(o plan.Observation) plan.Care {
	mt.Notice("leader-zones", unmatchedZones(o))
	misplaced, outdone := plan.Misplaced(o), plan.Outdone(o)
	mt.mu.Lock()
	defer mt.mu.Unlock()
	mt.care.misplaced = clock.Onset(mt.care.misplaced, misplaced, o.Now)
	mt.care.outdone = mt.care.outdone.after(o.Now, o.Etcd.Value().Term, outdone)
	o.Care.Outdone, o.Care.Relief = mt.care.outdone.since, mt.care.relief
	o.Care.Misplaced, o.Care.Placed = mt.care.misplaced, mt.care.placed
	o.Care.Relief = plan.NextRelief(o)
	mt.care.relief = o.Care.Relief
	return o.Care
}

// unmatchedZones has the leader's agent say that --leader-zones names no place that has a machine.
func unmatchedZones(o plan.Observation) error {
	wanted := o.Settings.LeaderZones
	if len(wanted) == 0 || !o.IsKeeper() || !o.View.Known() {
		return nil
	}
	places := []string{o.Self.Zone}
	for _, p := range o.View.Value().Peers {
		places = append(places, p.Zone, p.Region)
	}
	for _, r := range o.Reports {
		places = append(places, r.Zone)
	}
	if slices.ContainsFunc(wanted, func(z string) bool { return slices.Contains(places, z) }) {
		return nil
	}
	return fmt.Errorf("leader-zones: no machine is in %s, so the leader may be anywhere", strings.Join(wanted, " or "))
}

// NotePlacement notes that this node has just tried to transfer leadership to a better place.
func (mt *Maintenance) NotePlacement() {
	mt.mu.Lock()
	defer mt.mu.Unlock()
	mt.care.placed = plan.NextPlacement(mt.care.placed, time.Now())
}
