package sim

import (
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// truth is what really happened, which no planner sees.
type truth struct {
	clusters map[cluster.ClusterID]*incarnation
	epochs   map[cluster.Epoch]cluster.ClusterID // the one that led in the epoch
	charters map[cluster.Epoch]cluster.Charter
	epoch    cluster.Epoch // of the newest charter
	// must are the acknowledged writes that the newest epoch owes its clients.
	must     map[int]bool
	ready    map[cluster.Epoch]bool // its ready mark was written
	acks     int
	promised map[identity]promise
}

// incarnation is one etcd cluster: its membership as last committed.
type incarnation struct {
	epoch  cluster.Epoch
	conf   conf
	confAt int
	led    bool
	void   bool // quorate never knew of it
	acks   int
}

type identity struct {
	cluster cluster.ClusterID
	member  cluster.MemberID
}

// promise is what an identity has told others that its disk holds.
type promise struct {
	serial int
	term   uint64
	index  int
}

func newTruth() truth {
	return truth{clusters: map[cluster.ClusterID]*incarnation{}, epochs: map[cluster.Epoch]cluster.ClusterID{},
		charters: map[cluster.Epoch]cluster.Charter{}, must: map[int]bool{}, ready: map[cluster.Epoch]bool{}, promised: map[identity]promise{}}
}

// knowCluster notes a cluster when its first data directory is made.
func (w *World) knowCluster(d *data) {
	if w.truth.clusters[d.cluster] == nil {
		e := cluster.Epoch(1)
		if d.stamp != nil {
			e = d.stamp.Epoch
		}
		w.truth.clusters[d.cluster] = &incarnation{epoch: e, conf: d.conf, confAt: d.applied}
	}
}

// promise notes that the member has spoken for its disk: a vote, or an
// acknowledged entry. Nobody else may ever speak for that identity.
func (w *World) promise(q *proc) {
	k := identity{q.d.cluster, q.d.member}
	if old, ok := w.truth.promised[k]; ok && old.serial != q.d.serial {
		w.fail("amnesia: member %s of %s speaks from another disk", k.member, k.cluster)
	}
	w.truth.promised[k] = promise{q.d.serial, q.d.term, len(q.d.log)}
}

// onStart checks that the identity is started on the one disk that holds what
// it has promised, and once.
func (w *World) onStart(m *machine, d *data) error {
	k := identity{d.cluster, d.member}
	if old, ok := w.truth.promised[k]; ok && old.serial != d.serial {
		w.fail("amnesia: %s starts member %s of %s without the %d entries that it has acknowledged", m.name, k.member, k.cluster, old.index)
	}
	for _, p := range w.procs() {
		if p.m != m && p.d.cluster == d.cluster && p.d.member == d.member {
			w.fail("%s starts member %s, which runs on %s", m.name, d.member, p.m.name)
		}
	}
	return nil
}

// onElection checks that an epoch has one history, and that the newest one
// holds every write that it owes.
func (w *World) onElection(p *proc) {
	inc := w.truth.clusters[p.d.cluster]
	inc.led = true
	if inc.void {
		return
	}
	if other, ok := w.truth.epochs[inc.epoch]; ok && other != p.d.cluster {
		w.fail("two histories of epoch %d: %s and %s", inc.epoch, other, p.d.cluster)
	}
	w.truth.epochs[inc.epoch] = p.d.cluster
	if inc.epoch == w.truth.epoch || w.truth.epoch == 0 {
		w.owes(p.d, p.m.name+" leads")
	}
}

func (w *World) owes(d *data, when string) {
	has := map[int]bool{}
	for _, x := range d.writes(len(d.log)) {
		has[x] = true
	}
	for x := range w.truth.must {
		if !has[x] {
			w.fail("%s without the acknowledged write %d", when, x)
		}
	}
}

func (w *World) acknowledge(p *proc, write int) {
	inc := w.truth.clusters[p.d.cluster]
	if inc.void {
		return
	}
	if inc.epoch < w.truth.epoch {
		w.fail("%s acknowledges a write in epoch %d after charter %d", p.m.name, inc.epoch, w.truth.epoch)
	}
	w.truth.must[write] = true
	inc.acks++
	w.truth.acks++
}

// onChange checks, when a leader applies a change in the moment in which it was
// asked for, that a quorum which was healthy still is.
func (w *World) onChange(p *proc, before conf, ch change) {
	inc := w.truth.clusters[p.d.cluster]
	if p.d.applied > inc.confAt {
		inc.conf, inc.confAt = p.d.conf, p.d.applied
	}
	// What breaks between the keeper's last look and the change is not our act.
	if !p.leads || ch.at != w.now || w.now-w.struck <= actFresh || ch.op != "promote" && ch.op != "remove" {
		return
	}
	was, is := before.voters(), p.d.conf.voters()
	if w.reaches(p, was) >= cluster.Quorum(len(was)) && w.reaches(p, is) < cluster.Quorum(len(is)) {
		w.fail("%s of member %s leaves %d healthy of %d voters", ch.op, ch.id, w.reaches(p, is), len(is))
	}
}

func (w *World) reaches(p *proc, members []cluster.Member) int {
	n := 0
	for _, m := range members {
		if m.ID == p.id() || w.peerProc(p, m.ID) != nil {
			n++
		}
	}
	return n
}

// holder is the data of that member, on a disk that survives.
func (w *World) holder(c cluster.ClusterID, id cluster.MemberID) *data {
	for _, m := range w.live {
		if d := m.disk.data; d != nil && d.cluster == c && d.member == id {
			return d
		}
	}
	return nil
}

// onRenew checks, when an etcd is stopped for its CA, that no other voter's is
// down for the same, and that a quorum which does without it is left. What a
// fault has just broken nobody may know yet.
func (w *World) onRenew(m *machine) {
	p := m.etcd
	if p == nil || !w.healthy(p) {
		return
	}
	for _, x := range w.live {
		if x != m && x.renewing != 0 && p.d.conf.votes(x.renewing) {
			w.fail("%s stops its etcd while that of %s is down by its own act", m.name, x.name)
		}
	}
	m.renewing = p.id()
	const known = actFresh + 2*reportAge + time.Second
	voters := p.d.conf.voters()
	// Where two are wanted one cannot be spared, nor where a newcomer may have only the
	// new CA, or cannot come before a downgrade has ended. The only voter restarts at once: it may
	// have to be upgraded before anyone can join.
	seen := m.agent.seen
	spares := len(voters) > 2 || len(voters) == 2 && w.settings.Size > 2 && seen.Process.Stale.Why != plan.StaleCA && seen.Etcd.Value().DowngradeTo.Zero()
	if n := w.reaches(p, voters) - 1; spares && w.now-w.struck > known && n < cluster.Quorum(len(voters)) {
		w.fail("%s stops its etcd, and leaves %d healthy of %d voters", m.name, n, len(voters))
	}
}

// onInstall checks that the seed holds what its epoch owes.
func (w *World) onInstall(m *machine, s *staged) {
	if s.epoch == w.truth.epoch && !w.truth.led(clusterIDOf(s.charter)) {
		w.owes(&data{base: s.base}, m.name+" installs the seed of epoch "+itoa(s.epoch))
	}
}

func (t *truth) led(id cluster.ClusterID) bool {
	inc := t.clusters[id]
	return inc != nil && inc.led
}

// onAside checks that only data that is over is set aside.
func (w *World) onAside(m *machine, d *data) {
	inc := w.truth.clusters[d.cluster]
	if inc.epoch >= w.truth.epoch && !inc.conf.removed[d.member] && len(d.log) > 0 {
		w.fail("%s sets the data of living member %s aside", m.name, d.member)
	}
}

// checkDecision is for what must hold of every decision, whatever the truth.
func (w *World) checkDecision(m *machine, o plan.Observation, d plan.Decision) {
	for i, s := range d.Steps {
		if _, ok := s.(plan.TakeBackup); ok && i > 0 {
			w.fail("%s: %s: a backup is a round of its own", m.name, d)
		}
		c, ok := s.(plan.WriteCharter)
		if ok && i != len(d.Steps)-1 {
			w.fail("%s: %s: acts on a charter that it may not have won", m.name, d)
		}
		if ok && c.Charter.Epoch == 1 && c.Charter.Seed.Kind == cluster.SeedEmpty {
			w.foundsAlone(m)
		}
		if _, ok := s.(plan.AddLearner); ok && len(cluster.Learners(o.Members.Value())) > 0 {
			w.fail("%s: %s: a second learner", m.name, d)
		}
	}
}
