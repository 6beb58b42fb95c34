package fence

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
)

// running is the local etcd and the epoch of its data, from one round.
type running struct {
	proc       Etcd // nil: none that this agent may stop
	stamp      *cluster.Stamp
	superseded bool // by plan.Superseded
	stopping   bool
}

// told is a later epoch that this node has heard of.
type told struct {
	successor cluster.Successor // zero: none
	at        time.Time
	believed  bool   // the store has confirmed it, or has not refuted it in time
	refuted   string // the nonce of a bootstrap record that the store does not have
}

func (t told) believedSuccessor() cluster.Successor {
	if !t.believed {
		return cluster.Successor{}
	}
	return t.successor
}

// Hear takes note of a later epoch in a report, however old the report is. It does not block.
func (f *Fence) Hear(r cluster.Report, calledAt string) {
	o := f.Latest().Observation
	if later, found := plan.LaterEpoch(o.Disk.Stamp, r); found {
		later.ByVoter = plan.VoterServesSuccessor(o, r, calledAt)
		f.hear(later)
	}
}

// hear believes in a later epoch, unless this store refutes it in time. It cannot refute one that a
// voter of the local epoch serves: that voter has recovered with another store.
func (f *Fence) hear(later cluster.Successor) {
	f.mu.Lock()
	defer f.mu.Unlock()
	isNews := later.Nonce != f.told.refuted && later.Epoch > f.told.successor.Epoch
	if !f.judges(later) || f.told.successor.ByVoter || !isNews && !later.ByVoter {
		return
	}
	f.told = told{successor: later, at: time.Now(), believed: later.ByVoter || f.Store == nil || f.told.believedSuccessor().Epoch > 0, refuted: f.told.refuted}
	f.stopIfSuperseded()
	node.Signal(f.kick)
	time.AfterFunc(plan.RefuteWithin, func() { f.settle(func(t *told) { t.believed = t.believed || t.successor == later }) })
}

func (f *Fence) isTold() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.told.successor.Epoch > 0
}

// readSuccessor looks for the bootstrap record after the local data's.
func (f *Fence) readSuccessor(ctx context.Context, own cluster.Epoch) error {
	began := time.Now()
	next, err := f.Store.CharterOf(ctx, own+1)
	switch {
	case err == nil:
		f.believe(next)
		if f.Book.Facts().Charter.Value().Epoch < next.Epoch {
			f.Reader.ReadSoon()
		}
	case errors.Is(err, ledger.ErrNone):
		f.settle(func(t *told) {
			if t.successor.ByVoter && !f.Latest().Observation.Copy.Overtakes(t.successor.Place()) {
				return
			}
			if t.successor.Epoch > own && f.judges(t.successor) && !began.Before(t.at) && f.claims.facts.Newest.Value().Kind != cluster.ClaimStart {
				f.Log.Warn("another agent or the second store reports an epoch that this node's store does not have; ignoring it", "agent", t.successor.By, "epoch", t.successor.Epoch)
				*t = told{refuted: t.successor.Nonce}
			}
		})
		return nil
	default:
		f.settle(func(t *told) { t.believed = true })
	}
	return err
}

// believe takes note of a bootstrap record in this store. One in the copy is only hearsay, unless
// it follows a takeover: a drill may have written it there.
func (f *Fence) believe(next cluster.Charter) {
	o, later := f.Latest().Observation, plan.SuccessorIn(next, next.By)
	s := o.Disk.Stamp
	switch {
	case s == nil, s.Place().Compare(next.Place()) != cluster.Earlier:
	case f.isCopy && (!plan.Succeeds(later, s) || o.Copy.Overtakes(next.Place())):
	case f.isCopy && !f.judges(later):
		f.first.hear(later)
	default:
		f.settle(func(t *told) {
			if next.Epoch > t.believedSuccessor().Epoch {
				*t = told{successor: later, at: time.Now(), believed: true}
			}
		})
	}
}

// settle changes what this node was told, and acts on the result.
func (f *Fence) settle(change func(*told)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	before := f.told.believedSuccessor()
	change(&f.told)
	if f.stopIfSuperseded(); f.told.believedSuccessor() != before {
		f.Wake()
		f.Spread()
	}
}

// observeTold returns what this node was told. A stopped etcd stays stopped while the store is being
// asked. Called with mu held.
func (f *Fence) observeTold(d cluster.Disk, running bool) (later cluster.Successor, by string) {
	t := &f.told
	if d.State == cluster.DiskEmpty || d.Stamp != nil && d.Stamp.Place().Compare(t.successor.Place()) != cluster.Earlier {
		t.successor = cluster.Successor{}
	}
	if t.believed || !running {
		by = t.successor.By
	}
	return t.believedSuccessor(), by
}

// stopIfSuperseded stops an etcd of an earlier epoch in the background. Called with mu held.
func (f *Fence) stopIfSuperseded() {
	r := &f.running
	if f.ReadOnly || r.proc == nil || r.stopping || r.stamp == nil {
		return
	}
	current := f.told.believedSuccessor().Place()
	if l := f.Book.Facts().Charter.Value(); !f.isCopy && l.Epoch > current.Epoch {
		current = l.Place()
	}
	if !r.superseded && r.stamp.Place().Compare(current) != cluster.Earlier {
		return
	}
	r.stopping = true
	go func(r running) {
		f.Log.Warn("a newer epoch has begun; stopping etcd", "local_epoch", r.stamp.Epoch, "epoch", current.Epoch)
		ctx, cancel := context.WithTimeout(context.Background(), plan.StopGrace)
		defer cancel()
		f.WarnOnce("could not stop the etcd of an earlier epoch", r.proc.Stop(ctx))
	}(*r)
}
