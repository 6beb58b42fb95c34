package sim

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// fastPoll is how often a node reads the claims while one is new, or it is about to post the first.
const fastPoll = 300 * time.Millisecond

// claimWatch is an agent's memory of the claims on one epoch. It runs beside the main loop, on
// the loop's last observation.
type claimWatch struct {
	epoch    cluster.Epoch
	intent   plan.Intent
	fence    plan.Fence // without the veto, which is on the disk
	readAt   time.Duration
	urgent   bool      // the next read does not wait for its turn
	asked    bool      // the planner wants no claim on this observation and entry
	question *question // nil: no operator is waiting
}

// claimsIn is one agent's view of the claims in one store.
type claimsIn struct {
	*claimWatch
	store *store
	veto  *plan.Fence // what the disk remembers
}

func (w *World) storeClaims(m *machine) claimsIn {
	return claimsIn{&m.agent.claims, w.home(m), &m.disk.veto}
}

func (c claimsIn) facts() plan.Fence {
	f := c.fence
	f.Veto, f.Voids = c.veto.Veto, c.veto.Voids
	return f
}

func (w *World) observeClaims(m *machine, o *plan.Observation) {
	o.Fence = w.storeClaims(m).observe(*o)
}

// observe points the watch at the epoch that the observation names, and returns what it has read.
func (c claimsIn) observe(o plan.Observation) plan.Fence {
	if c.veto.Veto.Kind != "" && plan.SeesQuorumOf(o, o.Ledger.Charter.Value().Epoch) {
		*c.veto = plan.Fence{}
	}
	e, intent := plan.WatchedEpoch(o), plan.IntentOf(o)
	if c.question != nil && c.epoch != e {
		return *c.veto
	}
	if e != c.epoch {
		*c.claimWatch = claimWatch{epoch: e}
	}
	c.urgent = c.urgent || intent != c.intent || c.fence.Newest.Unknown()
	c.intent, c.asked = intent, false
	return c.facts()
}

// pollClaims reads the claims when that is due, and then completes a start, vetoes or claims.
func (w *World) pollClaims(m *machine, c claimsIn) {
	every := plan.ClaimPoll
	if kind := c.fence.Newest.Value().Kind; c.question != nil || c.intent.Claiming && kind == "" || kind == cluster.ClaimOpen && c.fence.Silence < 2*plan.ClaimSilence {
		every = fastPoll
	}
	if c.epoch == 0 || w.now-c.readAt < every && !c.urgent {
		return
	}
	c.urgent = false
	if !w.answers(m, c.store) {
		c.readAt = w.now
		w.claimsFail(m, c)
		return
	}
	newest := c.store.newestClaim(c.epoch)
	w.noteClaim(c, newest)
	w.checkNextEpoch(m, c.store)
	switch e := newest.Value(); e.Kind {
	case cluster.ClaimStart:
		if c.store == w.home(m) && len(c.store.charters) < int(e.Charter.Epoch) && w.createCharter(m, *e.Charter) == nil {
			w.reasons["claims: a reader completes a start"]++
		}
		return
	case cluster.ClaimOpen:
		if v, objects := plan.Veto(m.agent.seen, e, w.readsLinearizably(m)); objects {
			w.postClaim(m, c, v)
			return
		}
	}
	if q := c.question; q != nil {
		if e, wanted := c.fence.Next(q.claim); wanted && !q.vetoed {
			w.postClaim(m, c, e)
		}
	} else if c.intent.Claiming && !c.asked {
		o := m.agent.seen
		o.Fence = c.facts()
		e, wanted := plan.WantedClaim(o)
		if c.asked = !wanted; wanted {
			w.postClaim(m, c, e)
		}
	}
}

func (w *World) claimsFail(m *machine, c claimsIn) {
	c.fence, m.paths.noStore = c.fence.AfterFailure(), w.now
	w.requestFails(m, c.store)
}

func (w *World) noteClaim(c claimsIn, newest cluster.Fact[cluster.ClaimEntry]) {
	same := newest.Value().Nonce == c.fence.Newest.Value().Nonce
	if q := c.question; q != nil && !same && !c.fence.Newest.Unknown() && plan.Binds(newest.Value(), q.claim.Gone) {
		q.vetoed = true
	}
	c.asked = c.asked && same
	c.fence = c.facts().AfterRead(newest, w.now-c.readAt, 0, c.intent)
	*c.veto, c.readAt = c.fence.Remembered(), w.now
}

// postClaim appends a claim or a veto. After a failure the next poll shows what became of it.
func (w *World) postClaim(m *machine, c claimsIn, e cluster.ClaimEntry) {
	e.Nonce, e.At = fmt.Sprintf("c%d", w.serial()), w.clockOf(m)
	switch err := w.call(m, c.store, func() error { return w.appendClaim(c.store, e) }); {
	case err == nil:
		if w.noteClaim(c, cluster.Known(e)); e.Kind == cluster.ClaimVeto && c.store != w.home(m) {
			w.reasons["copy: a veto"]++
		}
	case errors.Is(err, errStore):
		w.claimsFail(m, c)
	}
}

// readsLinearizably reports whether a linearizable read on m's etcd succeeds now.
func (w *World) readsLinearizably(m *machine) bool {
	p := m.etcd
	if p == nil || p.stopped || w.now < p.boots || !p.d.conf.votes(p.id()) {
		return false
	}
	l := w.leaderFor(p)
	return l != nil && w.quorumReached(l)
}

// startEpoch competes with a veto for the entry after the one on which the decision rests. The
// winning start ends the epoch, whoever then writes its bootstrap record.
func (w *World) startEpoch(m *machine, c cluster.Charter) error {
	newest := m.agent.seen.Fence.Newest
	if newest.Unknown() || newest.Value().Kind == cluster.ClaimStart {
		return errors.New("the claims are not read, or the epoch has ended")
	}
	e := cluster.ClaimEntry{Epoch: c.Epoch - 1, Number: newest.Value().Number + 1, Kind: cluster.ClaimStart, By: m.name, Nonce: c.Nonce, Charter: &c}
	err := w.storeCall(m, func() error {
		if len(w.home(m).charters) < int(e.Epoch) {
			return errors.New("the charter before it is missing")
		}
		err := w.appendClaim(w.home(m), e)
		if err == nil && len(w.home(m).charters) == int(e.Epoch) {
			w.onCharter(m, c)
		}
		return err
	})
	if err != nil {
		return err
	}
	return w.createCharter(m, c)
}

// appendClaim is create-if-absent on the entry's number.
func (w *World) appendClaim(s *store, e cluster.ClaimEntry) error {
	if int(e.Number) != len(s.claims[e.Epoch])+1 {
		return errConflict
	}
	s.claims[e.Epoch] = append(s.claims[e.Epoch], e)
	w.logf("%s: %s %d on epoch %d: gone %v, quorum %v", e.By, e.Kind, e.Number, e.Epoch, e.Gone, e.Quorum)
	switch {
	case e.Kind != cluster.ClaimVeto:
		w.reasons["claims: "+string(e.Kind)]++
	case e.Quorum:
		w.reasons["claims: veto by a quorum"]++
	default:
		w.reasons["claims: veto by a member without quorum"]++
	}
	return nil
}

func (s *store) newestClaim(e cluster.Epoch) cluster.Fact[cluster.ClaimEntry] {
	if all := s.claims[e]; len(all) > 0 {
		return cluster.Known(all[len(all)-1])
	}
	return cluster.Absent[cluster.ClaimEntry]()
}

// newestCharter is the last bootstrap record, or the one in a start that nobody has completed.
func (s *store) newestCharter() cluster.Charter {
	n := len(s.charters)
	if e := s.newestClaim(cluster.Epoch(n)).Value(); e.Kind == cluster.ClaimStart {
		return *e.Charter
	}
	if n == 0 {
		return cluster.Charter{}
	}
	return s.charters[n-1]
}
