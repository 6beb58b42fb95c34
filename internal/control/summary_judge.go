package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// judge sets the state, and its reason. Without a proof of a quorum it goes by
// what the agents say; led says that one of them is the keeper.
func (s *Status) judge(led bool) {
	if code, why := lost(*s, led); code != "" {
		s.State, s.Code, s.Reason = NoQuorum, code, s.unsure(why+s.loading())
		if s.Fatal.Index > 0 {
			s.Code, s.Reason = CodeFatalEntry, fmt.Sprintf("%s; to continue from just before it, run `%s`", s.Fatal, s.Fatal.Remedy)
		}
		return
	}
	s.State, s.Fatal = Healthy, cluster.FatalEntry{}
	if l, lost := cluster.LostData(s.Losses); lost {
		s.Degrade(CodeDataLost, DescribeLoss(l))
	}
	for _, l := range s.Losses {
		if !l.ByOwner {
			s.Degrade(CodeWritesLost, DescribeLoss(l))
		}
	}
	for _, n := range s.Nodes {
		if n.Stall != "" {
			s.Degrade(CodeNodeStalled, n.Name+" is stalled")
		}
		if n.RefusesClients != "" {
			s.Degrade(CodeClientsRefused, n.Name+": "+n.RefusesClients)
		}
	}
	for _, n := range s.Nodes {
		if n.Health == stuck {
			s.Degrade(CodeWritesStuck, "writes through "+n.Name+" do not commit")
		}
	}
	s.Degrade(CodeDependencyMissing, s.lacksDependency(func(n Node) bool { return n.Health == "denied" }))
	s.Degrade(CodeLoginRejected, s.rejectedLogins())
	code, shortage := short(*s, led)
	if code == CodeTooFewVoters { // another machine would not help
		s.Degrade(CodeStoreImmutable, s.Notice(cluster.FaultNoOverwrites))
	}
	s.Degrade(code, s.withHoldup(code, shortage))
	for _, n := range s.Nodes {
		if n.Stopping && (n.Role == "voter" || n.Role == "leader") {
			s.Degrade(CodeVotersUnhealthy, "etcd on "+n.Name+" is stopping")
		}
	}
	s.Degrade(CodeQuorumSlow, s.slowness())
	s.Degrade(CodeHistoryDiverged, s.Diverged)
	s.Degrade(CodeStoreChanged, s.StoreChange)
	s.Degrade(CodeStoreRolledBack, s.Lacks)
	s.Degrade(CodeDependencyMissing, s.lacksDependency(func(Node) bool { return true }))
	s.Degrade(CodeStoreFailing, s.Store)
	s.Degrade(CodeStoreFailing, s.memberLacksStore())
	s.Degrade(CodeStoreUnconditional, s.StoreUnfit)
	s.Degrade(CodeStoreImmutable, s.Notice(cluster.FaultNoOverwrites))
	s.Degrade(CodeShippingStopped, s.ShippingStopped)
	s.Degrade(CodeSnapshotsFailing, s.BackupFails)
	s.Degrade(CodeBackupKeysChanged, s.KeysChanged)
	s.Degrade(CodeEtcdUnsupported, s.UnsupportedEtcd())
	degradeIf := func(finding string, code Code, format string, args ...any) {
		if finding != "" {
			s.Degrade(code, fmt.Sprintf(format, args...))
		}
	}
	degradeIf(s.Damaged, CodeBackupDamaged, "a restore test on %s found damaged backup data, and no newer backup has passed one; run `quorate backup verify --all`", s.Damaged)
	s.Degrade(CodeRestoreTestFailing, s.Untested)
	if s.Stores != nil && !s.Stores.unattended { // which is normal while agents are restarted one at a time
		s.Degrade(CodeCopyBehind, s.CopyBehind)
	}
	for _, n := range s.Nodes {
		alarms := strings.Join(n.Alarms, ", ")
		degradeIf(alarms, CodeEtcdAlarm, "%s: %s", n.Name, alarms)
		degradeIf(n.CloneOf, CodeDiskClone, "%s at %s has a clone of the disk of the member at %s", n.Name, n.Host, n.CloneOf)
		degradeIf(n.Ails, CodeVoterImpaired, "%s", n.DescribeAilment())
	}
	for _, b := range s.BlockedPorts { // no voter is worse than another, as with two
		s.Degrade(CodeVoterImpaired, b.String())
	}
	for _, n := range s.Nodes {
		if n.CannotStart {
			s.Degrade(CodeCannotStart, "the agent of "+n.Name+" is not ready to start etcd when the old one stops")
		}
	}
	for _, n := range s.Nodes {
		degradeIf(n.DiscoveryError, CodeDiscoveryFailing, "peer discovery fails on %s, so it cannot see machines come or go: %s", n.Name, n.DiscoveryError)
		degradeIf(n.DNSError, CodeDNSFailing, "%s cannot update the DNS records, so they may be out of date: %s", n.Name, n.DNSError)
	}
	for _, n := range s.Nodes {
		if n.DiskFull {
			s.Degrade(CodeDiskFull, "the disk of "+n.Name+" has less than 64 MB free, so etcd will exit when it needs another WAL file")
		}
	}
	s.Degrade(CodeLogUnpruned, s.Unpruned)
	for _, n := range s.Nodes {
		degradeIf(n.Unrenewed, CodeCertificateRenewal, "certificates need renewal")
	}
	for _, n := range s.Nodes {
		degradeIf(n.FlagsRefused, CodeFlagsRefused, "etcd on %s does not run with the configured flags", n.Name)
	}
}

// lacksDependency names the first matching node that runs without a dependency, or returns "". That comes
// before the faults that it causes: a rejected login, and a failing store or backup.
func (s Status) lacksDependency(matches func(Node) bool) string {
	for _, n := range s.Nodes {
		if n.Unavailable != "" && matches(n) {
			return n.Name + " runs without a dependency, and keeps trying it: " + n.Unavailable
		}
	}
	return ""
}

// DescribeAilment is Ails as a sentence.
func (n Node) DescribeAilment() string {
	if n.Ailment == plan.BadLink {
		return n.Name + " has a " + n.Ails
	}
	return n.Name + " is " + n.Ails
}

// lost is why there is no quorum, as far as is known; empty: there is one.
func lost(s Status, led bool) (Code, string) {
	switch {
	case s.Voters == 0 && s.Epoch == 0 && !slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Epoch > 0 }):
		if slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Code == "ledger_unread" }) {
			return CodeNotBootstrapped, "no node has data, and not all have read the store, so it is unknown whether the cluster exists"
		}
		return CodeNotBootstrapped, "the cluster has not been bootstrapped yet"
	case s.Proven:
	case !led:
		return CodeNoLeader, "no leader responds"
	case s.Tolerance < 0:
		return CodeQuorumLost, fmt.Sprintf("%d of %d voters are healthy", s.Healthy, s.Voters)
	}
	return "", ""
}

// unsure adds to what a teller says that has just started that it may not know.
func (s Status) unsure(why string) string {
	if s.Starting {
		return why + ", but this agent has just started and may not have heard from the others"
	}
	return why
}

// short is what the cluster lacks of its voters, or of their agents.
func short(s Status, led bool) (code Code, reason string) {
	var why []string
	add := func(c Code, text string) { code, why = cmp.Or(code, c), append(why, text) }
	well := s.Healthy + s.Vouched + s.Unchecked
	counted := 2*well > s.Voters // else a quorum is proven, and who else is in it is not known
	mute := s.mute(!led || !counted)
	if counted && well < s.Voters && !(s.Starting && len(mute) > 0) {
		add(CodeVotersUnhealthy, fmt.Sprintf("%d of %d voters are healthy", well-s.Unchecked, s.Voters))
	}
	switch n := len(mute); {
	case n > 0 && s.Starting:
		add(CodeAgentStarting, "this agent has just started and has not yet heard from "+strings.Join(mute, ", "))
	case n == 1:
		add(CodeAgentsUnresponsive, "the agent of "+mute[0]+" does not respond")
	case n > 1:
		add(CodeAgentsUnresponsive, "the agents of "+strings.Join(mute, ", ")+" do not respond")
	case !counted:
		add(CodeVotersUnhealthy, fmt.Sprintf("the cluster has quorum, but only %d of %d voters report that they are healthy", s.Healthy, s.Voters))
	case !led:
		add(CodeNoLeaderAgent, "the leader's agent does not respond")
	}
	if len(why) == 0 && s.Size > 0 && s.Voters < s.Size {
		add(CodeTooFewVoters, fmt.Sprintf("only %d of the %d configured voters exist", s.Voters, s.Size))
	}
	return code, strings.Join(why, "; ")
}

// mute are the voters whose agents do not answer while their etcds are well; with
// unknown also those of which nothing is known, while there is a quorum.
func (s Status) mute(unknown bool) (names []string) {
	for _, n := range s.Nodes {
		if n.Health == unheard && n.Role != "learner" && (n.Vouched || unknown && s.Proven) {
			names = append(names, n.Name)
		}
	}
	return names
}
