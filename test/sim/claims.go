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
	claiming bool
	fence    plan.Fence // without the veto, which is on the disk
	readAt   time.Duration
	urgent   bool // the next read does not wait for its turn
	asked    bool // the planner wants no claim on this observation and entry
}

// observeClaims points the watch at the epoch that the observation names, and adds what it has read.
func (w *World) observeClaims(m *machine, o *plan.Observation) {
	c := &m.agent.claims
	if v := m.disk.veto; v.Kind != "" && plan.SeesQuorumOf(*o, o.Ledger.Charter.Value().Epoch) {
		m.disk.veto = cluster.ClaimEntry{}
	}
	e, claiming := plan.WatchedEpoch(*o), plan.Claiming(*o)
	if e != c.epoch {
		*c = claimWatch{epoch: e}
	}
	c.urgent = c.urgent || claiming != c.claiming || c.fence.Newest.Unknown()
	c.claiming, c.asked = claiming, false
	o.Fence = m.fence()
}

func (m *machine) fence() plan.Fence {
	f := m.agent.claims.fence
	f.Veto = m.disk.veto
	return f
}

// pollClaims reads the claims when that is due, and then completes a start, vetoes or claims.
func (w *World) pollClaims(m *machine) {
	c, every := &m.agent.claims, plan.ClaimPoll
	if kind := c.fence.Newest.Value().Kind; c.claiming && kind == "" || kind == cluster.ClaimOpen && c.fence.Silence < 2*plan.ClaimSilence {
		every = fastPoll
	}
	if c.epoch == 0 || w.now-c.readAt < every && !c.urgent {
		return
	}
	c.urgent = false
	if !w.storeAnswers(m) {
		c.fence, c.readAt, m.paths.noStore = c.fence.AfterFailure(), w.now, w.now
		return
	}
	newest := w.store.newestClaim(c.epoch)
	w.noteClaim(m, newest)
	w.checkNextEpoch(m)
	switch e := newest.Value(); e.Kind {
	case cluster.ClaimStart:
		if len(w.store.charters) < int(e.Charter.Epoch) && w.createCharter(m, *e.Charter) == nil {
			w.reasons["claims: a reader completes a start"]++
		}
		return
	case cluster.ClaimOpen:
		if v, objects := plan.Veto(m.agent.seen, e, w.readsLinearizably(m)); objects {
			w.postClaim(m, v)
			return
		}
	}
	if c.claiming && !c.asked {
		o := m.agent.seen
		o.Fence = m.fence()
		e, wanted := plan.WantedClaim(o)
		if c.asked = !wanted; wanted {
			w.postClaim(m, e)
		}
	}
}

func (w *World) noteClaim(m *machine, newest cluster.Fact[cluster.ClaimEntry]) {
	c := &m.agent.claims
	c.asked = c.asked && newest.Value().Nonce == c.fence.Newest.Value().Nonce
	c.fence = m.fence().AfterRead(newest, w.now-c.readAt, 0, c.claiming)
	m.disk.veto, c.readAt = c.fence.Veto, w.now
}

// postClaim appends a claim or a veto. After a failure the next poll shows what became of it.
func (w *World) postClaim(m *machine, e cluster.ClaimEntry) {
	e.Nonce, e.At = fmt.Sprintf("c%d", w.serial()), w.clockOf(m)
	switch err := w.storeCall(m, func() error { return w.appendClaim(e) }); {
	case err == nil:
		w.noteClaim(m, cluster.Known(e))
	case errors.Is(err, errStore):
		m.agent.claims.fence, m.paths.noStore = m.agent.claims.fence.AfterFailure(), w.now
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
		if len(w.store.charters) < int(e.Epoch) {
			return errors.New("the charter before it is missing")
		}
		err := w.appendClaim(e)
		if err == nil && len(w.store.charters) == int(e.Epoch) {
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
func (w *World) appendClaim(e cluster.ClaimEntry) error {
	if int(e.Number) != len(w.store.claims[e.Epoch])+1 {
		return errConflict
	}
	w.store.claims[e.Epoch] = append(w.store.claims[e.Epoch], e)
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
