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

const (
	// stopGrace is how long a superseded etcd gets to exit. It would otherwise go on acknowledging
	// writes for up to 7 s while it drains its clients. Its WAL is durable either way.
	stopGrace = 200 * time.Millisecond
	// refuteWithin is how long the store gets to contradict an agent that reports a later epoch.
	// That agent may run on a copy of the store, as in a recovery drill.
	refuteWithin = 700 * time.Millisecond
)

// running is the local etcd and the epoch of its data, from one round.
type running struct {
	proc     Etcd // nil: none that this agent may stop
	epoch    cluster.Epoch
	stopping bool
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
func (f *Fence) Hear(r cluster.Report) {
	later, found := plan.LaterEpoch(f.Latest().Observation.Disk.Stamp, r)
	f.mu.Lock()
	defer f.mu.Unlock()
	if !found || !f.judges(later) || later.Nonce == f.told.refuted || later.Epoch <= f.told.successor.Epoch {
		return
	}
	f.told = told{successor: later, at: time.Now(), believed: f.Store == nil || f.told.believedSuccessor().Epoch > 0, refuted: f.told.refuted}
	f.stopIfSuperseded()
	node.Signal(f.kick)
	time.AfterFunc(refuteWithin, func() { f.settle(func(t *told) { t.believed = t.believed || t.successor == later }) })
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
			if t.successor.Epoch > own && f.judges(t.successor) && !began.Before(t.at) && f.claims.facts.Newest.Value().Kind != cluster.ClaimStart {
				f.Log.Warn("another agent reports an epoch that this node's store does not have; ignoring it", "agent", t.successor.By, "epoch", t.successor.Epoch)
				*t = told{refuted: t.successor.Nonce}
			}
		})
		return nil
	default:
		f.settle(func(t *told) { t.believed = true })
	}
	return err
}

// believe takes note of a bootstrap record from the store.
func (f *Fence) believe(next cluster.Charter) {
	f.settle(func(t *told) {
		if f.trusts(next) && next.Epoch > f.running.epoch && f.running.epoch > 0 && next.Epoch > t.believedSuccessor().Epoch {
			*t = told{successor: plan.SuccessorIn(next, next.By), at: time.Now(), believed: true}
		}
	})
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
	if d.State == cluster.DiskEmpty || d.Epoch() >= t.successor.Epoch {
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
	current := f.told.believedSuccessor().Epoch
	if !f.isCopy {
		current = max(current, f.Book.Facts().Charter.Value().Epoch)
	}
	if f.ReadOnly || r.proc == nil || r.stopping || r.epoch == 0 || r.epoch >= current {
		return
	}
	r.stopping = true
	go func(r running) {
		f.Log.Warn("a newer epoch has begun; stopping etcd", "local_epoch", r.epoch, "epoch", current)
		ctx, cancel := context.WithTimeout(context.Background(), stopGrace)
		defer cancel()
		f.WarnOnce("could not stop the etcd of an earlier epoch", r.proc.Stop(ctx))
	}(*r)
}
