package plan

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// RollPreview is what a rolling restart or upgrade would do, and what is in its way.
type RollPreview struct {
	Kind     cluster.RollKind // an upgrade to an older version is a downgrade
	From, To cluster.Version  // From is the oldest that a member runs; To is zero for a restart
	Hops     []cluster.Version
	Members  []string // in the order of their restarts
	Problems []string // why it is refused
}

// PreviewRoll plans a restart, or an upgrade to a version; zero means the newest that every member
// has. o is the observation of the leader's agent, and own is its report.
func PreviewRoll(o Observation, own cluster.Report, kind cluster.RollKind, to cluster.Version) RollPreview {
	facts, reports := UpgradeFacts(o), append(ofMembers(o), own)
	p := RollPreview{Kind: kind, From: oldestOf(facts), Members: RollOrder(o)}
	if kind == cluster.RollRestart { // only a restart is refused for unknown flags: another version may know them
		p.Problems = slices.Concat(HalfDown(facts, cluster.Version{}), Silent(facts), Stranded(facts), notOurs(reports), fullDisks(reports), unknownFlags(reports))
		return p
	}
	p = p.upgrade(facts, to)
	p.Problems = slices.Concat(p.Problems, notOurs(reports), fullDisks(reports))
	return p
}

// upgrade adds the path to the version that the operator has asked for.
func (p RollPreview) upgrade(facts []VersionFacts, asked cluster.Version) RollPreview {
	if p.To = asked; asked.Zero() {
		p.To = NewestCommon(facts)
	}
	switch down := !p.To.Zero() && GoesDown(facts, p.To); {
	case p.To.Zero():
		p.Problems = offersNothing(facts)
		return p
	case down && asked.Zero():
		p.Problems = []string{fmt.Sprintf("the newest etcd that every member's --etcd provides is %s, older than the running one; use --to %s to downgrade", p.To, p.To)}
		return p
	case down:
		p.Kind = cluster.RollDowngrade
	}
	p.Hops, p.Problems = UpgradePath(facts, p.To)
	if asked.Zero() && len(p.Hops) == 0 {
		p.Problems = append(p.Problems, Behind(facts, p.To)...)
	}
	if others := withVersion(facts); p.From.Zero() && len(others) > 0 && allAt(others, p.To) {
		p.Problems = append(p.Problems, fmt.Sprintf("found nothing to %s: every other member already runs etcd %s", p.Kind, p.To))
	}
	return p
}

// ofMembers are the others' reports without those of nodes that a roll passes by, as spares.
func ofMembers(o Observation) []cluster.Report {
	return slices.DeleteFunc(slices.Clone(o.Reports), func(r cluster.Report) bool {
		return !slices.ContainsFunc(o.Members.Value(), func(m cluster.Member) bool { return m.Listens(r.PeerURL) })
	})
}

// notOurs are the etcds that no agent may stop.
func notOurs(reports []cluster.Report) (problems []string) {
	for _, r := range reports {
		if r.Etcd.Foreign {
			problems = append(problems, r.Name+"'s etcd was not started by quorate; stop it, and its agent will start it again")
		}
	}
	return problems
}

// leastRoom is what a disk has free, in bytes, on which a node can write down that its turn
// has come, and which roll it knows of.
const leastRoom = 4 << 20

func isFull(r cluster.Report) bool { return r.Care.Room > 0 && r.Care.Room < leastRoom }

// fullDisks are those for whose nodes a roll would wait.
func fullDisks(reports []cluster.Report) (problems []string) {
	for _, r := range reports {
		if isFull(r) {
			problems = append(problems, fmt.Sprintf("%s's disk is full: %d kB are free, and the roll would wait for it", r.Name, r.Care.Room/1000))
		}
	}
	return problems
}

// unknownFlags are the flags of the operator's that a restart would not bring into force.
func unknownFlags(reports []cluster.Report) (problems []string) {
	for _, r := range reports {
		if r.FlagsUnknown {
			problems = append(problems, r.Name+": "+r.FlagsRefused)
		}
	}
	return problems
}

// oldestOf is the oldest version that a member runs; zero: not every member says.
func oldestOf(members []VersionFacts) cluster.Version {
	if oldest, _, ok := span(members); ok {
		return oldest
	}
	return cluster.Version{}
}

func withVersion(members []VersionFacts) []VersionFacts {
	return slices.DeleteFunc(slices.Clone(members), func(m VersionFacts) bool { return m.Runs.Zero() })
}

func allAt(members []VersionFacts, v cluster.Version) bool {
	return !slices.ContainsFunc(members, func(m VersionFacts) bool { return m.Runs != v })
}

// offersNothing is why there is no version to go to: a member whose agent is
// silent offers none.
func offersNothing(members []VersionFacts) (problems []string) {
	for _, m := range members {
		if len(m.Offers) == 0 {
			problems = append(problems, m.Name+" has not reported its available etcd versions")
		}
	}
	if len(problems) == 0 {
		problems = []string{"no etcd version is available on every member; check --etcd"}
	}
	return problems
}
