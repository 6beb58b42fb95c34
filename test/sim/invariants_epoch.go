package sim

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// onCharter checks a founding against what is really lost.
func (w *World) onCharter(m *machine, c cluster.Charter) {
	w.logf("%s: CHARTER %d, seed %s %s%s: %s", m.name, c.Epoch, c.Seed.Kind, c.Seed.Backup, c.Seed.Survivor, c.Reason)
	before := w.truth.charters[c.Epoch-1]
	w.truth.charters[c.Epoch] = c
	w.truth.epoch = max(w.truth.epoch, c.Epoch)
	if c.Epoch == 1 {
		w.onFirstCharter(c)
		return
	}
	was := clusterIDOf(before)
	if before.Seed.Kind == cluster.SeedAdopted {
		was = before.Seed.ClusterID
	}
	var survivors []*data
	for _, x := range w.lastMembers(before, was) {
		if d := w.holder(was, x.ID); d != nil {
			survivors = append(survivors, d)
		}
	}
	for _, d := range survivors {
		if kept, voters := w.kept(d); d.conf.votes(d.member) && kept >= cluster.Quorum(voters) {
			w.fail("%s founds epoch %d, and %d of %d voters of epoch %d still have their data", m.name, c.Epoch, kept, voters, c.Epoch-1)
		}
	}
	w.settleDebts(m, c, was, survivors)
}

// kept counts the voters, in the configuration that d has applied, whose data
// survives whole and would vote for d: with a quorum of them d could be elected. A
// change that was committed, and that no survivor has applied, elects nobody.
func (w *World) kept(d *data) (kept, voters int) {
	for _, x := range d.conf.voters() {
		voters++
		if v := w.holder(d.cluster, x.ID); v != nil && !v.forgetful && !d.behind(v) && !w.banned(d.cluster, x.ID) {
			kept++
		}
	}
	return kept, voters
}

// banned says that some survivor knows that the member has been removed.
func (w *World) banned(c cluster.ClusterID, id cluster.MemberID) bool {
	return slices.ContainsFunc(w.live, func(m *machine) bool {
		return m.disk.data != nil && m.disk.data.cluster == c && m.disk.data.conf.removed[id]
	})
}

func (w *World) lastMembers(before cluster.Charter, was cluster.ClusterID) []cluster.Member {
	if inc := w.truth.clusters[was]; inc != nil {
		return inc.conf.members
	}
	var out []cluster.Member
	for _, f := range before.Founders {
		out = append(out, cluster.Member{ID: memberIDOf(before.Token, f.PeerURL), Name: f.Name, PeerURLs: []string{f.PeerURL}})
	}
	return out
}

// settleDebts works out which acknowledged writes the new epoch must hold:
// with a survivor every one that any surviving disk of a last member or a good
// backup holds, and the seed must hold them all; with a backup those that are in
// it, and then no such disk may hold another.
func (w *World) settleDebts(m *machine, c cluster.Charter, was cluster.ClusterID, survivors []*data) {
	owed := map[int]bool{}
	for x := range w.truth.must {
		if slices.ContainsFunc(survivors, func(d *data) bool { return d.holds(x) }) {
			owed[x] = true
		}
	}
	// An epoch that never lived leaves what it was to be seeded from: other disks
	// may still hold it, as data of an older epoch or set aside.
	if _, said := w.store.verdicts[c.Epoch-1]; !said && w.settings.HasLedger() && !w.truth.ready[c.Epoch-1] {
		for _, m := range w.live {
			for _, d := range append([]*data{m.disk.data}, m.disk.aside...) {
				for x := range w.truth.must {
					if d != nil && d.holds(x) {
						owed[x] = true
					}
				}
			}
		}
	}
	switch c.Seed.Kind {
	case cluster.SeedSurvivor:
		seed := w.holder(was, c.Seed.Member)
		if seed == nil || len(seed.log) == 0 {
			w.fail("%s seeds epoch %d from member %s, whose data nobody has", m.name, c.Epoch, c.Seed.Member)
		}
		for _, b := range w.store.backups {
			for _, x := range b.writes {
				if !b.damaged && b.Epoch == c.Epoch-1 && w.truth.must[x] {
					owed[x] = true
				}
			}
		}
		w.truth.must = owed
		w.owes(seed, m.name+" seeds epoch "+itoa(c.Epoch))
	case cluster.SeedBackup:
		b, ok := w.store.backupByKey(c.Seed.Backup)
		if !ok {
			w.fail("%s seeds from the unknown backup %q", m.name, c.Seed.Backup)
		}
		for _, x := range b.writes {
			delete(owed, x)
		}
		if len(owed) > 0 {
			w.fail("%s restores a backup, and a surviving disk holds %d acknowledged writes", m.name, len(owed))
		}
		in := map[int]bool{}
		for _, x := range b.writes {
			if w.truth.must[x] {
				in[x] = true
			}
		}
		w.truth.must = in
	default:
		// Before the ready mark no client has been told that there is a cluster.
		ready := w.truth.ready[c.Epoch-1]
		v := w.operatorSaysEmpty(c.Epoch - 1)
		if len(w.truth.must) > 0 && ready && !v || len(owed) > 0 {
			w.fail("%s founds an empty epoch %d over %d acknowledged writes (%d on surviving disks)", m.name, c.Epoch, len(w.truth.must), len(owed))
		}
		w.truth.must = map[int]bool{}
	}
}

func (w *World) operatorSaysEmpty(e cluster.Epoch) bool {
	if v, ok := w.store.verdicts[e]; ok && v.Empty {
		return true
	}
	for _, m := range w.live {
		if v := m.disk.verdict; v != nil && v.Epoch == e && v.Empty {
			return true
		}
	}
	return false
}

// onFirstCharter checks that no data is there to be founded over. Without a
// store, or of one that quorate has not adopted yet, and with every disk gone,
// nobody is left who could know that there was a cluster: a new one is founded,
// and nothing is owed.
func (w *World) onFirstCharter(c cluster.Charter) {
	if c.Seed.Kind == cluster.SeedAdopted {
		if w.truth.clusters[c.Seed.ClusterID] == nil {
			w.fail("charter 1 adopts %s, which never was", c.Seed.ClusterID)
		}
		return
	}
	for _, m := range w.live {
		// What an unadopted cluster holds nobody knows whose agent is silent.
		if m.disk.data != nil && m.disk.data.stamp != nil {
			w.fail("charter 1 founds an empty cluster, and %s holds data", m.name)
		}
	}
	if !w.settings.HasLedger() || w.profile.adopts {
		for _, inc := range w.truth.clusters {
			inc.void = true
		}
		w.truth.must = map[int]bool{}
		clear(w.truth.epochs)
		w.truth.epoch = 1
	}
}
