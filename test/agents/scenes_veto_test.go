package agents

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// TestVetoIsRetried: the quorum reads a claim at once, but can write its veto only later in the window.
// The cluster is idle, so that no stored log shows that it lives.
func TestVetoIsRetried(t *testing.T) {
	scene{setup: setup{idle: true}, epochs: 1, play: func(w *world, ms []*machine) {
		w.pass(5 * time.Second) // the stored log stops growing
		w.cutStores(readOnly, ms[:2]...)
		w.strand(ms[2], terminated)
		w.await(patience, "a claim", func() bool {
			return locked(w, func() bool {
				return slices.ContainsFunc(w.store.keys(""), func(key string) bool { return strings.Contains(key, "/claims/") })
			})
		})
		w.pass(4 * time.Second)
		w.cutStores(works, ms[:2]...)
		w.holdsBack(2*w.production.foundingWait, "recovery_vetoed", ms[2])
		w.writeThrough(ms[0])
	}}.run(t)
}
