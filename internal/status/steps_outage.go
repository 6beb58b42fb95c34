package status

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/human"
)

// Decisions of an agent without quorum, by what they mean for the next step.
var (
	// The cluster has shown that it runs where this agent does not see it.
	runsElsewhere = []plan.Code{"recovery_vetoed", "authorization_vetoed", "log_still_shipping", "members_unlisted", "later_epoch_ledger_unread", "two_clusters"}
	// A recovery has begun, and needs no operator.
	recovering = []plan.Code{"claim_pending", "departure_pending", "survivor_awaited", "first_peer_awaited", "survivor_backups_unread", "backup_search", "named_backup_unverified"}
	// The node that the others wait for does not go on.
	survivorRefuses = []plan.Code{"backups_untrusted", "backup_key_missing", "survivor_store_rolled_back", "survivor_or_backup", "survivor_unmanaged_etcd"}
	// Only an operator can declare members lost, even those that say so themselves.
	manualOnly = []plan.Code{"recovery_disabled", "recovery_no_store"}
	// The next step itself covers these, so it leaves out their advice.
	explained = slices.Concat(runsElsewhere, recovering, manualOnly,
		[]plan.Code{"quorum_may_return", "member_may_be_newer", "recovery_grace", "etcd_not_ready", "recovery_paused", plan.CodeDeadlocked, plan.CodeOtherGroup})
)

func beforeBootstrap(s Status, _ Finding) []Action {
	awaitsStore := func(n Node) bool {
		return n.Code == "ledger_unread" || n.Code == "data_owner_unknown" || n.Code == "backups_unchecked" && n.Error != ""
	}
	if s.some(awaitsStore) {
		return []Action{say("The agents cannot tell yet whether this cluster exists. " +
			"If that lasts more than a minute, restore access to the store. Do not switch to an empty store: that would bootstrap an empty cluster.")}
	}
	return []Action{say("Start an agent on every machine, with the same --peers and --size. The cluster then bootstraps by itself.")}
}

// inOutage is the next step without quorum. The first case that applies wins, and those that
// forbid a recovery come first.
func inOutage(s Status, f Finding) []Action {
	switch {
	case s.Starting:
		return []Action{watch("This agent has just started, and may not have heard from the others. Ask again in a few seconds:")}
	case len(s.Distrusted) > 0:
		return []Action{say("Correct the certificates: TLS keeps this agent from the others, which may have quorum. Do not declare them lost.")}
	case !s.some(Node.Unresponsive) && s.some(func(n Node) bool { return n.PeerRejects != "" }):
		return lastingFaults(s)
	case s.isDeciding(runsElsewhere...):
		return []Action{{Text: "The cluster may be running where this agent cannot see it. Ask another node's agent, and check the network and --peers. " +
			"Do not recover while it runs: that would end it and lose its latest writes. Give a separate cluster its own --store or --cluster."}}
	case s.isDeciding(plan.CodeOtherGroup):
		return append([]Action{{Text: "The store already holds a cluster of this name, which ran on other machines. " +
			"If these machines are for a separate cluster, restart their agents with another --cluster."}}, declareLost(s)...)
	case s.isDeciding(plan.CodeCopiesAwaitStore):
		return copiesAwaitStore(s)
	case s.some(holdsUpRecovery):
		return freeSpace(s)
	case s.isDeciding("survivor_awaited") && s.isDeciding(survivorRefuses...):
		return nodeActions(s)
	case searchError(s) != "":
		return append([]Action{{Text: "Fix the error that keeps the recovery from reading the backups:", Error: searchError(s)},
			watch("The recovery then continues by itself. Follow it:")}, nodeActions(s)...)
	case s.isDeciding(recovering...) || s.some(func(n Node) bool { return n.decides(plan.VerbRecover) }):
		return append([]Action{watch("A recovery is under way. Leave the agents running, and follow it:")}, nodeActions(s)...)
	case f.Code == CodeFatalEntry:
		return append([]Action{say("If you know which client was writing when etcd first crashed, stop it, or it may send the request again.")}, beforeEntry(s)...)
	case s.isDeciding(plan.CodeDeadlocked):
		return append(lastingFaults(s), deadlock(s)...)
	case onlyStalledRespond(s):
		return []Action{say("This agent is stalled, so it cannot tell whether the cluster has quorum. Ask another node's agent, and check this machine's disk and CPU.")}
	}
	all := lastingFaults(s)
	if who := s.who(func(n Node) bool { return n.Loading && n.PeerRejects == "" }); who != "" {
		all = append(all, watch("Leave etcd running on "+who+": a restart would load the database again. If it uses neither CPU nor disk, read its log. Follow it:"))
	}
	if who := s.who(Node.Unresponsive); who != "" {
		all = append(all, Action{Text: "Bring back " + who + " with the data on disk: check the machines, their quorate service and the network. " +
			"That loses nothing, and the cluster resumes by itself."})
	}
	all = append(append(all, nodeActions(s)...), declareLost(s)...)
	if all == nil {
		return []Action{watch("Allow a few seconds for an election. If no leader appears, check that the members reach each other's peer port (2380 by default). Follow it:")}
	}
	return all
}

// onlyStalledRespond reports that the status has no current facts: the silence of the others may be this node's own fault.
func onlyStalledRespond(s Status) bool {
	responding := slices.DeleteFunc(slices.Clone(s.Nodes), Node.Unresponsive)
	return len(responding) > 0 && !slices.ContainsFunc(responding, func(n Node) bool { return n.Stall == "" })
}

const fromCopyCommand = "quorate recover --from-copy --wait"

func lostCommand(lost []string) string {
	return "quorate recover --lost " + human.ShellWord(strings.Join(lost, ",")) + " --wait"
}

// asOffered is the recovery that a decision with that code offers, or nothing.
func (s Status) asOffered(code plan.Code, condition string) []Action {
	if n, offers := cluster.First(s.Nodes, func(n Node) bool { return n.Code == code && len(n.GiveUp) > 0 }); offers {
		return []Action{risky(condition, lostCommand(n.GiveUp))}
	}
	return nil
}

// deadlock is the next step when every remaining member responds. The causes that cost nothing to fix come first.
func deadlock(s Status) []Action {
	all := append([]Action{{Text: "Every remaining member responds, but they form no quorum (`members_deadlocked`). Check that they reach each other's peer port (2380 by default), " +
		"and fix any error that status shows for etcd. That loses nothing."}}, nodeActions(s)...)
	return append(all, s.asOffered(plan.CodeDeadlocked, "Only if disks were reverted, their logs may conflict. Leave every agent running, and continue from the newest log. "+
		"The other members quarantine their data and report its writes as possibly lost. The command asks first:")...)
}

// declareLost is the recovery and its condition, or nothing if no recovery would help.
func declareLost(s Status) []Action {
	lost := lostMembers(s)
	failsToRestore := s.some(func(n Node) bool { return n.restores() && n.Error != "" })
	if len(lost) == 0 || failsToRestore {
		return nil
	}
	command, loses := lostCommand(lost), ""
	if s.Find(CodeStoreFailing).Variant == onlyCopyLeft {
		command, loses = fromCopyCommand, ", and the cluster's store is lost too"
	} else if why := storeError(s); why != "" {
		return []Action{{Text: "A recovery without them needs the store. Restore access to it, and ask again. It fails with:", Error: why},
			{Text: "If the store is permanently lost too, read this:", Command: "quorate manual rare-incidents#the-store-is-lost-with-a-majority"}}
	}
	return append(slices.Concat(doubtfulBackups(s), resume(s)), Action{Command: command, Risky: true,
		Text: "Only if " + neverReturn(lost) + loses + ", recover without them. Do not do this if they are only restarting or cut off: " +
			"writes that only they hold are lost, and they could run on as a second cluster. The command shows what would be lost, and asks first:"})
}

// doubtfulBackups warns that a recovery may not get from the store what the operator expects.
func doubtfulBackups(s Status) []Action {
	if code, found := cluster.First([]Code{CodeBackupDamaged, CodeRestoreTestFailing, CodeEtcdUnsupported}, s.Has); found {
		return []Action{say("Before you order a recovery, read the finding `" + string(code) + "` below. A recovery may need the backups, and they may not restore.")}
	}
	return nil
}

// searchError is the error of an agent whose recovery waits for the backups, or "".
func searchError(s Status) string {
	searching := []plan.Code{"survivor_backups_unread", "backup_search", "named_backup_unverified"}
	n, _ := cluster.First(s.Nodes, func(n Node) bool { return n.Error != "" && slices.Contains(searching, n.Code) })
	return n.Error
}

// storeError is why the store fails, if it does for every responding agent.
func storeError(s Status) (why string) {
	for _, n := range s.Nodes {
		if !n.Unresponsive() && n.StoreError == "" {
			return ""
		}
		why = cmp.Or(why, n.StoreError)
	}
	return why
}

// lostMembers are the members that a recovery would have to declare lost. An agent's own
// decision knows best, and a refusal without a plain command needs the runbook.
func lostMembers(s Status) (lost []string) {
	if n, offers := cluster.First(s.Nodes, func(n Node) bool { return len(n.GiveUp) > 0 }); offers {
		return n.GiveUp
	}
	remaining := 0
	for _, n := range s.Nodes {
		manual := slices.Contains(manualOnly, n.Code)
		switch wiped := manual && n.Health == "down" && n.Epoch == 0; {
		case n.decides(plan.VerbRefuse) && !manual, n.Code == "disk_behind": // of 0.5.0, which names the members only to people
			return nil
		case n.Unresponsive() || wiped:
			lost = append(lost, n.Name)
		case n.Votes() && (n.Epoch > 0 || n.Health != "down" || n.Code == "disk_unread"):
			remaining++
		}
	}
	if remaining >= cluster.Quorum(s.Voters) {
		return nil
	}
	return lost
}

func neverReturn(lost []string) string {
	return "the machines or disks of " + strings.Join(lost, ", ") + " will never come back"
}

func beforeEntry(s Status) []Action {
	text := "Then continue from just before that entry"
	if s.Fatal.Lost != "" {
		text = "Start the unresponsive members first, and ask again. Only if " + neverReturn(strings.Split(s.Fatal.Lost, ",")) + ", continue without them from just before that entry"
	}
	return append(resume(s), risky(text+". The command shows what would be lost, and asks first:", s.Fatal.Command()))
}

func resume(s Status) []Action {
	if s.Lock == nil {
		return nil
	}
	return []Action{risky("No recovery starts while maintenance is paused. If one is needed, check with "+s.Lock.Holder+", who paused it, and end the pause:", resumeCommand)}
}
