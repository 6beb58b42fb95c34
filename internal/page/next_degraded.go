package page

import "github.com/quorate/quorate/internal/control"

func say(text string) Action { return Action{Text: text} }

const (
	doctorCommand   = "quorate doctor"
	resumeCommand   = "quorate resume --force"
	snapshotCommand = "quorate backup create"
	addMachine      = "Start an agent on another machine, with the same settings. It joins by itself."
)

func doctor(text string) Action { return Action{Text: text, Command: doctorCommand, Local: true} }

func verify(text string) Action {
	return Action{Text: text, Command: "quorate backup verify --deep", Local: true}
}

func snapshotNow(text string) Action { return Action{Text: text, Command: snapshotCommand} }

// restarting marks an action that restarts members.
func restarting(text string) Action { return Action{Text: text, restarts: true} }

// byAgent marks an action that relies on the leader's agent. withPause adds that a pause stops it.
func byAgent(a Action) Action {
	a.awaitsAgent = true
	return a
}

// storeActions are the next step for CodeStoreFailing.
func storeActions(s control.Status, f control.Finding) []Action {
	isFromCurrentAgent := f.Nodes != nil
	switch {
	case s.Store == "" && f.Details == nil: // only some members fail, and their reports have no error
		return []Action{doctor("Restore access to the store on that machine. To see the error, run its checks:")}
	case isFromCurrentAgent && s.StoreURL == "": // there is no store, so it is the ledger that fails
		return []Action{say("Restore the pods' access to the ConfigMaps in their namespace: check the Kubernetes API server, the pods' Role and the namespace's quota.")}
	}
	return actions[f.Code]
}

// storesDiffer is the next step while the agents use different stores.
var storesDiffer = []Action{
	restarting("If someone is moving the cluster to a new store, set --store to that one on every agent. If not, change the odd agent back. Restart the changed agents one at a time."),
	say("Keep both stores: each may hold backups that the other lacks."),
	snapshotNow("Once the agents agree, take a snapshot:")}

// actions are the next steps for the codes of a degraded cluster that need no more than the code.
var actions = map[control.Code][]Action{
	control.CodeTwoClusters: {
		say("If one of them is a recovery drill, stop it or cut it off from this network."),
		say("Otherwise keep the cluster that your clients have been writing to. If both have been, keep the one with the higher epoch: it was created later, by a recovery."),
		say("On the other cluster's machines, stop the quorate service and etcd. Keep their data.")},
	control.CodeNotBackedUp: {watch("Fix the cause above. Backups then continue by themselves. Follow it:")},
	control.CodeNodeStalled: {say("Check that machine's disk and its kernel log. Repair the disk, or replace the machine. The node returns by itself when its disk does.")},
	control.CodeClientsRefused: {
		say("If the error above is about TLS, correct that member's certificate. Otherwise check the firewall on its client port (2379 by default)."),
		say("If neither is the cause, etcd has probably used up its limit of open files. Stop the client that holds the most connections, or raise that limit.")},
	control.CodeWritesStuck: {
		byAgent(say("Check the network between the members, and its MTU: a link that drops large packets has this effect. If the leader's link is at fault, the agents choose another leader by themselves.")),
		say("If the network is fine, ask whether someone has restored a member's disk from a volume snapshot. If so, the members' logs may conflict: restart etcd on the leader, and run status again a minute later.")},
	control.CodeLoginRejected: {
		say("Put the right password in that agent's password file (--etcd-password-file). The agent reads the file again by itself.")},
	control.CodeBackupKeysChanged: {
		snapshotNow("Keep the earlier key files. Take a snapshot with the new keys:"),
		doctor("If this finding stays after that, the leader's public and private keys do not match. Check them:")},
	control.CodeAgentStarting: {watch("Ask again in a few seconds:")},
	control.CodeNoLeaderAgent: {say("Start the quorate service on the leader's machine.")},
	control.CodeTooFewVoters:  {say(addMachine + " If one is already joining, wait for it.")},
	control.CodeQuorumSlow: {
		doctor("Give the members faster disks, or reduce the load. A recovery or a restart does not help. Measure a slow machine's disk and network:")},
	control.CodeHistoryDiverged: {
		snapshotNow("Take a snapshot, so that backups continue. The earlier backups are kept:"),
		{Text: "Then run status again. It names the earlier backups, from which you can restore any writes that are missing:", Command: "quorate status"}},
	control.CodeStoreChanged: {
		say("Keep the earlier store: its backups are not copied to the new one."), snapshotNow("Take a snapshot in the new store:")},
	control.CodeStoreRolledBack: {
		say("Find what deleted or reverted data in the store, such as a lifecycle rule, and stop it."), snapshotNow("Then take a new snapshot:")},
	control.CodeStoreFailing: {
		doctor("Restore access to the store, or add space if it is full. Then check it:"),
		snapshotNow("When it works again, take a snapshot:")},
	control.CodeStoreUnconditional: {
		say("Upgrade the store's software, or move to a store whose create-if-absent is atomic."),
		restarting("Then restart the agents one at a time, so that they test it again.")},
	control.CodeStoreImmutable: {
		doctor("The member list is in the cluster's ledger/ folder in the bucket. Exempt that folder from the retention policy, or use another store. Then check the store:")},
	control.CodeShippingStopped: {
		doctor("Check the store and the network:"), snapshotNow("Once you have fixed the cause, take a snapshot:")},
	control.CodeSnapshotsFailing: {snapshotNow("Fix the cause above, then take a snapshot:")},
	control.CodeCopyBehind:       {doctor("Fix the cause above. The second store then catches up by itself. Check both stores:")},
	control.CodeEtcdUnsupported: {
		restarting("Upgrade etcd, one minor version at a time."), say("Until then, take snapshots of your own with that version's etcdctl.")},
	control.CodeBackupDamaged: {
		{Text: "Find out which backups are damaged:", Command: "quorate backup verify --all", Local: true},
		snapshotNow("Take a new snapshot. This finding clears when that passes its restore test:")},
	control.CodeRestoreTestFailing: {verify("Fix the cause above, then repeat the restore test:")},
	control.CodeDiskFull:           {say("Free space on that disk, or enlarge it. Leave the files in etcd's member directory alone.")},
	control.CodeDiskClone: {
		say("Make sure that the original member is healthy."),
		say("On the machine with the copy, stop the quorate service, move its data directory to a safe place, and start the service again. It then joins as a new node.")},
	control.CodeVoterImpaired: {doctor("Repair that machine's disk or network. Measure both there:")},
	control.CodeCannotStart: {
		doctor("Leave that etcd running, and fix the cause above. Then repeat the checks there:")},
	control.CodeDiscoveryFailing: {doctor("Fix the cause above, in the source that --peers names or in the agent's access to it. Then test it from that machine:")},
	control.CodeDNSFailing: {
		watch("Fix that agent's access to the DNS provider. It then updates the records by itself. Follow it:")},
	control.CodeLogUnpruned: {
		verify("Run a restore test, and fix the error that it shows:"), say("To prune the log without restore tests, set --backup-verify-interval 0.")},
	control.CodeCertificateRenewal: {say("Replace that certificate before it expires.")},
	control.CodeDependencyMissing: {
		doctor("Restore the file, the mount or the credentials named above, or free the port. The agent needs no restart, unless you change a setting. Then check that machine:")},
	control.CodeFlagsRefused: {
		restarting("Correct or remove the etcd flag named above, under etcd-flags in the agent's configuration file. If it is on the agent's command line instead, change it there and restart that agent."),
		doctor("Check that etcd accepts the corrected flags:"),
		{Text: "To apply them, restart the members one at a time:", Command: "quorate roll", restarts: true}},
	control.CodeAuthOff: {
		say("Create etcd's users and enable authentication with etcdctl: --etcd-enable-auth does that only in a new cluster. The agents notice within a minute."),
		say("If you do not want authentication, remove that flag instead.")},
	control.CodeAuthPending:      {watch("Keep clients away for now. The leader's agent enables authentication in a new cluster by itself. Ask again in a few seconds:")},
	control.CodePeerOtherCluster: {say("Remove that machine from --peers. If it should belong to this cluster, correct its --cluster setting instead. Leave its data alone.")},
	control.CodeJobFailing:       {watch("Fix the cause above. The agent then retries the job by itself. Follow it:")},
	control.CodeTLSRejected:      {doctor("Correct the certificates of the nodes named above: each must name its node's address, and come from a CA that all nodes trust. Then test the connections:")},
}
