package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// floors are the oldest patches that may leave their minor for the next one,
// and that the next one may come back to: older ones lose learners, revive
// removed members, or do not know what the next one writes.
var floors = map[cluster.Version]int{
	{Major: 3, Minor: 5}: 32,
	{Major: 3, Minor: 6}: 11,
}

// oldestBack is the oldest minor that a newer one can be taken back to.
var oldestBack = cluster.Version{Major: 3, Minor: 5}

// minor is a version's minor, as a version of patch 0.
func minor(v cluster.Version) cluster.Version {
	return cluster.Version{Major: v.Major, Minor: v.Minor}
}

// nextMinor is the minor after a version's.
func nextMinor(v cluster.Version) cluster.Version {
	return cluster.Version{Major: v.Major, Minor: v.Minor + 1}
}

// floor is the oldest patch of v's minor that may leave it.
func floor(v cluster.Version) cluster.Version {
	m := minor(v)
	m.Patch = floors[m]
	return m
}

// mayLeave says that an etcd of version v may be followed by one of the next
// minor.
func mayLeave(v cluster.Version) bool { return !v.Zero() && !v.Less(floor(v)) }

// newestOf is the newest of a minor among versions; zero: there is none.
func newestOf(versions []cluster.Version, of cluster.Version) (newest cluster.Version) {
	for _, v := range versions {
		if v.SameMinor(of) && newest.Less(v) {
			newest = v
		}
	}
	return newest
}

// Runs is which of the etcds that this node has is started now, or the zero
// version and why none is. last ran on this data, running is the oldest that a
// member of the cluster runs, or the version that the cluster has agreed on; hop
// is what a roll wants here. Each may be zero: not known, or none. A hop that is not
// offered changes nothing: an etcd that could run must not stay down for it.
//
// Data goes up by one minor at most and never down but for a hop, and a joiner
// by one at most over the cluster: a newer etcd ends in a panic, or damages what
// an older one cannot read any more. So an etcd without a roll runs on as the
// version it ran as, where that is still there.
func Runs(offers []cluster.Version, last, running, hop cluster.Version) (cluster.Version, string) {
	switch {
	case len(offers) == 0:
		return cluster.Version{}, "--etcd provides no usable etcd"
	case slices.Contains(offers, hop):
		return hop, "the upgrade or downgrade requests it"
	case !last.Zero() && nextMinor(last).Less(minor(running)):
		return cluster.Version{}, fmt.Sprintf("etcd %s ran last on this data, and the cluster is at %s now, more than one minor version ahead; move the data directory away and this node joins again", last, running)
	case !last.Zero() && minor(last).Less(minor(running)):
		return goesOn(offers, last, running, "the cluster was upgraded to it")
	case !last.Zero():
		return resumes(offers, last, running)
	case running.Zero():
		return slices.MaxFunc(offers, cluster.Version.Compare), "the newest that --etcd provides"
	}
	return joins(offers, running)
}

// resumes is for data that etcd last ran on as the version last.
func resumes(offers []cluster.Version, last, running cluster.Version) (cluster.Version, string) {
	if slices.Contains(offers, last) {
		return last, "it ran last on this data"
	}
	if v := newestOf(offers, last); !v.Zero() {
		return v, fmt.Sprintf("etcd %s ran last on this data, and --etcd no longer provides it", last)
	}
	if !running.Zero() && minor(running).Less(minor(last)) {
		return cluster.Version{}, fmt.Sprintf("etcd %s ran last on this data, and a member still runs %s; --etcd provides %s", last, running, listing(offers))
	}
	return goesOn(offers, last, last, fmt.Sprintf("etcd %s ran last on this data, and --etcd no longer provides %d.%d", last, last.Major, last.Minor))
}

// goesOn is the next minor for data of the version last, at least of minor least.
func goesOn(offers []cluster.Version, last, least cluster.Version, why string) (cluster.Version, string) {
	next := newestOf(offers, nextMinor(last))
	switch {
	case next.Zero() && minor(last).Less(minor(least)):
		return next, fmt.Sprintf("etcd %s ran last on this data, and the cluster is at %s now; --etcd provides %s", last, least, listing(offers))
	case next.Zero():
		return next, fmt.Sprintf("etcd %s ran last on this data, and --etcd provides %s: neither that minor version nor the next", last, listing(offers))
	case !mayLeave(last):
		return cluster.Version{}, fmt.Sprintf("etcd %s ran last on this data, and --etcd provides %s: an upgrade to %d.%d needs %s or later first", last, listing(offers), next.Major, next.Minor, floor(last))
	}
	return next, why
}

// joins is for an empty disk that is to join a cluster.
func joins(offers []cluster.Version, running cluster.Version) (cluster.Version, string) {
	if v := newestOf(offers, running); !v.Zero() {
		return v, fmt.Sprintf("the cluster runs %d.%d", running.Major, running.Minor)
	}
	next := newestOf(offers, nextMinor(running))
	switch {
	case next.Zero():
		return next, fmt.Sprintf("the cluster runs etcd %s, and --etcd provides %s: a joining node needs the cluster's minor version or the next; install etcd %s, and name it in --etcd", running, listing(offers), running.MinorString())
	case !mayLeave(running):
		return cluster.Version{}, fmt.Sprintf("the cluster runs etcd %s, and --etcd provides %s: %d.%d can join only when every member runs %s or later", running, listing(offers), next.Major, next.Minor, floor(running))
	}
	return next, fmt.Sprintf("the cluster runs %d.%d, and accepts the next minor version", running.Major, running.Minor)
}

// listing prints versions for people.
func listing(versions []cluster.Version) string {
	all := slices.Clone(versions)
	slices.SortFunc(all, cluster.Version.Compare)
	texts := make([]string, len(all))
	for i, v := range all {
		texts[i] = v.String()
	}
	return strings.Join(texts, ", ")
}
