package sim

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// This file states the four rules against two clusters from the world's truth:
//
//  1. A quorum that can reach the store is never superseded, unless an operator overrides its veto.
//  2. A superseded member acknowledges no write later than 3 s after it can reach the store or an
//     agent of the later epoch.
//  3. No timeout lets a disk that is known to lack acknowledged writes elect a leader while a disk
//     that holds them is listed.
//  4. Quarantined data with writes that the current epoch lacks is reported, and its node starts no
//     epoch by itself until an operator acknowledges the loss.
//
// Rules 1 and 2 cannot hold for a quorum whose agents are all down, or reach neither the store nor
// a newer agent. Rule 4 holds for it all the same.

// reactWithin is how long a path must have been open before a rule counts on it.
const reactWithin = 3 * time.Second

// paths holds the last moments at which a machine lacked something. A single failed request counts.
type paths struct {
	noQuorum time.Duration // its etcd could not do a linearizable read
	noStore  time.Duration // its agent was not running, or did not reach the store
	noNews   time.Duration // its agent was not running, or reached no agent of a later epoch
}

func (w *World) lasted(lacked time.Duration) bool { return w.now-lacked > reactWithin }

// trackPaths updates every machine's paths.
func (w *World) trackPaths() {
	for _, m := range w.live {
		runs := w.guards(m)
		if !runs || !w.reachesStore(m) {
			m.paths.noStore = w.now
		}
		if m.paused || !w.readsLinearizably(m) {
			m.paths.noQuorum = w.now
		}
		if !runs || !w.reachesLaterEpoch(m) {
			m.paths.noNews = w.now
		}
	}
}

// guards reports that m's agent runs and has seen the data that is on its disk now.
func (w *World) guards(m *machine) bool {
	a, d := m.agent, m.disk.data
	return a != nil && !a.frozen && !m.paused && d != nil && a.seen.Disk.MemberID == d.member && a.seen.Disk.Index > 0
}

func (w *World) reachesLaterEpoch(m *machine) bool {
	own := m.stamp()
	return own != nil && own.Epoch < w.truth.epoch && slices.ContainsFunc(w.live, func(x *machine) bool {
		a := x.agent
		return a != nil && !a.frozen && w.judged(x, 2) && a.seen.Disk.Epoch() > own.Epoch && a.seen.Ledger.Charter.Known() && w.linked(layerAgent, m, x)
	})
}

// judged reports that the rule applies to m's agent. An earlier release is held to one only to show
// that it breaks it.
func (w *World) judged(m *machine, rule int) bool { return !m.legacy || w.profile.legacyRule == rule }

// keepsQuorum is rule 1, when m ends the epoch of cluster was.
func (w *World) keepsQuorum(m *machine, was cluster.ClusterID, next cluster.Epoch) {
	v, excuse := m.agent.seen.Ledger.Verdict.Value(), ""
	for _, x := range w.live {
		switch {
		case x.etcd == nil || x.etcd.d.cluster != was || !w.lasted(x.paths.noQuorum):
		case v.OverrideVeto:
			excuse = "an operator overrides its veto"
		case !w.judged(m, 1):
			excuse = "an earlier release starts the epoch"
		case !w.lasted(x.paths.noStore):
			excuse = "none of its agents reaches the store"
		case !w.judged(x, 1) && v.Stands():
			excuse = "an operator gives up members that cannot veto"
		default:
			w.fail("rule 1: %s starts epoch %d while %s has quorum and reaches the store", m.name, next, x.name)
		}
	}
	if excuse != "" {
		w.reasons["a quorum is superseded: "+excuse]++
	}
}

// writeOff marks the data that m could not know to exist when it ended the epoch of cluster was.
// The other invariants then treat that data as lost. Its agent is not heard, and either an
// operator has given it up, or discovery has and it could not object through the store.
func (w *World) writeOff(m *machine, was cluster.ClusterID) {
	o := m.agent.seen
	v := o.Ledger.Verdict.Value()
	for _, x := range w.live {
		d := x.disk.data
		heard := x == m || slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return r.PeerURL == x.peerURL() && x.second == m.second })
		if heard || d == nil || d.cluster != was {
			continue
		}
		listed := slices.ContainsFunc(o.View.Value().Peers, func(p cluster.Peer) bool { return p.ID == x.id && p.State != cluster.Terminated })
		objects := !m.legacy && !x.legacy && !v.OverrideVeto && w.lasted(x.paths.noStore)
		if slices.Contains(v.Lost, x.name) || !listed && !objects {
			w.logf("the data of %s is written off", x.name)
			d.writtenOff, w.truth.clusters[was].outlived = true, true
		}
	}
}

// isFenced is rule 2, when the leader of a superseded epoch commits a write. Any member that
// follows it may be the one that answers the client.
func (w *World) isFenced(leader *proc) {
	w.reasons["a superseded quorum acknowledges a write"]++
	for _, m := range w.live {
		if p := m.etcd; p == nil || p.stopped || m.paused || p.d.cluster != leader.d.cluster || w.leaderFor(p) != leader || !w.judged(m, 2) {
			continue
		}
		ended := w.truth.began[m.stamp().Epoch+1]
		if w.lasted(max(ended, m.paths.noStore)) {
			w.fail("rule 2: %s acknowledges a write in a superseded epoch, and has reached the store for %s", m.name, w.now-max(ended, m.paths.noStore))
		}
		if w.lasted(m.paths.noNews) {
			w.fail("rule 2: %s acknowledges a write in a superseded epoch, and could reach an agent of a later one for %s", m.name, w.now-m.paths.noNews)
		}
	}
}

// keepsNewerDisk is rule 3, when p is elected. Its disk is known to lack what a backup holds.
func (w *World) keepsNewerDisk(p *proc) {
	b, _ := w.store.newestBackup(true)
	if b.ClusterID != p.d.cluster || !slices.ContainsFunc(w.live, func(m *machine) bool { return m.disk.reverted }) {
		return
	}
	for _, x := range b.writes {
		for _, m := range w.live {
			if d := m.disk.data; d != nil && d.cluster == p.d.cluster && !p.d.holds(x) && d.holds(x) {
				w.fail("rule 3: %s is elected without write %d, which the store and the listed disk of %s hold", p.m.name, x, m.name)
			}
		}
	}
}

// lostIn returns the acknowledged writes of q that the epoch was not restored with.
func (w *World) lostIn(q *quarantined, e cluster.Epoch) []int {
	if q.stamp == nil || q.stamp.Epoch >= e || w.truth.clusters[q.cluster].void {
		return nil
	}
	return slices.DeleteFunc(q.writes(len(q.log)), func(x int) bool { return !w.truth.acked[x] || slices.Contains(w.truth.restored[e], x) })
}

// onLossCheck is the first half of rule 4, when m has compared q with an epoch.
func (w *World) onLossCheck(m *machine, q *quarantined) {
	if w.regions != nil {
		return // see losesNothingSilently
	}
	lost := w.lostIn(q, q.checked)
	for _, x := range lost {
		if !slices.ContainsFunc(m.disk.aside, func(q *quarantined) bool { return q.reported && q.holds(x) }) {
			w.fail("rule 4: the quarantined data of %s holds the acknowledged write %d, epoch %d lacks it, and no loss is reported", m.name, x, q.checked)
		}
	}
	if len(lost) > 0 {
		w.reasons["loss: acknowledged writes are reported"]++
	}
}

// holdsNoLoss is the second half of rule 4, when m ends epoch e.
func (w *World) holdsNoLoss(m *machine, e cluster.Epoch) {
	if !w.judged(m, 4) || m.agent.seen.Ledger.Verdict.Value().Stands() {
		return
	}
	for _, q := range m.disk.aside {
		for _, x := range w.lostIn(q, e) {
			if !slices.ContainsFunc(m.disk.aside, func(q *quarantined) bool { return q.acknowledged && q.holds(x) }) {
				w.fail("rule 4: %s starts epoch %d by itself, and its quarantined data holds the lost write %d", m.name, e+1, x)
			}
		}
	}
}

// restoredBy returns the writes that an epoch begins with.
func (w *World) restoredBy(m *machine, c cluster.Charter) []int {
	if d := m.disk.data; c.Seed.Kind == cluster.SeedSurvivor && d != nil {
		return d.writes(len(d.log))
	}
	b, _ := w.home(m).backupByKey(c.Seed.Backup)
	return b.writes
}
