package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// This file states the rules for two stores from the world's truth. A takeover may use an epoch's
// number again, so they tell epochs apart by their bootstrap records.
//
//  5. Only an operator moves the cluster to the other store. No epoch begins automatically in a store
//     that does not have the role, and no second cluster is bootstrapped.
//  6. A quorum is not superseded without an override if it reaches a store that the claimant reaches.
//     An automatic recovery supersedes no quorum that reaches either store.
//  7. A superseded member acknowledges no write soon after it reaches the store in which the later
//     epoch began, or an agent of that epoch.
//  8. An automatic recovery restores every write of the ending epoch that either store holds.
//  9. An acknowledged write on a surviving disk is in the final cluster, or an operator was told.
//  10. When the faults have ended there is one healthy cluster, and all agents use one store.
//
// Rule 6 cannot hold for a quorum that reaches only a store that the operator's node does not reach.

// overtakeWithin replaces reactWithin if the later epoch's number is not higher. The agent then has
// to start again, and its main loop stops etcd.
const overtakeWithin = 10 * time.Second

// life is one epoch.
type life struct {
	cluster.Charter
	id    cluster.ClusterID
	store *store // in which it began
	began time.Duration
	// overtaken is when it was left behind in the former store; zero: it was not.
	overtaken time.Duration
}

// overtakeLives marks the epochs that the takeover in s knows nothing of.
func (w *World) overtakeLives(s *store) {
	for _, l := range w.regions.lives {
		if l.overtaken == 0 && l.Epoch > s.takeover.Epoch && l.Takeovers < s.takeover.Number {
			l.overtaken = w.now
			w.reasons["epoch: overtaken"]++
		}
	}
}

// supersedes orders epochs by the takeover that they followed, and then by number.
func supersedes(later, earlier cluster.Charter) bool {
	return cmp.Or(cmp.Compare(later.Takeovers, earlier.Takeovers), cmp.Compare(later.Epoch, earlier.Epoch)) > 0
}

func (r *regions) lifeOf(id cluster.ClusterID) *life {
	return r.lives[slices.IndexFunc(r.lives, func(l *life) bool { return l.id == id })]
}

// supersededBy returns the first epoch that has superseded the etcd cluster, or nil. For one that
// is overtaken, that is the takeover itself.
func (w *World) supersededBy(id cluster.ClusterID) *life {
	own := w.regions.lifeOf(id)
	if own.overtaken > 0 {
		return &life{store: w.otherThan(own.store), began: own.overtaken}
	}
	for _, l := range w.regions.lives {
		if l.overtaken == 0 && supersedes(l.Charter, own.Charter) {
			return l
		}
	}
	return nil
}

// ended reports that some later epoch has begun, even if that was overtaken.
func (r *regions) ended(id cluster.ClusterID) bool {
	return slices.ContainsFunc(r.lives, func(l *life) bool { return supersedes(l.Charter, r.lifeOf(id).Charter) })
}

// reach holds the last moments at which a machine lacked something, like paths.
type reach struct {
	noStore  [2]time.Duration // by region
	noQuorum time.Duration
	noNews   time.Duration
	noLoop   time.Duration // its agent's main loop was held up
}

func (w *World) noStore(m *machine, s *store) *time.Duration {
	if s == &w.store {
		return &m.reach.noStore[0]
	}
	return &m.reach.noStore[1]
}

func (w *World) requestFails(m *machine, s *store) { *w.noStore(m, s) = w.now }

func (w *World) trackStores() {
	for _, m := range w.live {
		runs := m.agent != nil && !m.agent.frozen && m.agent.report != nil && (m.etcd == nil || w.guards(m))
		for _, s := range []*store{&w.store, &w.regions.second} {
			if !runs || !w.connects(m, s) {
				w.requestFails(m, s)
			}
		}
		if !w.readsLinearizably(m) {
			m.reach.noQuorum = w.now
		}
		if !runs || !w.reachesSuccessor(m) {
			m.reach.noNews = w.now
		}
		if !runs || m.agent.next > w.now+2*time.Second {
			m.reach.noLoop = w.now
		}
	}
}

func (w *World) reachesSuccessor(m *machine) bool {
	own := m.stamp()
	return own != nil && slices.ContainsFunc(w.live, func(x *machine) bool {
		a := x.agent
		return a != nil && !a.frozen && a.seen.Disk.Stamp != nil && supersedes(a.seen.Disk.Stamp.Charter, own.Charter) &&
			w.linked(layerAgent, m, x) && w.regions.lifeOf(a.seen.Disk.ClusterID).overtaken == 0
	})
}

// onRegionCharter checks rules 5, 6 and 8 when m begins an epoch.
func (w *World) onRegionCharter(m *machine, c cluster.Charter) {
	r, s, id := w.regions, w.home(m), clusterIDOf(c)
	if slices.ContainsFunc(r.lives, func(l *life) bool { return l.id == id }) {
		return // its start has been checked
	}
	v := m.agent.seen.Ledger.Verdict.Value()
	switch {
	case c.Epoch == 1 && len(r.lives) > 0:
		w.fail("rule 5: %s bootstraps a second cluster", m.name)
	case s != w.current() && !v.Stands():
		w.fail("rule 5: %s begins epoch %d by itself in the store %s, which does not have the role", m.name, c.Epoch, w.nameOf(s))
	case s != w.current():
		w.reasons["epoch: an operator's, in the former store"]++
	case v.FromCopy:
		w.reasons["epoch: after a takeover, from a "+string(c.Seed.Kind)]++
	case c.Epoch > 1 && !v.Stands():
		w.reasons["epoch: automatic, with two stores"]++
		w.restoresBothStores(m, c)
	}
	w.sparesQuorums(m, c, v)
	r.lives = append(r.lives, &life{Charter: c, id: id, store: s, began: w.now})
	if s != w.current() {
		w.overtakeLives(w.current())
	}
}

// sparesQuorums is rule 6.
func (w *World) sparesQuorums(m *machine, c cluster.Charter, v cluster.Verdict) {
	for _, x := range w.live {
		if x.etcd == nil || !w.lasted(x.reach.noQuorum) || w.supersededBy(x.etcd.d.cluster) != nil || !supersedes(c, x.stamp().Charter) {
			continue
		}
		asked := func(s *store) bool {
			return w.lasted(*w.noStore(x, s)) && (!v.Stands() || s == w.home(m) || w.now-*w.noStore(m, s) > downAfter+reactWithin)
		}
		switch {
		case v.OverrideVeto:
			w.reasons["a takeover overrides a veto"]++
		case asked(&w.store) || asked(&w.regions.second):
			w.fail("rule 6: %s begins epoch %d while %s has quorum and reaches a store", m.name, c.Epoch, x.name)
		default:
			w.reasons["a quorum is superseded: it shares no store with the claimant"]++
		}
	}
}

// restoresBothStores is rule 8.
func (w *World) restoresBothStores(m *machine, c cluster.Charter) {
	ending, restored := clusterIDOf(m.agent.seen.Ledger.Charter.Value()), w.restoredBy(m, c)
	b, _ := w.copyOf(m).newestBackup(false)
	if i := slices.IndexFunc(b.writes, func(x int) bool { return !slices.Contains(restored, x) }); i >= 0 && b.ClusterID == ending {
		w.fail("rule 8: %s begins epoch %d by itself without write %d, which the copy holds", m.name, c.Epoch, b.writes[i])
	}
}

// onRegionAck is rule 7, when a leader commits a write.
func (w *World) onRegionAck(leader *proc, write int) {
	w.truth.acked[write] = true
	w.truth.acks++
	later := w.supersededBy(leader.d.cluster)
	if later == nil {
		return
	}
	w.reasons["a superseded quorum acknowledges a write, with two stores"]++
	for _, m := range w.live {
		if p := m.etcd; p == nil || p.d.cluster != leader.d.cluster || w.leaderFor(p) != leader {
			continue
		}
		lasted := func(lacked time.Duration) bool {
			if lacked = max(lacked, later.began); later.Epoch <= m.stamp().Epoch {
				return w.now-max(lacked, m.reach.noLoop) > overtakeWithin
			}
			return w.lasted(lacked)
		}
		if lasted(*w.noStore(m, later.store)) && w.remembers(later) {
			w.fail("rule 7: %s acknowledges a write in a superseded epoch, and has long reached the store %s", m.name, w.nameOf(later.store))
		}
		if lasted(max(m.reach.noNews, m.paths.noNews)) {
			w.fail("rule 7: %s acknowledges a write in a superseded epoch, and has long reached an agent of a later one", m.name)
		}
	}
}

// remembers reports that the epoch's store has not been emptied since.
func (w *World) remembers(l *life) bool { return len(l.store.charters) >= max(1, int(l.Epoch)) }

// losesNothingSilently is rule 9, when all is well.
func (w *World) losesNothingSilently(final *data) {
	kept := map[int]bool{}
	for _, x := range final.writes(len(final.log)) {
		kept[x] = true
	}
	var all []*quarantined
	for _, m := range w.live {
		all = append(all, m.disk.aside...)
	}
	for _, m := range w.live {
		for _, q := range m.disk.aside {
			for _, x := range q.writes(len(q.log)) {
				if w.truth.acked[x] && !kept[x] && !slices.ContainsFunc(all, func(q *quarantined) bool { return q.reported && q.holds(x) }) {
					w.fail("rule 9: the quarantined data of %s holds the acknowledged write %d, the cluster lacks it, and no loss is reported", m.name, x)
				}
			}
		}
	}
}
