package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// The node that writes a bootstrap record chooses the epoch's etcd version, and every initial member
// starts that one. Members that chose for themselves could be several minor versions apart, and the
// older ones would crash on the newer ones' entries. Versions here are minor versions, with patch 0.

// inventory is the etcd versions that one node can start an epoch with.
type inventory struct {
	cluster.Founder
	offers []cluster.Version // empty: not reported, which rules no version out
}

func (i inventory) has(v cluster.Version) bool {
	return len(i.offers) == 0 || !newestOf(i.offers, v).Zero()
}

type inventories []inventory

// inventoriesOf returns what these nodes can start.
func (o Observation) inventoriesOf(nodes []cluster.Founder) (all inventories) {
	for _, f := range nodes {
		r, _ := o.reportAt(f.PeerURL)
		if cluster.SameURL(f.PeerURL, o.Self.PeerURL) {
			r.Offers = o.Process.Offers
		}
		all = append(all, inventory{f, r.Offers})
	}
	return all
}

// holders returns the nodes that have a version.
func (all inventories) holders(v cluster.Version) (nodes []cluster.Founder) {
	for _, i := range all {
		if i.has(v) {
			nodes = append(nodes, i.Founder)
		}
	}
	return nodes
}

// heldBy returns the versions that at least n nodes have, oldest first.
func (all inventories) heldBy(n int) (versions []cluster.Version) {
	for _, i := range all {
		for _, v := range i.offers {
			if len(all.holders(v)) >= n {
				versions = append(versions, minor(v))
			}
		}
	}
	slices.SortFunc(versions, cluster.Version.Compare)
	return slices.Compact(versions)
}

// commonest returns the versions that most nodes have, oldest first. Nodes beyond enough do not count.
func (all inventories) commonest(enough int) []cluster.Version {
	for lacking := range enough {
		if versions := all.heldBy(enough - lacking); len(versions) > 0 {
			return versions
		}
	}
	return nil
}

func (all inventories) String() string {
	texts := make([]string, len(all))
	for n, i := range all {
		texts[n] = i.Name + " has " + cmp.Or(listing(i.offers), "none")
	}
	return strings.Join(texts, "; ")
}

// closest returns the version for data that this etcd version wrote, or the newest if that is unknown.
func closest(versions []cluster.Version, wrote cluster.Version) cluster.Version {
	if wrote.Zero() && len(versions) > 0 {
		return slices.MaxFunc(versions, cluster.Version.Compare)
	}
	return SeedAs(versions, wrote)
}

// withOneEtcd returns the nodes that have the next epoch's version, if they are a majority of size.
// That is the backup's own version or the closest later one. Without a backup it is the newest that
// most nodes have. The other nodes join later, under the rules for joining.
func withOneEtcd(o Observation, nodes []cluster.Founder, size int, wrote cluster.Version) ([]cluster.Founder, Decision, bool) {
	all := o.inventoriesOf(nodes)
	versions := all.heldBy(cluster.Quorum(size))
	if wrote.Zero() {
		versions = all.commonest(size)
	}
	v, best := closest(versions, wrote), closest(all.heldBy(1), wrote)
	needlesslyOld := v.Less(minor(wrote)) && v.Less(best)
	switch holders := all.holders(v); {
	case needlesslyOld:
		return nil, refuse("no_common_etcd", "the backup is from etcd ", wrote.MinorString(), "; ", all), false
	case len(holders) < cluster.Quorum(size):
		return nil, refuse("no_common_etcd", all), false
	default:
		return holders, Decision{}, true
	}
}

// etcdToRecord returns Charter.EtcdVersions for a new record.
func etcdToRecord(o Observation, founders []cluster.Founder, seed cluster.Seed) []cluster.Version {
	versions := o.inventoriesOf(founders).commonest(len(founders))
	v := closest(versions, seed.Etcd)
	switch {
	case seed.Kind == cluster.SeedAdopted:
		return nil
	case seed.Kind == cluster.SeedSurvivor:
		v = ChooseEtcd(o, StartEtcd{State: "resume"}).Version
	case seed.Kind == cluster.SeedBackup && seed.Etcd.Zero():
		return versions
	}
	if v.Zero() {
		return nil
	}
	return []cluster.Version{minor(v)}
}

// epochEtcd returns the versions that an initial member of c may start; none: any. If the record
// names none, the initial members' reports decide.
func (o Observation) epochEtcd(c cluster.Charter) []cluster.Version {
	all := o.inventoriesOf(c.Founders)
	majority := all.heldBy(cluster.Quorum(len(all)))
	switch running := minor(o.foundersRun(c)); {
	case closest(c.EtcdVersions, cluster.Version{}).Less(running): // none is recorded, or the others have been upgraded
		return []cluster.Version{running}
	case len(c.EtcdVersions) > 0:
		return c.EtcdVersions
	case c.Seed.Kind == cluster.SeedBackup, len(majority) == 0:
		return majority
	}
	return []cluster.Version{closest(all.commonest(len(all)), cluster.Version{})}
}

// lackingEpochEtcd returns the initial members that have none of the current epoch's versions.
func (o Observation) lackingEpochEtcd() (names []string) {
	c := o.Ledger.Charter.Value()
	versions := o.epochEtcd(c)
	for _, i := range o.inventoriesOf(c.Founders) {
		if len(versions) > 0 && !slices.ContainsFunc(versions, i.has) {
			names = append(names, i.Name)
		}
	}
	return names
}

// lacksEpochEtcd reports that this initial member cannot start the current epoch's version.
func (o Observation) lacksEpochEtcd() bool {
	return slices.Contains(o.lackingEpochEtcd(), o.Self.Name)
}

// awaitEpochEtcd is the wait of an initial member that lacks the epoch's version.
func awaitEpochEtcd(o Observation) Decision {
	c, lacking := o.Ledger.Charter.Value(), o.lackingEpochEtcd()
	d := refuse("epoch_etcd_missing", missingEtcd(c.Epoch, o.epochEtcd(c)[0], o.Process.Offers))
	if len(c.Founders)-len(lacking) < cluster.Quorum(len(c.Founders)) {
		d = d.offering("to start another epoch on the versions that are installed, run ", lacking)
	}
	return d
}

func missingEtcd(e cluster.Epoch, v cluster.Version, offers []cluster.Version) string {
	return fmt.Sprintf("epoch %d starts on etcd %s, and --etcd provides %s", e, v.MinorString(), cmp.Or(listing(offers), "none"))
}

// RestoreAs returns which of offers runs on the data that was restored for c. own is the version that
// the restore has chosen for this node alone; zero: any. It fails if this node lacks the epoch's version.
func RestoreAs(c cluster.Charter, offers []cluster.Version, own cluster.Version) (cluster.Version, error) {
	want := closest(c.EtcdVersions, own)
	if want.Zero() || c.Seed.Kind == cluster.SeedSurvivor {
		return own, nil
	}
	if v := newestOf(offers, want); !v.Zero() {
		return v, nil
	}
	return cluster.Version{}, fmt.Errorf("%s: install that version, and name it in --etcd", missingEtcd(c.Epoch, want, offers))
}

// notBeforeEpoch drops the versions that are older than the epoch's, unless a member runs one. Restored
// data reports the backup's cluster version until the new members have agreed on their own.
func (o Observation) notBeforeEpoch(offers []cluster.Version) []cluster.Version {
	recorded := o.Ledger.Charter.Value().EtcdVersions
	if oldest, _ := o.oldestRun(); len(recorded) == 0 || oldest.Less(recorded[0]) {
		return offers
	}
	return slices.DeleteFunc(slices.Clone(offers), func(v cluster.Version) bool { return v.Less(recorded[0]) })
}

// rewindEtcdObstacle returns why the voters might not start one version after a rewind, or "".
func rewindEtcdObstacle(o Observation) string {
	all := o.inventoriesOf(currentVoters(o))
	if len(all.heldBy(1)) > 0 && len(all.heldBy(len(all))) == 0 {
		return "the voters have no minor version of etcd in common: add one to --etcd (" + all.String() + ")"
	}
	return ""
}
