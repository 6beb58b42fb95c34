package sim

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// claimingPoll is how often a node reads the claims while it intends to end the epoch.
const claimingPoll = 300 * time.Millisecond

// claimWatch is an agent's memory of the claims on one epoch. It runs beside the main loop, on
// the loop's last observation.
type claimWatch struct {
	epoch    cluster.Epoch
	claiming bool
	fence    plan.Fence // without the veto, which is on the disk
	readAt   time.Duration
}

// observeClaims points the watch at the epoch that the observation names, and adds what it has read.
func (w *World) observeClaims(m *machine, o *plan.Observation) {
	c := &m.agent.claims
	if v := m.disk.veto; v.Kind != "" && plan.SeesQuorumOf(*o, v.Epoch) {
		m.disk.veto = cluster.ClaimEntry{}
	}
	if e := plan.WatchedEpoch(*o); e != c.epoch {
		*c = claimWatch{epoch: e, readAt: -time.Hour}
	}
	c.claiming = plan.Claiming(*o)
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
	if c.claiming {
		every = claimingPoll
	}
	if c.epoch == 0 || w.now-c.readAt < every {
		return
	}
	if !w.storeAnswers(m) {
		c.fence, c.readAt = c.fence.AfterFailure(), w.now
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
	if c.claiming {
		o := m.agent.seen
		o.Fence = m.fence()
		if e, wanted := plan.WantedClaim(o); wanted {
			w.postClaim(m, e)
		}
	}
}

func (w *World) noteClaim(m *machine, newest cluster.Fact[cluster.ClaimEntry]) {
	c := &m.agent.claims
	c.fence = m.fence().AfterRead(newest, w.now-c.readAt, 0, c.claiming)
	m.disk.veto, c.readAt = c.fence.Veto, w.now
}

// postClaim appends a claim or a veto. After a failure the next poll shows what became of it.
func (w *World) postClaim(m *machine, e cluster.ClaimEntry) {
	e.Nonce, e.At = fmt.Sprintf("c%d", w.serial()), w.clockOf(m)
	if w.storeCall(m, func() error { return w.appendClaim(e) }) == nil {
		w.noteClaim(m, cluster.Known(e))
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
