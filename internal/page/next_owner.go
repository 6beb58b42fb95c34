package page

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

var (
	ownersOutage = []Action{
		say("Bring back the members with the tool that runs etcd. With --backup-only, quorate starts none."),
		{Text: "If the data is permanently lost, restore the newest stored state. Begin on one member, which prints the command for the others:", Command: "quorate restore --in-place", Local: true}}
	ownersMembers = []Action{
		say("Repair, restart or replace the member with the tool that runs etcd, such as systemd or kubeadm. With --backup-only, quorate repairs nothing. Backups continue while a member with an agent is healthy.")}
	ownersAgents = []Action{watch("One of the agents takes over the backups within a few seconds. Follow it:")}
)

// ownersNext returns nil if the usual next step applies. It offers no restore while unchecked members could have quorum.
func ownersNext(s control.Status, f control.Finding) []Action {
	check := Action{Text: "The members that are not checked may still have quorum. To find out, run this on their machines:", Command: "etcdctl endpoint health"}
	restart := say("Bring back etcd on the agent's machine, with the tool that runs etcd. Backups then continue by themselves. " +
		"To keep them going while a member is down, run an agent beside every member.")
	if f.Nodes != nil { // the agent has said why
		restart.Text = "Fix the cause above. If etcd is down, bring it back with the tool that runs it. Backups then continue by themselves."
	}
	isStopped := f.Code == control.CodeNotBackedUp && s.BackupsStopped != ""
	isOutage := s.State == control.NoQuorum && f.Code == s.Code
	mayHaveQuorum := 2*s.Unchecked > s.Voters || slices.ContainsFunc(s.Nodes, control.Node.Unresponsive) // earlier releases check none
	switch {
	case s.OnlyCompares(f):
		return []Action{watch("Wait: this usually takes half a minute. Follow it:"), doctor("If it lasts, check that machine's access to the store:")}
	case isStopped && s.Unchecked > 0 && !s.Proven:
		return []Action{restart, check}
	case isStopped:
		return []Action{restart}
	case f.Code == control.CodeEtcdAlarm:
		return ownersAlarmActions(f)
	case isOutage && mayHaveQuorum:
		return []Action{check, ownersOutage[0]}
	}
	return ownersActions[f.Code]
}

// ownersActions replace the next steps that rely on quorate's repairs, for a cluster that someone else runs.
var ownersActions = map[control.Code][]Action{
	control.CodeNoLeader:           ownersOutage,
	control.CodeQuorumLost:         ownersOutage,
	control.CodeVotersUnhealthy:    ownersMembers,
	control.CodeVoterImpaired:      ownersMembers,
	control.CodeAgentsUnresponsive: ownersAgents,
	control.CodeNoLeaderAgent:      ownersAgents,
	control.CodeLoginRejected:      actions[control.CodeLoginRejected],
	control.CodeTooFewVoters:       {say("Add a member with the tool that runs etcd, or remove --size from the agents.")},
	control.CodeQuorumSlow:         {say("The cluster is serving. Give it faster disks, or reduce the load.")},
	control.CodeWritesStuck: {
		say("Check the network between the members: a link that drops large packets has this effect."),
		{Text: "Until it is repaired, move leadership to a better connected voter. Replace ID with that voter's member ID:", Command: "etcdctl move-leader ID"}},
	control.CodePeerOtherCluster: {say("That member runs on another cluster's data. If you are restoring etcd, restore that member too.")},
}

// afterDataLoss gives the command that brings back the last good backup.
func afterDataLoss(s control.Status) []Action {
	if s.IsRestoredSinceLoss() { // to restore again would drop the writes since then
		return []Action{{Text: "Check that etcd has the right data, and then acknowledge the loss:", Command: "quorate acknowledge"}}
	}
	loss, _ := cluster.LostData(s.Losses)
	at := " --at " + cmp.Or(loss.Path, "POINT")
	back := Action{Text: "Restore the last good backup. Run this on one member: it says how to stop etcd, asks before it changes anything, " +
		"and prints the command for the other members.", Command: "quorate restore --in-place" + at, Local: true}
	if !s.BackupOnly {
		back = Action{Text: "Take the cluster back to the last good backup:", Command: "quorate rewind" + at}
	}
	return []Action{back, {Text: "Only when etcd has the right data, acknowledge the loss:", Command: "quorate acknowledge"}}
}
