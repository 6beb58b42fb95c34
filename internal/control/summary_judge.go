package control

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// judge returns the state and all findings, the most urgent first. Without a proof of a quorum
// it goes by what the agents say. led says that the leader's agent is one of them.
func (s Status) judge(led bool) (State, []Finding) {
	if outage := s.outage(led); outage.code != "" {
		s.State = NoQuorum
		return s.State, s.merge(append([]sighting{outage}, s.faults(nil)...)...)
	}
	s.State = Healthy
	return s.State, s.merge(s.faults(s.voterFaults(led))...)
}

// faults lists everything but an outage, the most urgent first. ofVoters is nil without quorum,
// where the outage says more about the voters.
func (s Status) faults(ofVoters []sighting) []sighting {
	isDenied := func(n Node) bool { return n.Health == "denied" }
	return slices.Concat(
		s.lossFaults(),
		s.servingFaults(),
		// A missing dependency comes before the faults that it causes: a rejected login, and a failing store or backup.
		s.missingDependencies(isDenied),
		s.rejectedLogins(),
		ofVoters,
		[]sighting{s.noted(CodeHistoryDiverged, s.Diverged), s.noted(CodeStoreChanged, s.StoreChange), s.noted(CodeStoreRolledBack, s.Lacks)},
		s.missingDependencies(func(Node) bool { return true }),
		s.backupFaults(),
		s.memberFaults(),
		s.upkeepFaults(),
	)
}

// noted returns the fault that a field describes. Summarize has kept its parts, and an earlier agent sends only the sentence.
func (s Status) noted(code Code, field string) sighting {
	if g, found := s.parts[code]; found && g.reason == field {
		return g
	}
	return seen(code, field, field)
}

// note keeps the parts of a fault for noted, and returns the sentence for its field.
func (s *Status) note(g sighting) string {
	if s.parts == nil {
		s.parts = map[Code]sighting{}
	}
	s.parts[g.code] = g
	return g.reason
}

// onNode returns the fault of a node, if it has that detail.
func onNode(n Node, code Code, detail, reason string) sighting {
	if detail == "" {
		return sighting{}
	}
	return seen(code, reason, detail).on(n.Name)
}

// servingFaults are those of members that may vote, and still fail their clients.
func (s Status) servingFaults() (all []sighting) {
	for _, n := range s.Nodes {
		all = append(all,
			onNode(n, CodeNodeStalled, n.Stall, n.Name+" is stalled"),
			onNode(n, CodeClientsRefused, n.RefusesClients, n.Name+": "+n.RefusesClients))
	}
	for _, n := range s.Nodes {
		if n.Health == stuck {
			all = append(all, seen(CodeWritesStuck, "writes through "+n.Name+" do not commit").on(n.Name))
		}
	}
	return all
}

func (s Status) missingDependencies(matches func(Node) bool) (all []sighting) {
	for _, n := range s.Nodes {
		if matches(n) {
			all = append(all, onNode(n, CodeDependencyMissing, n.Unavailable, n.Name+" runs without a dependency, and keeps trying it: "+n.Unavailable))
		}
	}
	return all
}

func (s Status) backupFaults() []sighting {
	all := []sighting{
		s.noted(CodeStoreFailing, s.Store),
		s.membersLackStore(),
		s.noted(CodeStoreUnconditional, s.StoreUnfit),
		s.forbiddenOverwrites(),
		s.noted(CodeShippingStopped, s.ShippingStopped),
		s.noted(CodeSnapshotsFailing, s.BackupFails),
		s.noted(CodeBackupKeysChanged, s.KeysChanged),
	}
	all = append(all, s.unsupportedEtcds()...)
	if s.Damaged != "" {
		all = append(all, seen(CodeBackupDamaged, damageFoundBy(s.Damaged)).on(s.Damaged))
	}
	all = append(all, s.noted(CodeRestoreTestFailing, s.Untested))
	if s.Stores != nil && !s.Stores.unattended { // which is normal while agents are restarted one at a time
		all = append(all, s.noted(CodeCopyBehind, s.CopyBehind))
	}
	return all
}

func damageFoundBy(name string) string {
	return "a restore test on " + name + " found damaged backup data, and no newer backup has passed one; run `quorate backup verify --all`"
}

func (s Status) forbiddenOverwrites() sighting {
	notice := s.Notice(cluster.FaultNoOverwrites)
	return seen(CodeStoreImmutable, notice, strings.TrimPrefix(notice, ForbidsOverwrites))
}

// memberFaults are those of etcd, its disk and its links.
func (s Status) memberFaults() (all []sighting) {
	for _, n := range s.Nodes {
		alarms := strings.Join(n.Alarms, ", ")
		all = append(all, onNode(n, CodeEtcdAlarm, alarms, n.Name+": "+alarms))
		if n.CloneOf != "" {
			reason := fmt.Sprintf("%s at %s has a clone of the disk of the member at %s", n.Name, n.Host, n.CloneOf)
			all = append(all, seen(CodeDiskClone, reason, "the original is the member at "+n.CloneOf).on(s.Label(n)))
		}
		kind := n.AilmentKind()
		addsNothing := n.isUnhealthyVoter() && kind != plan.SlowDisk && kind != plan.BadLink // an earlier finding names it
		if n.Ails != "" && !addsNothing {
			all = append(all, impaired(n.Name, n.DescribeAilment()))
		}
	}
	for _, b := range s.BlockedPorts { // no voter is worse than another, as with two
		isAilment := slices.ContainsFunc(s.Nodes, func(n Node) bool { return strings.Contains(n.Ails, b.String()) })
		if !isAilment {
			all = append(all, impaired(b.Node, b.String()))
		}
	}
	return all
}

func impaired(name, how string) sighting { return seen(CodeVoterImpaired, how, how).on(name) }

// upkeepFaults do no harm yet, but will if they stay.
func (s Status) upkeepFaults() (all []sighting) {
	for _, n := range s.Nodes {
		if n.CannotStart {
			all = append(all, seen(CodeCannotStart, "the agent of "+n.Name+" is not ready to start etcd when the old one stops", n.Notices...).on(n.Name))
		}
	}
	for _, n := range s.Nodes {
		all = append(all,
			onNode(n, CodeDiscoveryFailing, n.DiscoveryError, "peer discovery fails on "+n.Name+", so it cannot see machines come or go: "+n.DiscoveryError),
			onNode(n, CodeDNSFailing, n.DNSError, n.Name+" cannot update the DNS records, so they may be out of date: "+n.DNSError))
	}
	for _, n := range s.Nodes {
		if n.DiskFull {
			all = append(all, seen(CodeDiskFull, "the disk of "+n.Name+" has less than 64 MB free, so etcd will exit when it needs another WAL file").on(n.Name))
		}
	}
	all = append(all, seen(CodeLogUnpruned, s.Unpruned, s.Unpruned))
	for _, n := range s.Nodes {
		all = append(all, onNode(n, CodeCertificateRenewal, n.Unrenewed, "certificates need renewal"))
	}
	for _, n := range s.Nodes {
		all = append(all, onNode(n, CodeFlagsRefused, n.FlagsRefused, "etcd on "+n.Name+" does not run with the configured flags"))
	}
	return append(all, s.failingJobs()...)
}

// DescribeAilment is Ails as a sentence.
func (n Node) DescribeAilment() string {
	if n.Ailment == plan.BadLink {
		return n.Name + " has a " + n.Ails
	}
	return n.Name + " is " + n.Ails
}
