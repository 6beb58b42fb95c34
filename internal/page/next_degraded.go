package page

import "github.com/quorate/quorate/internal/control"

func say(text string) Action { return Action{Text: text} }

func doctor(text string) Action { return Action{Text: text, Command: "quorate doctor", Local: true} }

func verify(text string) Action {
	return Action{Text: text, Command: "quorate backup verify --deep", Local: true}
}

func snapshotNow(text string) Action { return Action{Text: text, Command: "quorate backup create"} }

// actions are the next steps for the codes of a degraded cluster that need no more than the code.
var actions = map[control.Code][]Action{
	control.CodeWritesLost: {
		say("Look at the lost writes with the command that status names, and put back those that you need."),
		{Text: "Only when you need none of them any more, acknowledge the loss:", Command: "quorate acknowledge"}},
	control.CodeNodeStalled: {say("Repair or unfreeze the stalled node's disk, or replace the machine. The node returns by itself when its disk does.")},
	control.CodeClientsRefused: {
		say("Close idle connections to that member, or raise its limit of open files. If it has few connections, check its certificate and firewall.")},
	control.CodeWritesStuck: {
		say("Check the network between the members: a link that drops large packets has this effect. Leadership moves to a better connected voter by itself, unless maintenance is paused.")},
	control.CodeAgentStarting: {watch("This agent has just started. Ask again in a few seconds:")},
	control.CodeNoLeaderAgent: {say("Start the agent on the leader's machine. etcd keeps serving, but no member is added or replaced until then.")},
	control.CodeTooFewVoters:  {say("Start an agent on another machine, with the same settings. It joins by itself. If one is already joining, wait for it.")},
	control.CodeHistoryDiverged: {
		say("The leader's agent takes the next snapshot by itself, unless maintenance is paused. Find out whether disks were reverted, and whether writes were lost."),
		snapshotNow("During a pause, take the snapshot yourself:")},
	control.CodeStoreRolledBack: {
		say("Find what deleted or reverted data in the store, such as a lifecycle rule, and stop it."), snapshotNow("Then take a new snapshot:")},
	control.CodeStoreFailing: {
		doctor("Restore access to the store. etcd keeps serving, but new writes may exist only on the members' disks. On the node that reports it, check the store:"),
		snapshotNow("When it works again, take a snapshot:")},
	control.CodeStoreUnconditional: {
		say("Upgrade or replace the store with one whose create-if-absent is atomic. Then restart the agents one at a time. Automatic recovery is off until then.")},
	control.CodeShippingStopped: {
		doctor("New writes exist only on the members' disks. On the leader's machine, check the store:"), snapshotNow("Then take a snapshot:")},
	control.CodeSnapshotsFailing: {snapshotNow("Fix the cause that status names, then take a snapshot:")},
	control.CodeCopyBehind:       {doctor("Fix the cause that status names. The second store then catches up by itself. On the leader's machine, check both stores:")},
	control.CodeBackupDamaged: {
		verify("Find out what is damaged:"), snapshotNow("The code clears when a newer snapshot passes its restore test. To take one now:")},
	control.CodeRestoreTestFailing: {verify("Fix the cause that status names, then repeat the restore test:")},
	control.CodeEtcdAlarm: {
		say("The leader's agent clears NOSPACE and CORRUPT alarms by itself, unless maintenance is paused. If the alarm stays, its decision says what it needs.")},
	control.CodeDiskClone: {
		say("Make sure that the original member is healthy. Then stop the agent on the clone, move its data directory to a safe place, and start it again: it joins as a new node.")},
	control.CodeVoterImpaired: {doctor("Fix the disk or the network of the voter that status names. On that machine, measure both:")},
	control.CodeCannotStart: {
		doctor("Leave the old etcd running, and fix the cause that status names. On that machine, repeat the checks:")},
	control.CodeDiscoveryFailing: {doctor("Fix the discovery provider, or the agent's access to it. On that machine, test it:")},
	control.CodeDNSFailing: {
		{Text: "Fix the agent's access to the DNS provider. On the leader's machine, see which records differ:", Command: "quorate dns plan", Local: true}},
	control.CodeLogUnpruned:        {verify("The stored log is pruned only after a restore test passes. Find out why none does:")},
	control.CodeCertificateRenewal: {say("Replace the certificate files that status names before they expire.")},
	control.CodePeerOtherCluster:   {say("Correct --peers so that it lists only this cluster's machines, or correct --cluster on the other machine. Leave its data alone.")},
	control.CodeTLSRejected:        {doctor("Give every node a certificate that names its address, from a CA that all nodes trust. On each node that status names, check the files:")},
}
