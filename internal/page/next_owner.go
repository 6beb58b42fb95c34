package page

import "github.com/quorate/quorate/internal/control"

var (
	ownersOutage = []Action{
		say("Bring back the members with the tool that runs etcd. With --backup-only, quorate starts none. Members without an agent may still have quorum: check them with `etcdctl endpoint health`."),
		{Text: "If the data is permanently lost, export the newest stored state, and restore it with etcd's own tools:", Command: "quorate backup export snapshot.db", Local: true}}
	ownersMembers = []Action{
		say("Repair, restart or replace the member with the tool that runs etcd. With --backup-only, quorate does not. Backups continue while a member with an agent is healthy.")}
	ownersAgents = []Action{watch("One of the agents takes over the backups within a few seconds. Follow it:")}
)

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
		say("Check the network between the members: a link that drops large packets has this effect. `etcdctl move-leader` moves leadership to a better connected voter.")},
	control.CodeEtcdAlarm: {
		say("With --backup-only, quorate clears no alarm. For NOSPACE, run `etcdctl compact` and `etcdctl defrag`. For CORRUPT, replace that member. Then run `etcdctl alarm disarm`.")},
	control.CodePeerOtherCluster: {say("That member runs on another cluster's data. If you are restoring etcd, restore that member too.")},
}
