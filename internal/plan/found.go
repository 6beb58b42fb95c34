package plan

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

func itoa(e cluster.Epoch) string { return strconv.FormatUint(uint64(e), 10) }

// found writes charter 1. It is reached only with an empty disk and a ledger
// that was read and is empty. One beside which there are backups has been lost.
func found(o Observation) Decision {
	if d, no := mayNotFound(o); no {
		return d
	}
	if o.Settings.Pods && len(o.View.Value().Left) > 0 {
		return refuse("volume_unread", o.View.Value().Left[0].Name)
	}
	if where := otherData(o); where != "" {
		return refuse(CodeOtherData, where)
	}
	if !o.Settings.HasLedger() {
		return consent(o)
	}
	if v := o.View.Value(); v.Gathers && len(v.Peers) < o.wanted() {
		return wait("discovery_incomplete", len(v.Peers), " of ", o.wanted())
	}
	founders, d, ok := electFounders(o, o.wanted(), wroteBackup(o.Ledger.Backup.Value()))
	if !ok {
		return d
	}
	if peersUntried(o) {
		return wait("peers_unchecked", join2(o.Untried))
	}
	switch b := o.Ledger.Backup; {
	case b.Unknown():
		return wait("backups_unchecked")
	case b.Value().Imported:
		seed := cluster.Seed{Kind: cluster.SeedBackup, Backup: b.Value().Key, SHA256: b.Value().SHA256, Etcd: wroteBackup(b.Value()), Bump: revisionBump}
		return do(VerbFound, "bootstrap_import", []any{seed.Backup}, WriteCharter{Charter: newCharter(o, 1, founders, seed, "imported snapshot")})
	case b.Known():
		return refuse("ledger_lost", b.Value().Key)
	}
	c := newCharter(o, 1, founders, cluster.Seed{Kind: cluster.SeedEmpty}, "first bootstrap")
	return do(VerbFound, "bootstrap_new", nil, WriteCharter{Charter: c})
}

// peersUntried reports that an etcd may yet turn up at a peer's address.
func peersUntried(o Observation) bool {
	return len(o.Untried) > 0 && o.Now.Sub(o.Self.Since) < o.Settings.peersWait()
}

// CodeOtherData is the reason for not bootstrapping an empty cluster beside an earlier etcd's data.
const CodeOtherData Code = "unused_etcd_data"

// otherData says which nodes have unused etcd data and where, if the bootstrap would be an empty one.
// One node is enough: the others may be new machines of the same cluster.
func otherData(o Observation) string {
	if o.Settings.HasStore && !o.Ledger.Backup.Absent() {
		return ""
	}
	var places []string
	for _, r := range o.answers() {
		if r.Disk.OtherData != "" {
			places = append(places, r.Name+": "+r.Disk.OtherData)
		}
	}
	slices.Sort(places)
	return strings.Join(places, "; ")
}

// mayNotFound are the reasons for which this node may found nothing at all now.
func mayNotFound(o Observation) (Decision, bool) {
	if d, no := notOurPlace(o); no {
		return d, true
	}
	if len(o.Others) > 0 {
		return refuse("peer_other_cluster", join2(o.Others)), true
	}
	for _, r := range o.Reports {
		switch {
		case r.Charter != nil && r.Charter.Epoch > o.epoch():
			return wait("peer_newer_record", r.Name), true
		case o.epoch() == 0 && (r.Disk.State == cluster.DiskData || r.Disk.State == cluster.DiskElsewhere):
			return wait("peer_has_data", r.Name), true
		}
	}
	if len(o.Strangers) > 0 && o.epoch() == 0 {
		return wait("peer_unmanaged_etcd", o.Strangers[0]), true
	}
	return Decision{}, false
}

// notOurPlace says that the environment does not count this machine in.
func notOurPlace(o Observation) (Decision, bool) {
	p, in := o.peer()
	switch {
	case o.View.Unknown():
		return wait("discovery_unavailable"), true
	case !in:
		return wait("not_discovered"), true
	case p.Name != o.Self.Name:
		return refuse("name_mismatch", p.Name, ", not ", o.Self.Name), true
	case !p.Alive():
		return wait("machine_terminating"), true
	}
	return Decision{}, false
}

// electFounders are `size` peers that answer with an empty disk, of each zone the oldest:
// as many as wanted, or after the founding wait a majority of that. Peers that lack the
// etcd for data of the version wrote are left out.
func electFounders(o Observation, size int, wrote cluster.Version) ([]cluster.Founder, Decision, bool) {
	if size <= 0 {
		return nil, refuse("size_unknown"), false
	}
	empty, others := emptyPeers(o)
	waited := o.Now.Sub(o.Self.Since) >= o.Settings.peersWait()
	if enough := len(empty) >= size || waited && len(empty) >= cluster.Quorum(size); !enough {
		return nil, wait("too_few_peers", len(empty), " of ", size, missing(others)), false
	}
	able, d, ok := withOneEtcd(o, empty, size, wrote)
	return spread(o, able, min(size, len(able))), d, ok
}

// spread takes so many of them, oldest first: none of a zone that has more than another
// that has one to spare.
func spread(o Observation, all []cluster.Founder, size int) []cluster.Founder {
	zones := map[string]string{}
	for _, p := range o.View.Value().Peers {
		zones[p.Name] = p.Zone
	}
	taken, in := map[string]bool{}, map[string]int{} // by name, by zone
	for range size {
		free := slices.DeleteFunc(slices.Clone(all), func(f cluster.Founder) bool { return taken[f.Name] })
		next := slices.MinFunc(free, func(a, b cluster.Founder) int { return in[zones[a.Name]] - in[zones[b.Name]] }) // the first of equals
		taken[next.Name] = true
		in[zones[next.Name]]++
	}
	return slices.DeleteFunc(slices.Clone(all), func(f cluster.Founder) bool { return !taken[f.Name] })
}

// emptyPeers splits the living peers of the view, oldest first, into those
// whose agents say that their disk is empty and the rest.
func emptyPeers(o Observation) (empty []cluster.Founder, others []string) {
	for _, p := range o.View.Value().Peers {
		if !p.Alive() {
			continue
		}
		u := p.PeerURL(o.Self.Scheme)
		r, _ := o.reportAt(u)
		if u == o.Self.PeerURL {
			r = o.me()
		}
		if r.Name == p.Name && r.Disk.State == cluster.DiskEmpty && !r.Leaving {
			empty = append(empty, cluster.Founder{Name: p.Name, PeerURL: u})
		} else {
			others = append(others, p.Name)
		}
	}
	return empty, others
}

func missing(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "; waiting for " + join2(names)
}

func join2(names []string) string { return strings.Join(names, " ") }

func newCharter(o Observation, e cluster.Epoch, founders []cluster.Founder, seed cluster.Seed, reason string) cluster.Charter {
	c := cluster.Charter{
		Cluster: o.Settings.Cluster, Epoch: e, Founders: founders, Seed: seed,
		Token: o.Settings.Cluster + "-" + itoa(e) + "-" + o.Nonce,
		By:    o.Self.Name, At: o.Now, Reason: reason, Nonce: o.Nonce, Former: formerMembers(o, founders),
		Takeovers: o.Copy.Takeovers, EtcdVersions: etcdToRecord(o, founders, seed), Site: o.View.Value().Site,
	}
	c.Volumes, c.Vetoers = volumes(o, c.InitialMembers()), initialVetoers(o, c.InitialMembers())
	last := o.Ledger.Charter.Value()
	if o.Settings.HasLedger() { // without one, the nodes may hold different records of one epoch
		c.Previous = last.Place().Nonce
	}
	kept := o.settingsToKeep()
	c.EtcdFlags, c.Size = kept.EtcdFlags, kept.Size
	return c.After(last)
}

// execute starts a founder, as the charter says. It is reached only when this
// disk has never voted in the charter's epoch.
func execute(o Observation) Decision {
	c := o.Ledger.Charter.Value()
	detail := []any{"initial member of epoch ", c.Epoch}
	switch {
	case o.Staged == c.Epoch:
		return do(VerbFound, "restore_staged", detail, WriteStartedMark{Epoch: c.Epoch}, InstallSeed{c.Epoch, founderIdentity(c.Epoch)})
	case o.lacksEpochEtcd():
		return awaitEpochEtcd(o)
	case c.Seed.Kind == cluster.SeedBackup:
		c.EtcdVersions = o.epochEtcd(c)
		return awaitSpace(o, do(VerbFound, "restore_backup", append(detail, ", ", c.Seed.Backup), RestoreSeed{c}))
	case o.Ledger.Checkpoint.Known() && awaitsSurvey(o): // it is late, and must learn which etcd the others run
		return wait("startup_survey")
	}
	return do(VerbFound, "start_initial_member", detail, WriteStartedMark{Epoch: c.Epoch}, StartEtcd{
		State: "new", Initial: c.InitialCluster(), Token: c.Token, Spends: founderIdentity(c.Epoch), Charter: c, Roll: o.joinsFor()})
}

func founderIdentity(e cluster.Epoch) string { return "e" + itoa(e) }
