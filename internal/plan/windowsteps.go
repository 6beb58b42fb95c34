package plan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// WindowStep is one way in which the window can give up space. It includes the steps before it.
type WindowStep struct {
	// Spacing and Floor are the values for Inventory.
	Spacing time.Duration
	Floor   cluster.Backup
	// Spared is the key of the snapshot up to which a day's limit lets the window go. Thinning leaves it as a place to cut.
	Spared string
	// From and To bound the times that could no longer be restored. Lost is their total, and 0 if the
	// step only thins snapshots. Of is the total that the window holds now.
	From, To time.Time
	Lost, Of time.Duration
	// Bytes and Objects are what it frees. WindowSteps leaves them to the caller, which can search the log.
	Bytes, Objects int64
}

// Apply returns the inventory for which Expire names the step's deletions.
func (s WindowStep) Apply(in Inventory) Inventory {
	in.Spacing, in.Floor = s.Spacing, s.Floor
	in.Starts = append(slices.Clip(in.Starts), s.Spared)
	return in
}

// WindowSteps returns the steps, smallest first. They thin the snapshots, and then cut off the oldest end.
func WindowSteps(in Inventory, policy Retention) (steps []WindowStep) {
	within := inWindow(in, policy.Window)
	before := restorableAfter(within, in.Chains, Expire(in, policy))
	spared := dailyCut(within, before, policy.Window)
	for _, spacing := range spacings[1:] {
		steps = append(steps, WindowStep{Spacing: spacing, Spared: spared})
	}
	thinnest := WindowStep{Spacing: noSpacing, Spared: spared}
	steps = append(steps, thinnest)
	thinned := Expire(thinnest.Apply(in), policy)
	for _, b := range within {
		if !thinned.deletes(b) {
			steps = append(steps, WindowStep{Spacing: noSpacing, Floor: b, Spared: spared})
		}
	}
	for i := range steps {
		steps[i].countLoss(within, before, restorableAfter(within, in.Chains, Expire(steps[i].Apply(in), policy)))
	}
	return steps
}

// dailyCut returns the key of the last snapshot before which at most dailyLimit can be restored.
func dailyCut(within []cluster.Backup, restorable []bool, window time.Duration) (key string) {
	nothing := make([]bool, len(within))
	for i, b := range within {
		var upTo WindowStep
		upTo.countLoss(within, restorable, slices.Concat(nothing[:i], restorable[i:]))
		if upTo.Lost <= dailyLimit(window, upTo.Of) {
			key = b.Key
		}
	}
	return key
}

func (e Expiry) deletes(b cluster.Backup) bool {
	return slices.ContainsFunc(e.Snapshots, func(gone cluster.Backup) bool { return gone.Key == b.Key })
}

// restorableAfter says, for each snapshot, whether the time up to the next one can be restored after an
// expiry. A snapshot without a log stands for that time. within is oldest first.
func restorableAfter(within []cluster.Backup, chains []StoredChain, e Expiry) (restorable []bool) {
	reached := -1 // the chain that a snapshot leads into
	for _, b := range within {
		c, _ := chainAfter(b, chains)
		i := slices.Index(chains, c)
		switch {
		case i < 0:
			restorable = append(restorable, !e.deletes(b))
			continue
		case e.Chains[i].Whole, e.Chains[i].Through > b.Index:
			reached = -1
		case !e.deletes(b):
			reached = i
		}
		restorable = append(restorable, reached == i)
	}
	return restorable
}

func (s *WindowStep) countLoss(within []cluster.Backup, before, after []bool) {
	for i := range len(within) - 1 {
		if !before[i] {
			continue
		}
		length := max(within[i+1].At.Sub(within[i].At), time.Second) // a clock may have gone back
		s.Of += length
		if after[i] {
			continue
		}
		if s.Lost == 0 {
			s.From = within[i].At
		}
		s.To, s.Lost = within[i+1].At, s.Lost+length
	}
}
