package plan

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// This file says whom a claim is about, and who would answer it.

// cannotVeto returns the members that only the provider calls gone, if their silence proves nothing.
func cannotVeto(o Observation) []string {
	names := o.lastMembers().labels(func(m lastMember) bool { return !m.responds })
	if wouldHaveVetoed(o, names) {
		return nil
	}
	return names
}

// wouldHaveVetoed reports that a quorum among these members would answer a claim, whichever of
// them reaches the store. Without a stored member list, no leader's agent has ever reached it.
func wouldHaveVetoed(o Observation, labels []string) bool {
	list := o.Ledger.Checkpoint.Value()
	voters := cluster.Voters(list.Members)
	among := slices.DeleteFunc(slices.Clone(voters), func(m cluster.Member) bool { return !slices.Contains(labels, m.Label()) })
	return len(among) < cluster.Quorum(len(voters)) ||
		!slices.ContainsFunc(among, func(m cluster.Member) bool { return !slices.Contains(list.Vetoers, m.Label()) })
}

// vetoers returns the members that have an agent, which answers claims, for the stored member list.
func vetoers(o Observation, members []cluster.Member) []string {
	var known []string
	for _, m := range members {
		if isStoredVetoer(o, m) {
			known = append(known, m.Label())
		}
	}
	return withAgents(o, members, known, func(*cluster.Report) bool { return true })
}

// isStoredVetoer reports that the ledger says that the member's agent answers claims. A joining node
// is stored under its peer URL until it has a name. The bootstrap record stands in for the first list.
func isStoredVetoer(o Observation, m cluster.Member) bool {
	list := listOrRecord(o)
	return slices.Contains(list.Vetoers, m.Label()) || slices.ContainsFunc(list.Members, func(stored cluster.Member) bool {
		return lastMember{Member: stored}.is(m) && slices.Contains(list.Vetoers, stored.Label())
	})
}

// initialVetoers returns the initial members whose agents answer claims, for the bootstrap record.
// It leaves out those with --backup-only: a vetoer that no list marks so counts as run by quorate.
func initialVetoers(o Observation, members []cluster.Member) []string {
	if !o.Settings.HasLedger() {
		return nil
	}
	return withAgents(o, members, nil, func(r *cluster.Report) bool { return !r.BackupOnly })
}

// withAgents returns the members whose agents have a property. An unresponsive agent keeps its stored entry.
func withAgents(o Observation, members []cluster.Member, stored []string, has func(*cluster.Report) bool) (labels []string) {
	answers := o.answers()
	for _, m := range members {
		is := slices.Contains(stored, m.Label())
		if i := slices.IndexFunc(answers, func(r cluster.Report) bool { return m.Listens(r.PeerURL) }); i >= 0 {
			is = has(&answers[i])
		}
		if is {
			labels = append(labels, m.Label())
		}
	}
	slices.Sort(labels)
	return labels
}

// goneMembers returns what a claim lists: the members that count as lost without an operator's word.
func goneMembers(o Observation) []string {
	return o.lastMembers().labels(func(m lastMember) bool {
		return m.lost() && !m.givenUp && !slices.ContainsFunc(o.answers(), func(r cluster.Report) bool { return r.Name == m.Name && holdsLog(o, r.Disk) })
	})
}

// maxFormer bounds the addresses that agents keep calling, over many recoveries.
const maxFormer = 12

// formerMembers returns the peer URLs at which the ending epoch or an earlier one may still be
// running or may start again, the most recent first. A response does not rule that out: the
// machine may reach no store, and mount its volume later.
func formerMembers(o Observation, founders []cluster.Founder) (urls []string) {
	add := func(u string) {
		founds := func(f cluster.Founder) bool { return cluster.SameURL(f.PeerURL, u) }
		if !slices.Contains(urls, u) && !slices.ContainsFunc(founders, founds) {
			urls = append(urls, u)
		}
	}
	for _, m := range o.lastMembers() {
		for _, u := range m.PeerURLs {
			add(u)
		}
	}
	ending := o.Ledger.Charter.Value()
	for _, u := range ending.Former {
		if r, answers := o.reportAt(u); !answers || r.Predates(ending) {
			add(u)
		}
	}
	return urls[:min(len(urls), maxFormer)]
}

// agentlessQuorum names the voters whose etcd answers without its agent, if they are a quorum. Nobody
// would veto for them, or stop them when the next epoch begins.
func agentlessQuorum(o Observation) []string {
	voters := o.lastMembers().labels(func(m lastMember) bool { return m.vote == isVoter })
	names := o.lastMembers().labels(func(m lastMember) bool { return m.vote == isVoter && slices.ContainsFunc(o.Strangers, m.Listens) })
	if len(names) < cluster.Quorum(len(voters)) {
		return nil
	}
	return slices.Sorted(slices.Values(names))
}
