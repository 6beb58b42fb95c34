package status

// The variants of CodeVotersUnhealthy.
const (
	healthUnknown Variant = "health_unknown"
	stopping      Variant = "stopping"
)

var (
	ownersMembers = fixed{say("Repair, restart or replace the member with the tool that runs etcd, such as systemd or kubeadm. " +
		"With --backup-only, quorate repairs nothing. Backups continue while a member with an agent is healthy.")}
	correctPassword = say("Put the right password in that agent's password file (--etcd-password-file). The agent reads the file again by itself.")
)

// memberEntries are about members that fail their clients, and about missing voters and agents.
var memberEntries = []entry{{
	code:    "node_stalled",
	when:    onNodes(func(n Node) string { return n.Stall }),
	section: "reference/rare-incidents.md#a-node-is-stalled",
	summary: "The agent on {nodes} is stuck, most likely because its disk hangs.",
	effect:  "Requests that clients send there may hang. This loses no data. {tolerance}",
	steps:   fixed{say("Check that machine's disk and its kernel log. Repair the disk, or replace the machine. The node returns by itself when its disk does.")},
}, {
	code:          "clients_refused",
	when:          onNodes(func(n Node) string { return n.RefusesClients }),
	meaning:       "a member votes, but new clients cannot connect to it; it is not ready",
	section:       "configure/agent.md#limits",
	summary:       "etcd on {nodes} accepts no new connections.",
	effect:        "Clients that are not connected yet must use another member. It still votes, and this loses no data.",
	steps:         fixed{watch("Fix the cause above. The agent keeps trying to connect, and this finding clears when it can. Follow it:")},
	sparesBackups: true,
}, {
	code:          CodeWritesStuck,
	when:          where(func(n Node) bool { return n.Health == stuck }),
	advice:        "check the network and its MTU; if a member's disk was reverted, restart the leader",
	section:       "runbook.md#etcd-is-slow",
	summary:       "Writes that are sent to {nodes} do not commit.",
	effect:        "Clients there can read, but their writes time out. Earlier writes are not affected.",
	steps:         chosen(afterStuckWrites),
	sparesBackups: true,
}, {
	code:       CodeLoginRejected,
	when:       where(func(n Node) bool { return n.Health == "denied" }),
	advice:     "correct the password file, or set a lost password",
	section:    "configure/security.md#a-lost-password",
	summary:    "etcd rejects the user or the password of the agent on {nodes}.",
	effect:     "That agent takes no backups and makes no repairs. {clients}",
	steps:      chosen(afterRejectedLogin),
	owners:     fixed{correctPassword},
	isComplete: true,
}, {
	code:          "agent_starting",
	when:          func(f facts) []sighting { return seenIf(f.isLearningOfOthers(), f.mute()...) },
	withQuorum:    true,
	summary:       "The agent that you asked has just started, and has not heard from {nodes} yet.",
	effect:        "This status may be incomplete for a few seconds. The cluster has quorum.",
	steps:         fixed{watch("Ask again in a few seconds:")},
	sparesBackups: true,
}, {
	code:          CodeVotersUnhealthy,
	when:          func(f facts) []sighting { return append(f.unhealthyVoters(), f.stoppingVoters()...) },
	withQuorum:    true,
	section:       "runbook.md#a-member-is-unhealthy",
	summary:       "etcd is down or unhealthy on {nodes}.",
	effect:        "The cluster still has quorum, but clients must use the other members. This loses no data. {tolerance}",
	steps:         chosen(bringBackVoters),
	owners:        ownersMembers,
	sparesBackups: true,
	variants: []variant{{
		name:    healthUnknown,
		summary: "The agent that you asked cannot see whether etcd on {nodes} is running.",
		effect:  "The cluster has quorum, and this loses no data. If etcd there is down, clients must use the other members.",
	}, {
		name:    stopping,
		summary: "The agent on {nodes} is stopping its etcd on purpose, as it does for a restart or a removal.",
		effect:  "Clients can use the other members, and this loses no data. Do not stop another voter until this one is back.",
	}},
}, {
	code:          "agents_unresponsive",
	when:          func(f facts) []sighting { return seenIf(f.mute() != nil && !f.Starting, f.mute()...) },
	withQuorum:    true,
	advice:        "start the service there, and check port 2378",
	summary:       "The quorate agent on {nodes} does not respond.",
	effect:        "The cluster still has quorum, and this loses no data. But if etcd exits there, it might stay down.",
	steps:         chosen(bringBackAgents),
	sparesBackups: true,
}, {
	code:          CodeNoLeaderAgent,
	when:          facts.idleLeader,
	withQuorum:    true,
	meaning:       "the agent beside etcd's leader has not taken charge of the cluster",
	summary:       "etcd on {nodes} is the leader, but its agent has not taken charge of the cluster.",
	effect:        "The cluster has quorum. But no member is added or replaced until that agent takes charge.",
	steps:         fixed{doctor("That is normal for a few seconds after an election. If it lasts, check that machine:")},
	owners:        fixed{watch("One of the agents takes over the backups within a few seconds. Follow it:")},
	sparesBackups: true,
	variants: []variant{{
		name:    "backup_only",
		is:      func(s Status, _ Finding) bool { return s.BackupOnly },
		summary: "No agent has taken charge of the snapshots yet.",
		effect:  "The cluster has quorum. {clients}",
	}},
}, {
	code:          CodeTooFewVoters,
	when:          facts.missingVoters,
	withQuorum:    true,
	meaning:       "fewer voters than `--size`",
	advice:        "add a machine; if one is waiting, see [A node does not join](runbook.md#a-node-does-not-join)",
	section:       "runbook.md#replace-the-machines",
	summary:       "The cluster has only {voters} of the {size} voters that --size asks for.",
	effect:        "The cluster has quorum, and this loses no data. {tolerance}",
	steps:         chosen(addVoters),
	owners:        fixed{say("Add a member with the tool that runs etcd, or remove --size from the agents.")},
	sparesBackups: true,
}, {
	code:          CodeQuorumSlow,
	when:          facts.slowMembers,
	withQuorum:    true,
	advice:        "find what is slow, and do not recover",
	section:       "runbook.md#etcd-is-slow",
	summary:       "etcd answers slowly on {nodes}.",
	effect:        "The cluster has quorum, and this loses no data. Clients wait longer, and some requests may time out.",
	steps:         chosen(speedUp),
	owners:        fixed{say("The cluster is serving. Give it faster disks, or reduce the load.")},
	sparesBackups: true,
}}
