package status

import "github.com/quorate/quorate/internal/cluster"

// The variants of CodeStoreFailing.
const (
	storeDown        Variant = "unavailable"
	storeFull        Variant = "full"
	logUnsent        Variant = "log_unsent"
	leaderLacksStore Variant = "for_leader"
	ledgerDown       Variant = "ledger"
	copyStandsIn     Variant = "copy_stands_in"
	logGoesToCopy    Variant = "log_goes_to_copy"
	onlyCopyLeft     Variant = "only_copy_left"
)

const onlyOnDisks = "New writes exist only on the members' disks, and would be lost with them."

// backupEntries are about the backups, and the stores that hold them.
var backupEntries = []entry{{
	code:    CodeHistoryDiverged,
	when:    func(f facts) []sighting { return because(f.leader.Diverged) },
	section: "operate/disk-faults.md#histories",
	summary: "The cluster's data does not match its backups, as happens when disks are rolled back to an older state.",
	effect:  "Clients may no longer see some writes, which the earlier backups still hold. New writes are not backed up until the next snapshot.",
	steps: fixed{
		snapshotNow("Take a snapshot, so that backups continue. The earlier backups are kept:"),
		{Text: "Then run status again. It names the earlier backups, from which you can restore any writes that are missing:", Command: "quorate status"}},
	headline:     "etcd's history differs from the stored one",
	stopsBackups: true,
}, {
	code:     CodeStoreChanged,
	when:     facts.storeChange,
	meaning:  "the agents use different stores, or a new one that needs a snapshot; every agent needs the same `--store`",
	section:  "configure/object-stores.md#move-to-another-store",
	summary:  "The backup store has been changed, and the new one has no snapshot yet.",
	effect:   "The cluster cannot be restored from the new store until it has one. {clients}",
	steps:    fixed{say("Keep the earlier store: its backups are not copied to the new one."), snapshotNow("Take a snapshot in the new store:")},
	headline: "the change of store is not complete",
	variants: []variant{{
		name:    "stores_differ",
		is:      func(_ Status, f Finding) bool { return len(f.Details) > 1 }, // one for each store
		summary: "The agents are not all using the same backup store.",
		effect:  "The backups are split between the stores, so neither may restore the latest writes. {clients}",
		steps: fixed{
			restarting("If someone is moving the cluster to a new store, set --store to that one on every agent. If not, undo the change. Restart the changed agents one at a time."),
			say("Keep both stores: each may hold backups that the other lacks."),
			snapshotNow("Once the agents agree, take a snapshot:")},
	}},
}, {
	code:     CodeStoreRolledBack,
	when:     facts.storeLoss,
	summary:  "Backups have disappeared from the store.",
	effect:   "Until the next snapshot, a restore would give older data than you expect. The data on the members' disks is not affected. {clients}",
	steps:    fixed{say("Find what deleted or reverted data in the store, such as a lifecycle rule, and stop it."), snapshotNow("Then take a new snapshot:")},
	headline: "the store has lost backups",
}, {
	code:     CodeDependencyMissing,
	when:     facts.missingDependencies,
	meaning:  "a node [runs without](configure/agent.md#starting-with-data) a key, a password, credentials, its store's mount or its health port; `nodes[].unavailable` names which",
	summary:  "The agent on {nodes} is running without something that it needs.",
	effect:   "That agent may be unable to take or restore backups. It keeps trying, and does not stop etcd for this.",
	steps:    fixed{doctor("Fix the error above. The agent needs no restart, unless you change a setting. Then check that machine:")},
	headline: "an agent lacks a store, a key or a password",
}, {
	code:     CodeStoreFailing,
	when:     facts.failingStore,
	meaning:  "the store does not answer, uploads fail, or one member cannot use it; or the ledger's ConfigMaps cannot be read or written",
	advice:   "restore access to the store, or to [the ledger's ConfigMaps](reference/rare-incidents.md#the-ledgers-configmaps)",
	section:  "runbook.md#backups-are-failing",
	summary:  "Requests to the backup store fail.",
	effect:   "New writes may exist only on the members' disks, and a member that fails might not be replaced. {clients}",
	steps:    chosen(restoreStore),
	headline: "requests to the store fail",
	variants: []variant{{
		name:    storeDown,
		summary: "The backup store has been unavailable since {time}.",
		effect:  onlyOnDisks + " A member that fails might not be replaced. {clients}",
	}, {
		name:    storeFull,
		summary: "The backup store has been full since {time}.",
		effect:  onlyOnDisks + " {clients}",
	}, {
		name:    logUnsent,
		summary: "The agent on {nodes} cannot back up new writes.",
		effect:  onlyOnDisks + " {clients}",
	}, {
		name:    leaderLacksStore,
		summary: "The leader's agent, on {nodes}, has been unable to use the backup store since {time}.",
		effect:  "Another agent still backs up new writes, but snapshots and the replacement of members can stop. {clients}",
	}, {
		name:    ledgerDown,
		summary: "The agents have been unable to use their record of the cluster (the ledger) since {time}.",
		effect:  "The ledger is kept in Kubernetes ConfigMaps. Without it, a member that fails might not be replaced, and a recovery might not start. {clients}",
	}, {
		name:    copyStandsIn,
		summary: "The first backup store has been unavailable since {time}.",
		effect:  "Backups go to the second store meanwhile. But the first also holds the member list, so a member that fails is not replaced. {clients}",
	}, {
		name:    logGoesToCopy,
		summary: "New writes cannot be saved in the first backup store.",
		effect:  "They go to the second store meanwhile. {clients}",
	}, {
		name:    onlyCopyLeft,
		is:      func(s Status, f Finding) bool { return s.Stores != nil && f.Nodes == nil }, // a node reports each of the others
		summary: "The first backup store is unavailable or empty, but the second store has this cluster's backups.",
		effect:  "A recovery needs the first store, unless you tell it to use the second.",
	}, {
		name:    "for_member",
		is:      func(s Status, _ Finding) bool { return s.Store == "" },
		summary: "The agent on {nodes} cannot use the backup store.",
		effect:  "Backups depend on the other agents until it can, and a rolling restart may wait for it. {clients}",
		steps:   fixed{doctor("Restore access to the store on that machine. To see the error, run its checks:")},
	}},
}, {
	code:    CodeStoreUnconditional,
	when:    firstReported(func(r *cluster.Report) string { return r.StoreUnfit }),
	section: "configure/object-stores.md#requirements",
	summary: "The backup store cannot be used as a lock, because its conditional writes are not reliable.",
	effect:  "Backups still work. But automatic recovery needs that lock and is off, so after a loss of quorum you must recover by hand. {clients}",
	steps: fixed{
		say("Upgrade the store's software, or move to a store whose create-if-absent is atomic."),
		restarting("Then restart the agents one at a time, so that they test it again.")},
	headline: "the store's conditional writes are unsafe",
}, {
	code:    "store_immutable",
	when:    facts.forbiddenOverwrites,
	section: "configure/object-stores.md#retention-policies",
	summary: "The backup store forbids overwrites, so the agents cannot update the member list in it.",
	effect:  "Backups still work. But no member is added or replaced, even if one fails. {clients}",
	steps:   fixed{doctor("The member list is in the cluster's ledger/ folder in the bucket. Exempt that folder from the retention policy, or use another store. Then check the store:")},
}, {
	code:         "shipping_stopped",
	when:         func(f facts) []sighting { return because(whyShippingStopped(f.reports)) },
	meaning:      "committed writes do not reach the store: an upload is 7 s late, or the first snapshot is a minute late",
	section:      "runbook.md#backups-are-failing",
	summary:      "New writes are not reaching the backup store.",
	effect:       onlyOnDisks + " {clients}",
	steps:        fixed{doctor("Check the store and the network:"), snapshotNow("Once you have fixed the cause, take a snapshot:")},
	headline:     "new writes do not reach the store",
	stopsBackups: true,
	causes:       []Code{CodeStoreFailing},
	sameEffect:   []Variant{storeDown, storeFull, logUnsent},
}, {
	code:     "snapshots_failing",
	when:     firstReported(func(r *cluster.Report) string { return r.BackupFails }),
	meaning:  "two snapshots in a row have failed, one would have filled etcd's disk, or an agent's etcd user lacks the root role",
	summary:  "Snapshots fail on {nodes}.",
	effect:   "The newest snapshot gets older, so a restore takes longer, and might lack recent writes. {clients}",
	steps:    fixed{snapshotNow("Fix the cause above, then take a snapshot:")},
	headline: "snapshots fail",
	causes:   []Code{CodeStoreFailing},
}, {
	code:    "backup_keys_changed",
	when:    func(f facts) []sighting { return because(f.leader.KeysChanged) },
	section: "backup/backups.md#replace-the-keys",
	summary: "The newest snapshot was made with other backup keys than the agents have now.",
	effect:  "Until the next snapshot, a restore or a recovery may need the earlier keys. {clients}",
	steps: fixed{
		snapshotNow("Keep the earlier key files. Take a snapshot with the new keys:"),
		doctor("If this finding stays after that, the leader's public and private keys do not match. Check them:")},
	headline: "the backup keys have changed",
}, {
	code:     CodeEtcdUnsupported,
	when:     onNodes(Node.whyTooOld),
	meaning:  "a member's etcd is older than 3.4, so its backups may not restore",
	section:  "operate/rolling-restarts.md#upgrade-etcd",
	summary:  "etcd on {nodes} is too old for quorate.",
	effect:   "The backups that quorate takes may not restore. {clients}",
	steps:    fixed{restarting("Upgrade etcd, one minor version at a time."), say("Until then, take snapshots of your own with that version's etcdctl.")},
	headline: "this version of etcd is not supported",
}, {
	code:    CodeBackupDamaged,
	when:    facts.damagedBackups,
	section: "runbook.md#backups-are-failing",
	summary: "A restore test found damaged data in the backup store.",
	effect:  "A restore or a recovery that needs this backup may fail, or give older data. The data on the members' disks is not affected.",
	steps: fixed{
		{Text: "Find out which backups are damaged:", Command: "quorate backup verify --all", Local: true},
		snapshotNow("Take a new snapshot. This finding clears when that passes its restore test:")},
	headline: "a restore test found damage",
}, {
	code:     CodeRestoreTestFailing,
	when:     firstReported(func(r *cluster.Report) string { return r.Untested }),
	meaning:  "restore tests cannot finish, or lack [space or memory](backup/backups.md#space-and-memory)",
	summary:  "The automatic restore tests cannot finish on {nodes}.",
	effect:   "No damage has been found, but nothing shows that the recent backups can be restored. {clients}",
	steps:    fixed{verify("Fix the cause above, then repeat the restore test:")},
	headline: "restore tests fail",
	causes:   []Code{CodeStoreFailing},
}, {
	code:     CodeCopyBehind,
	when:     facts.lateCopy,
	meaning:  "the second store fails, or lacks writes from 10 s ago or a snapshot from 15 minutes ago; or an agent has not followed a switch to it",
	summary:  "The second backup store (--backup-copy) is not up to date.",
	effect:   "If you lost the cluster and the first store together, a restore could lack recent writes. {clients}",
	steps:    fixed{doctor("Fix the cause above. The second store then catches up by itself. Check both stores:")},
	headline: "the second store is behind",
}}
