package verify

import (
	"math/rand/v2"
	"slices"

	"github.com/quorate/quorate/internal/backup/chain"
)

// What the agent reads of the log after a restore test, at any age.
const (
	// recentSegments are six hours of writes, the default time between two tests.
	recentSegments = 6 * 60 * 60 * 2
	// olderSamples is how many packs or unpacked stretches of stretchLength are read besides.
	olderSamples  = 3
	stretchLength = 1000
)

// sample returns a few random older parts of the log, and then the newest unpacked segments.
func sample(chains []chain.Chain, budget int) []chain.Chain {
	type stretch struct {
		of          int
		first, last uint64
	}
	var older []stretch
	var recent, chosen []chain.Chain
	for i, c := range slices.Backward(chains) {
		next := c.First()
		for _, p := range c.Packs() {
			older, next = append(older, stretch{i, p.First, p.Last}), max(next, p.Last+1)
		}
		end := c.Last() + 1
		if unpacked := c.After(next - 1); budget > 0 && unpacked.Len() > 0 {
			unpacked = unpacked.Newest(budget)
			recent, budget, end = append(recent, unpacked), budget-unpacked.Len(), unpacked.First()
		}
		end = min(end, next+uint64(c.Len())) // a stray object may have any number
		for ; next < end; next += stretchLength {
			older = append(older, stretch{i, next, min(next+stretchLength, end) - 1})
		}
	}
	for _, i := range rand.Perm(len(older))[:min(len(older), olderSamples)] {
		chosen = append(chosen, chains[older[i].of].Between(older[i].first, older[i].last))
	}
	slices.Reverse(recent)
	return append(chosen, recent...)
}
