package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// VersionFacts is what a member's agent tells that a change of etcd's version
// depends on.
type VersionFacts struct {
	Name     string
	Runs     cluster.Version // its etcd's; zero: it does not say
	Healthy  bool
	Offers   []cluster.Version  // what its --etcd could run
	Unusable []cluster.Unusable // what its --etcd has and could not run, and why
	V2       string             // v2 content in its data; "": none
	Elder    string             // why etcd 3.7 would panic over its log; "": it would not
	Silent   bool               // its agent does not answer
	// DowngradeTo is set while etcd itself has a downgrade enabled.
	DowngradeTo cluster.Version
}

// UpgradePath is through which versions a cluster gets to the version to, one
// minor at a time, and all that is in the way, member by member; a path with
// problems is not to be begun. No hops and no problems: it is there.
//
// An upgrade may have many hops. A downgrade has one: how the older version
// fares is for a person to look at before the next.
func UpgradePath(members []VersionFacts, to cluster.Version) (hops []cluster.Version, problems []string) {
	problems = notReady(members)
	oldest, newest, ok := span(members)
	if !ok {
		return nil, problems
	}
	switch {
	case to.Major != newest.Major:
		hops, problems = []cluster.Version{to}, append(problems, fmt.Sprintf("there is no upgrade path from etcd %s to %s: the major version differs", newest, to))
	case nextMinor(oldest).Less(minor(newest)):
		problems = append(problems, fmt.Sprintf("the members run %s to %s: more than one minor version apart", oldest, newest))
	case minor(to).Less(minor(newest)):
		hops, problems = downgradeHops(newest, to, problems)
	case oldest == to && newest == to:
		return nil, problems
	default:
		hops, problems = upgradeHops(members, oldest, newest, to, problems)
	}
	problems = append(problems, HalfDown(members, to)...)
	for _, m := range members {
		problems = append(problems, lacks(m, hops)...)
	}
	if crossesV2(oldest, hops) {
		for _, m := range members {
			if m.V2 != "" {
				problems = append(problems, fmt.Sprintf("%s has v2 store data, on which etcd 3.6 refuses to start: %s", m.Name, m.V2))
			}
		}
	}
	if len(hops) > 0 && !hops[0].Less(seventh) {
		for _, m := range members {
			if m.Elder != "" && m.Runs.Less(seventh) && !oldest.Less(sixth) { // before 3.6 nothing is written, and a hop is missing
				problems = append(problems, fmt.Sprintf("%s cannot be upgraded to 3.7 yet: %s; the agent is writing no-op entries to push them out of the log, so try again later", m.Name, m.Elder))
			}
		}
	}
	return hops, problems
}

// HalfDown says that etcd has a downgrade enabled, to another minor than to, or to
// any for a roll that wants none. What a roll of ours has left so the keeper ends, as
// long as no newer one is ordered.
func HalfDown(members []VersionFacts, to cluster.Version) []string {
	for _, m := range members {
		if down := m.DowngradeTo; !down.Zero() && !down.SameMinor(to) {
			return []string{fmt.Sprintf("etcd has a downgrade to %d.%d enabled: cancel it first; quorate cancels one that it began, unless maintenance is paused", down.Major, down.Minor)}
		}
	}
	return nil
}

// Silent are the members for which a roll would wait for ever.
func Silent(members []VersionFacts) (problems []string) {
	for _, m := range members {
		if m.Silent {
			problems = append(problems, m.Name+"'s agent does not respond, so the restarts would stall")
		}
	}
	return problems
}

// Stranded are the members whose etcd a restart would leave down: another program is in
// its place by now, which cannot go on with its data.
func Stranded(members []VersionFacts) (problems []string) {
	oldest, _, _ := span(members)
	for _, m := range members {
		if m.Runs.Zero() || len(m.Offers) == 0 { // nothing is known
			continue
		}
		if v, why := Runs(m.Offers, m.Runs, oldest, cluster.Version{}); v.Zero() {
			problems = append(problems, m.Name+" could not start again: "+why)
		}
	}
	return problems
}

// NewestCommon is the newest version that every member's --etcd offers; zero:
// there is none.
func NewestCommon(members []VersionFacts) cluster.Version {
	return slices.MaxFunc(append(common(members), cluster.Version{}), cluster.Version.Compare)
}

func common(members []VersionFacts) []cluster.Version {
	if len(members) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(members[0].Offers), func(v cluster.Version) bool {
		return slices.ContainsFunc(members, func(m VersionFacts) bool { return !slices.Contains(m.Offers, v) })
	})
}

// notReady is what is wrong with the cluster as it is, for any change.
func notReady(members []VersionFacts) (problems []string) {
	if len(members) == 2 {
		problems = append(problems, "there are only two voters, so a restart would lose quorum: add a third first")
	}
	for _, m := range members {
		switch {
		case m.Runs.Zero():
			problems = append(problems, m.Name+" is unhealthy: it does not report its etcd version")
		case !m.Healthy:
			problems = append(problems, m.Name+" is unhealthy")
		}
	}
	return problems
}

// span is the oldest and the newest version that members run; false when there
// is none, or when one is not known.
func span(members []VersionFacts) (oldest, newest cluster.Version, ok bool) {
	for i, m := range members {
		if m.Runs.Zero() {
			return oldest, newest, false
		}
		if i == 0 || m.Runs.Less(oldest) {
			oldest = m.Runs
		}
		if newest.Less(m.Runs) {
			newest = m.Runs
		}
	}
	return oldest, newest, len(members) > 0
}

func downgradeHops(newest, to cluster.Version, problems []string) ([]cluster.Version, []string) {
	switch {
	case minor(to).Less(oldestBack):
		problems = append(problems, fmt.Sprintf("etcd %s cannot be downgraded to %s: the oldest supported target is %d.%d", newest, to, oldestBack.Major, oldestBack.Minor))
	case nextMinor(to).Less(minor(newest)):
		problems = append(problems, fmt.Sprintf("%s to %s is more than one minor version down: downgrade one minor version at a time", newest, to))
	case !mayLeave(to):
		problems = append(problems, fmt.Sprintf("etcd %s cannot read data written by %s: downgrade to %s or later", to, newest, floor(to)))
	}
	return []cluster.Version{to}, problems
}

// upgradeHops begin with a newer patch where the one that runs may not leave
// its minor; in between they are the newest of a minor that everyone offers.
func upgradeHops(members []VersionFacts, oldest, newest, to cluster.Version, problems []string) ([]cluster.Version, []string) {
	if to.SameMinor(oldest) {
		return []cluster.Version{to}, problems
	}
	var hops []cluster.Version
	offered := common(members)
	for at := oldest; ; {
		if better := newestOf(offered, at); !mayLeave(at) && mayLeave(better) && newest.SameMinor(oldest) {
			hops = append(hops, better)
		} else if !mayLeave(at) {
			problems = append(problems, fmt.Sprintf("etcd %s cannot be upgraded to %d.%d directly: it needs %s or later first, which some members' --etcd lacks", at, at.Major, at.Minor+1, floor(at)))
		}
		next := nextMinor(at)
		if next.SameMinor(to) {
			return append(hops, to), problems
		}
		if at = newestOf(offered, next); !at.Zero() {
			hops = append(hops, at)
			continue
		}
		problems = append(problems, fmt.Sprintf("%s to %s is more than one minor version: etcd %d.%d is needed in between, which some members' --etcd lacks", oldest, to, next.Major, next.Minor))
		if at = floor(next); !slices.ContainsFunc(offered, at.Less) { // nor is any that is newer: no further way to look for
			return append(hops, to), problems
		}
	}
}

// lacks says which hops a member's --etcd does not offer, and why if it tells.
func lacks(m VersionFacts, hops []cluster.Version) (problems []string) {
	for _, hop := range hops {
		if slices.Contains(m.Offers, hop) {
			continue
		}
		text := fmt.Sprintf("%s does not have etcd %s: its --etcd provides %s", m.Name, hop, cmp.Or(listing(m.Offers), "none"))
		for _, u := range m.Unusable {
			if u.Version == hop {
				text = fmt.Sprintf("%s cannot run etcd %s: %s", m.Name, hop, u.Why)
			}
		}
		problems = append(problems, text)
	}
	return problems
}

// Behind says who cannot run the newest etcd that any member has: where all of them run
// another, which each has, somebody may think that there is nothing newer.
func Behind(members []VersionFacts, runs cluster.Version) (problems []string) {
	newest := runs
	for _, m := range members {
		has := slices.Clone(m.Offers)
		for _, u := range m.Unusable {
			has = append(has, u.Version)
		}
		for _, v := range has {
			if newest.Less(v) && v.Major == runs.Major {
				newest = v
			}
		}
	}
	for _, m := range members {
		problems = append(problems, lacks(m, []cluster.Version{newest})...)
	}
	return problems
}

// crossesV2 says that the way leads into the first minor that does not start on
// content of the v2 store.
func crossesV2(oldest cluster.Version, hops []cluster.Version) bool {
	return oldest.Less(sixth) && slices.ContainsFunc(hops, func(h cluster.Version) bool { return !h.Less(sixth) })
}
