package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// LastRun is what is known of the versions that have run on this node's data.
// Each may be zero: not known.
type LastRun struct {
	Version cluster.Version `json:"version,omitzero"` // that ran last, as the agent has recorded it
	Agreed  cluster.Version `json:"agreed,omitzero"`  // the cluster's minor by then, as the data tells
	Format  cluster.Version `json:"format,omitzero"`  // the data's minor, as it tells itself
	Elder   string          `json:"elder,omitempty"`  // why etcd 3.7 would panic over its log; "": it would not
}

// StartAs is which etcd the step starts, or the zero version and why none is.
func StartAs(o Observation, s StartEtcd, ran LastRun) (cluster.Version, string) {
	running := o.runningVersion()
	ran.Agreed = decided(ran.Agreed)
	last := ran.Version
	if s.State != "resume" {
		last = cluster.Version{} // the disk is empty, whatever it held
	} else {
		if last.Zero() { // an agent before this one recorded nothing; which patch it was is not known
			last = slices.MaxFunc([]cluster.Version{minor(ran.Agreed), minor(ran.Format)}, cluster.Version.Compare)
		}
		if running.Zero() {
			running = ran.Agreed
		}
	}
	offers := o.Process.Offers
	switch s.State {
	case "new":
		if offers = o.foundersOffer(s.Charter); running.Zero() {
			running = o.foundersRun(s.Charter)
		}
	case "existing":
		offers, running = o.joinsWith(offers, running)
	}
	v, why := Runs(offers, last, running, s.Version)
	bar := o.panics(v, last, running, s, ran)
	if bar != "" && v == s.Version { // it could still run as what it was
		v, why = Runs(offers, last, running, cluster.Version{})
		bar = o.panics(v, last, running, s, ran)
	}
	if bar != "" {
		return cluster.Version{}, bar
	}
	if ran.Version.Zero() && !last.Zero() && v.SameMinor(last) && v != s.Version {
		why = fmt.Sprintf("etcd %d.%d ran last on this data", last.Major, last.Minor)
	}
	return v, why
}

// panics says why etcd v would end in a panic over what the data holds, ours or
// for an empty disk that of any member; "" when it would not.
func (o Observation) panics(v, last, running cluster.Version, s StartEtcd, ran LastRun) string {
	if name, what := o.v2Content(); !v.Zero() && !v.Less(sixth) && name != "" && !last.SameMinor(v) && running.Less(sixth) {
		if why, unread := strings.CutPrefix(what, cluster.UnreadPrefix); unread {
			return fmt.Sprintf("etcd %s would panic over v2 store data, and whether %s has any is unknown: %s", v, name, why)
		}
		return fmt.Sprintf("etcd %s would panic: %s has v2 store data: %s", v, name, what)
	}
	if name, what := o.elder(s, ran); !v.Zero() && !v.Less(seventh) && name != "" && last.Less(seventh) && running.Less(seventh) {
		return fmt.Sprintf("etcd %s would panic: %s: %s", v, name, what)
	}
	return ""
}

// unready says why a newcomer's agent would start no etcd, beside members of
// which the oldest counts as running; "" when it would, or its agent does not tell.
// An entry that no etcd answers for keeps the members from agreeing on the version
// that it may be waiting for.
func (o Observation) unready(j cluster.Report, running cluster.Version) string {
	if to := o.Etcd.Value().DowngradeTo; !to.Zero() { // an etcd without data ends at once then, whichever it is
		return fmt.Sprintf("etcd accepts no new member during its downgrade to %s", to)
	}
	if len(j.Offers) == 0 {
		return ""
	}
	offers, running := o.joinsWith(j.Offers, running)
	v, why := Runs(offers, cluster.Version{}, running, cluster.Version{})
	if v.Zero() {
		return why
	}
	return o.panics(v, cluster.Version{}, running, StartEtcd{State: "existing"}, LastRun{})
}

// joinsWith returns the versions that a joining node may take, and the one that they must suit. If all
// of its versions are older than the epoch's, that is what the members run, so that the refusal names it.
func (o Observation) joinsWith(offers []cluster.Version, running cluster.Version) ([]cluster.Version, cluster.Version) {
	if recent := o.notBeforeEpoch(offers); len(recent) > 0 {
		return recent, running
	}
	oldest, _ := o.oldestRun()
	return offers, oldest
}

// sixth is the first minor that does not start on content of the v2 store, and
// seventh the first that does not know its form, in which etcd itself wrote.
var (
	sixth   = cluster.Version{Major: 3, Minor: 6}
	seventh = cluster.Version{Major: 3, Minor: 7}
)

// elder is over whose log etcd 3.7 would panic, and why: our own, or for an empty
// disk that of any member, which may be the one that sends it.
func (o Observation) elder(s StartEtcd, ran LastRun) (name, what string) {
	if s.State == "resume" {
		if ran.Elder != "" {
			return o.Self.Name, ran.Elder
		}
		return "", ""
	}
	r, _ := cluster.First(o.rollers(), func(r cluster.Report) bool { return r.Etcd.Healthy && r.Elder != "" })
	return r.Name, r.Elder
}

// PassesLog says that this node, as the keeper, is to write entries that change
// nothing, so that a member's log is without those that etcd 3.7 would panic
// over: the log of a cluster in which little is written keeps them for years.
func PassesLog(o Observation) bool {
	lock, agreed := o.Ledger.Lock, o.Etcd.Value().ClusterVersion
	if !o.IsKeeper() || lock.Unknown() || lock.Value().Held(o.Now) || agreed.Less(sixth) || !agreed.Less(seventh) {
		return false
	}
	return slices.ContainsFunc(o.rollers(), func(r cluster.Report) bool {
		member := slices.ContainsFunc(o.Members.Value(), func(m cluster.Member) bool { return m.Listens(r.PeerURL) })
		return member && r.Elder != "" && !r.ElderUnread
	})
}

// SeedAs is which of the offers is to run on data that is made out of a backup
// of a version: one of its minor, else of the next minor that there is, for etcd
// reads the data of older ones, else the newest. Of zero, not known, it is zero.
func SeedAs(offers []cluster.Version, of cluster.Version) cluster.Version {
	if of.Zero() {
		return of
	}
	if v := newestOf(offers, of); !v.Zero() {
		return v
	}
	best := cluster.Version{}
	for _, v := range offers {
		if minor(of).Less(minor(v)) && (best.Zero() || minor(v).Less(minor(best)) || v.SameMinor(best) && best.Less(v)) {
			best = v
		}
	}
	if best.Zero() && len(offers) > 0 {
		best = slices.MaxFunc(offers, cluster.Version.Compare)
	}
	return best
}

// runningVersion is the oldest that a member runs, as far as their agents tell,
// and not above what the cluster has agreed on; zero: nobody tells.
func (o Observation) runningVersion() cluster.Version {
	oldest, agreed := o.oldestRun()
	switch {
	case agreed.Zero():
		return oldest
	case oldest.Zero():
		return agreed
	case minor(agreed).Less(minor(oldest)):
		return floor(agreed) // none of its patches that is too old to leave it is left
	}
	return oldest
}

// oldestRun is the oldest version that a member runs, and the minor that the
// cluster has agreed on, as far as their agents tell. Each may be zero.
func (o Observation) oldestRun() (oldest, agreed cluster.Version) {
	agreed = decided(o.Etcd.Value().ClusterVersion)
	for _, r := range o.answers() {
		v := versionOf(r.Etcd)
		if !r.Etcd.Healthy || v.Zero() || r.Disk.Stamp != nil && r.Disk.Epoch() < o.epoch() {
			continue
		}
		if oldest.Zero() || v.Less(oldest) {
			oldest = v
		}
		if agreed.Zero() {
			agreed = decided(r.Etcd.ClusterVersion)
		}
	}
	return oldest, agreed
}

// otherMinor says that a snapshot is of a later minor than any member runs, as after a
// downgrade: their etcd, of which the log behind it is, refuses its database. Or of an
// earlier one than all of them, as after an upgrade: the log behind it begins with what
// only an etcd of that minor applies, and who restores may not have it.
func (o Observation) otherMinor(b cluster.Backup) bool {
	var oldest, newest cluster.Version
	for _, r := range o.answers() {
		v := versionOf(r.Etcd)
		if !r.Etcd.Healthy || v.Zero() {
			continue
		}
		if newest.Less(v) {
			newest = v
		}
		if oldest.Zero() || v.Less(oldest) {
			oldest = v
		}
	}
	of := wroteBackup(b)
	return !of.Zero() && !newest.Zero() && (minor(newest).Less(minor(of)) || minor(of).Less(minor(oldest)))
}

// wroteBackup is the version of the etcd that a backup was taken from; zero: not known.
func wroteBackup(b cluster.Backup) cluster.Version {
	v, _ := cluster.ParseVersion(b.Etcd)
	return v
}

// decided is the version that a cluster has agreed on, and zero while it has not:
// etcd calls that 3.0.0, until every founder has answered once.
func decided(v cluster.Version) cluster.Version {
	if v.Less(cluster.Version{Major: 3, Minor: 4}) {
		return cluster.Version{}
	}
	return v
}

// foundersOffer returns this node's patches of the epoch's version: those that every responding
// initial member has, or else all.
func (o Observation) foundersOffer(c cluster.Charter) []cluster.Version {
	own := slices.Clone(o.Process.Offers)
	if epoch := o.epochEtcd(c); len(epoch) > 0 {
		own = slices.DeleteFunc(own, func(v cluster.Version) bool { return !slices.Contains(epoch, minor(v)) })
	}
	all := slices.Clone(own)
	for _, f := range c.Founders {
		if r, ok := o.reportAt(f.PeerURL); ok && len(r.Offers) > 0 {
			all = slices.DeleteFunc(all, func(v cluster.Version) bool { return !slices.Contains(r.Offers, v) })
		}
	}
	if len(all) == 0 {
		return own
	}
	return all
}

// foundersRun is the oldest etcd that another initial member runs, or has run in this epoch.
// A late one must match them, whatever it offers. Their etcd may not answer before it has a leader.
func (o Observation) foundersRun(c cluster.Charter) (oldest cluster.Version) {
	for _, f := range c.Founders {
		r, _ := o.reportAt(f.PeerURL)
		var v cluster.Version
		if superseded := r.Disk.Stamp != nil && r.Disk.Epoch() < c.Epoch; r.Etcd.Running && !superseded {
			v = versionOf(r.Etcd)
		}
		if v.Zero() && holdsLog(o, r.Disk) {
			v = r.LastEtcd
		}
		if !v.Zero() && (oldest.Zero() || v.Less(oldest)) {
			oldest = v
		}
	}
	return oldest
}

// v2Content is a member that is known to hold content of the v2 store, and what.
func (o Observation) v2Content() (name, what string) {
	r, _ := cluster.First(o.rollers(), func(r cluster.Report) bool { return r.V2 != "" && r.Etcd.Healthy })
	return r.Name, r.V2
}

// Flags are the operator's own for etcd, as a node knows them; nil: none are known.
type Flags struct {
	Next    []string  // what the operator wants
	Run     *[]string // of the etcd that was started last
	Worked  *[]string // etcd was healthy with them last
	Refused *[]string // etcd did not come up with them
}

// FlagsFor gives the flags of a start: the operator's, in a roll's turn; else those that
// have worked, if etcd does not come up with the operator's. Where these do not help
// either, it was not the flags. news says that they have not worked yet; refused is what
// is known now.
func FlagsFor(f Flags, s StartEtcd, done Rolled, crashes int) (flags []string, news bool, refused *[]string) {
	same := func(known *[]string, as []string) bool { return known != nil && slices.Equal(*known, as) }
	switch {
	case f.Worked == nil || same(f.Worked, f.Next):
		return f.Next, false, f.Refused
	case s.Roll > done.Number || s.Roll > 0 && done.Failed == nil && !done.Up: // its turn
		return f.Next, true, f.Refused
	case crashes < flagsEnd:
	case same(f.Run, f.Next):
		f.Refused = &f.Next
	case same(f.Run, *f.Worked):
		f.Refused = nil
	}
	if same(f.Refused, f.Next) {
		return *f.Worked, false, f.Refused
	}
	return f.Next, true, f.Refused
}
