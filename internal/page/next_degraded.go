package page

import "github.com/quorate/quorate/internal/control"

func say(text string) Action { return Action{Text: text} }

const (
	doctorCommand = "quorate doctor"
	addMachine    = "Start an agent on another machine, with the same settings. It joins by itself."
)

func doctor(text string) Action { return Action{Text: text, Command: doctorCommand, Local: true} }

func verify(text string) Action {
	return Action{Text: text, Command: "quorate backup verify --deep", Local: true}
}

func snapshotNow(text string) Action { return Action{Text: text, Command: "quorate backup create"} }

// actions are the next steps for the codes of a degraded cluster that need no more than the code.
var actions = map[control.Code][]Action{
	control.CodeTwoClusters: {
		say("Decide which cluster your clients should use, and stop the agents and etcd of the other. Keep its data. If it is a recovery drill, cut it off from this network.")},
	control.CodeNotBackedUp: {watch("Fix the cause that status names, or wait for the first snapshot. etcd itself is not affected. Follow it:")},
	control.CodeWritesLost: {
		say("Look at the lost writes with the command that status names, and put back those that you need."),
		{Text: "Only when you need none of them any more, acknowledge the loss:", Command: "quorate acknowledge"}},
	control.CodeNodeStalled: {say("Repair or unfreeze the stalled node's disk, or replace the machine. The node returns by itself when its disk does.")},
	control.CodeClientsRefused: {
		say("Close idle connections to that member, or raise its limit of open files. If it has few connections, check its certificate and firewall.")},
	control.CodeWritesStuck: {
		say("Check the network between the members: a link that drops large packets has this effect. Leadership moves to a better connected voter by itself, unless maintenance is paused."),
		say("If disks were reverted, the members' logs may conflict. Restart the leader's etcd then. If no quorum forms, status shows the command that ends the deadlock a minute later.")},
	control.CodeLoginRejected: {
		say("Correct the agents' login: put the password of --etcd-user in each --etcd-password-file. The agents read that file again by themselves.")},
	control.CodeBackupKeysChanged: {
		say("Keep the earlier keys: a restore may need them until the next snapshot. The leader's agent takes one by itself, unless maintenance is paused."),
		snapshotNow("To take it now:"), doctor("If the code stays after that, the leader's keys do not belong together. Check them:")},
	control.CodeAgentStarting: {watch("This agent has just started. Ask again in a few seconds:")},
	control.CodeNoLeaderAgent: {say("Start the agent on the leader's machine. etcd keeps serving, but no member is added or replaced until then.")},
	control.CodeTooFewVoters:  {say(addMachine + " If one is already joining, wait for it.")},
	control.CodeQuorumSlow: {
		doctor("The cluster is serving, so it needs no recovery or restart. Give it faster disks, or reduce the load. Measure a slow machine's disk and network:")},
	control.CodeHistoryDiverged: {
		say("The leader's agent takes the next snapshot by itself, unless maintenance is paused. Find out whether disks were reverted, and whether writes were lost."),
		snapshotNow("During a pause, take the snapshot yourself:")},
	control.CodeStoreChanged: {
		say("If the agents differ, give each the same --store, and restart them one at a time. Keep the earlier store: its backups are not copied."),
		snapshotNow("The leader's agent then takes a snapshot by itself, unless maintenance is paused. To take it now:")},
	control.CodeStoreRolledBack: {
		say("Find what deleted or reverted data in the store, such as a lifecycle rule, and stop it."), snapshotNow("Then take a new snapshot:")},
	control.CodeStoreFailing: {
		doctor("Restore access to the store, or add space if it is full. etcd keeps serving, but new writes may exist only on the members' disks. Check the store from the node that reports it:"),
		snapshotNow("When it works again, take a snapshot:")},
	control.CodeStoreUnconditional: {
		say("Upgrade or replace the store with one whose create-if-absent is atomic. Then restart the agents one at a time. Automatic recovery is off until then.")},
	control.CodeStoreImmutable: {
		doctor("Exempt the cluster's ledger from the bucket's retention policy, or use another store. No member is replaced until then. Check the store:")},
	control.CodeShippingStopped: {
		doctor("New writes exist only on the members' disks. Check the store from the leader's machine:"), snapshotNow("Then take a snapshot:")},
	control.CodeSnapshotsFailing: {snapshotNow("Fix the cause that status names, then take a snapshot:")},
	control.CodeCopyBehind:       {doctor("Fix the cause that status names. The second store then catches up by itself. Check both stores from the leader's machine:")},
	control.CodeEtcdUnsupported: {
		say("Upgrade etcd, one minor version at a time. Until then, keep snapshots of your own with that version's etcdctl: quorate's backups may not restore.")},
	control.CodeBackupDamaged: {
		{Text: "Find out what is damaged:", Command: "quorate backup verify --all", Local: true}, snapshotNow("The code clears when a newer snapshot passes its restore test. To take one now:")},
	control.CodeRestoreTestFailing: {verify("Fix the cause that status names, then repeat the restore test:")},
	control.CodeDiskFull:           {say("Free space on that disk, or enlarge it. Leave the files in etcd's member directory alone.")},
	control.CodeEtcdAlarm: {
		say("The leader's agent clears NOSPACE and CORRUPT alarms by itself, unless maintenance is paused. If the alarm stays, its decision says what it needs.")},
	control.CodeDiskClone: {
		say("Make sure that the original member is healthy. Then stop the agent on the clone, move its data directory to a safe place, and start it again: it joins as a new node.")},
	control.CodeVoterImpaired: {doctor("Fix the disk or the network of the voter that status names. Measure both there:")},
	control.CodeCannotStart: {
		doctor("Leave the old etcd running, and fix the cause that status names. Repeat the checks there:")},
	control.CodeDiscoveryFailing: {doctor("Fix the discovery provider, or the agent's access to it. Test it from that machine:")},
	control.CodeDNSFailing: {
		watch("Fix the access of the leader's agent to the DNS provider. It then updates the records by itself. Follow it:")},
	control.CodeLogUnpruned:        {verify("The stored log is pruned only after a restore test passes. Find out why none does:")},
	control.CodeCertificateRenewal: {say("Replace the certificate files that status names before they expire.")},
	control.CodeDependencyMissing:  {doctor("Restore the file, the mount or the credentials that status names, or free the port. The agent needs a restart only for a changed setting. Check them on that machine:")},
	control.CodeFlagsRefused:       {doctor("Correct or remove the etcd flag that status names, and restart the agent if the flag is on its command line. etcd keeps serving with its earlier flags. Try the corrected ones:")},
	control.CodeAuthOff:            {say("The flag acts only at bootstrap. Create etcd's users and enable authentication with etcdctl, or remove the flag. The agents check once a minute.")},
	control.CodeAuthPending:        {watch("The leader's agent enables authentication in a new cluster by itself. Keep clients away until then, and ask again in a few seconds:")},
	control.CodePeerOtherCluster:   {say("Correct --peers so that it lists only this cluster's machines, or correct --cluster on the other machine. Leave its data alone.")},
	control.CodeJobFailing:         {watch("Fix the cause that status names. etcd keeps serving, and the agent retries the job by itself. Follow it:")},
	control.CodeTLSRejected:        {doctor("Give every node a certificate that names its address, from a CA that all nodes trust. Check the leader's files and connections:")},
}
