//go:build integration

package chaos

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// supersede makes the one case that quorate cannot prevent. isolate cuts the other members
// off from the survivor and the store, and an operator wrongly declares them lost.
// It returns when the next epoch serves. The old cluster's writes since isolate may be lost.
func (r *rig) supersede(survivor *machine, isolate func()) {
	r.t.Helper()
	epoch := r.epoch()
	resume := r.load.pause()
	old := r.writeThrough(survivor).cluster // now the survivor has every acknowledged write
	r.excuses.mayLose[old] = r.history.now()
	isolate()
	resume()
	survivor.authorizeRecovery(r.others(survivor))
	r.await("the next epoch", r.inEpoch(epoch+1))
	r.writeThrough(survivor)
	r.superseded = old
}

// fenced checks that the superseded members, which from now on can learn of the next epoch,
// stop within fenceLimit. Then it lets them join that epoch.
func (r *rig) fenced(old []*machine) {
	r.t.Helper()
	since := r.history.now()
	r.excuses.mayServe[r.superseded] = since + fenceLimit
	time.Sleep(2 * fenceLimit)
	for _, o := range r.history.snapshot().acks() {
		if o.cluster == r.superseded && o.end > since+fenceLimit {
			r.t.Fatalf("%s after it could learn of the next epoch, a superseded member acknowledged the %s", o.end-since, o)
		}
	}
	r.heal()
	r.setStore(faultys3.Works, old...)
	r.settle()
}

// awaitShipped waits until the store holds a new write through the machine, and so all earlier ones.
func (r *rig) awaitShipped(m *machine) op {
	r.t.Helper()
	last := r.writeThrough(m)
	r.await("the log to reach the store", func() error {
		s, err := m.status()
		if err == nil && (s.Log == nil || s.Log.Revision < last.revision) {
			err = fmt.Errorf("it ends at %+v, before revision %d", s.Log, last.revision)
		}
		return err
	})
	return last
}
