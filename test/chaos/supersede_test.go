//go:build integration

package chaos

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// split is a cluster that was superseded while it had quorum.
type split struct {
	*rig
	survivor *machine   // serves the next epoch
	old      []*machine // the superseded quorum
	cluster  uint64     // its cluster ID
}

// supersede makes the one case that quorate cannot prevent. isolate cuts the other members
// off from the survivor and the store, and an operator wrongly declares them lost.
// It returns when the next epoch serves. The old cluster's writes since isolate may be lost.
func (r *rig) supersede(survivor *machine, isolate func()) split {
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
	for _, o := range r.history.snapshot().ops {
		if o.write && !o.acknowledged() && o.node == survivor.name && o.call >= r.excuses.mayLose[old] {
			r.excuses.forked[o.value] = true
		}
	}
	return split{r, survivor, r.others(survivor), old}
}

// fenced checks that the superseded members, which from now on can learn of the next epoch,
// stop within fenceLimit. Then it lets them join that epoch.
func (r split) fenced() {
	r.t.Helper()
	since := r.history.now()
	r.excuses.mayServe[r.cluster] = since + fenceLimit
	time.Sleep(2 * fenceLimit)
	for _, o := range r.history.snapshot().acks() {
		if o.cluster == r.cluster && o.end > since+fenceLimit {
			r.t.Fatalf("%s after it could learn of the next epoch, a superseded member acknowledged the %s", o.end-since, o)
		}
	}
	r.heal()
	r.setStore(faultys3.Works, r.old...)
	r.acknowledgeLoss()
}

// acknowledgeLoss checks that the status reports the superseded cluster's lost writes.
// Then it acknowledges each report until the cluster is healthy.
func (r split) acknowledgeLoss() {
	r.t.Helper()
	const writesLost = "writes_lost"
	m := r.survivor
	held := r.contents(m)
	lost := slices.DeleteFunc(r.history.snapshot().acks(), func(o op) bool { return o.cluster != r.cluster || held[o.value] != 0 })
	if len(lost) > 0 {
		r.await("the status to report the loss", func() error {
			s, err := m.status()
			if err != nil {
				return err
			}
			for _, o := range lost {
				covers := func(l cluster.Loss) bool { return l.FirstRevision <= o.revision && o.revision <= l.LastRevision }
				if s.Code != writesLost || !slices.ContainsFunc(s.Losses, covers) {
					return fmt.Errorf("the %s is lost, and the status is %s [%s] with the losses %+v", o, s.State, s.Code, s.Losses)
				}
			}
			return nil
		})
	}
	r.await("a healthy cluster", func() (all error) {
		if s, _ := m.status(); s.Code == writesLost {
			_, all = m.command("acknowledge")()
		}
		for _, m := range r.members {
			all = errors.Join(all, m.healthy())
		}
		return all
	})
}

// awaitShipped waits until the store holds a new write through the machine, and so all earlier ones.
func (r *rig) awaitShipped(m *machine) op {
	r.t.Helper()
	last := r.writeThrough(m)
	r.await("the log to reach the store", func() error {
		s, err := m.status()
		if err == nil && (s.Log == nil || s.Log.Revision < last.revision) {
			err = fmt.Errorf("it ends at %+v, before revision %d", s.Log, last.revision)
			_, _ = m.client.write() // the stored revision is a lower bound, and only a write raises it
		}
		return err
	})
	return last
}
