//go:build integration && long

package e2e

import "testing"

// TestEachOfThreeRegionsLost: 2+2+1 needs no operator, whichever region is lost.
func TestEachOfThreeRegionsLost(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	w := newWAN(t, 2, 2, 1)
	w.forms()
	for region := 1; region <= 3; region++ {
		w.losesRegion(region)
	}
}

// TestSmallerRegionLost: 3+2 needs no operator for its second region. TestTakeover loses the first.
func TestSmallerRegionLost(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	w := newWAN(t, 3, 2)
	w.forms()
	w.losesRegion(2)
}
