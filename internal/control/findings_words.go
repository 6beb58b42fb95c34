package control

// This file has the wording of the findings. findings_explain.go chooses among it, and fills in the braces.
// Write for someone who was just woken and has not read the manual. The next steps are in package page.

// words say what happened, in one sentence, and what that means for the data and for clients.
// They hold no command. They must stay true beside any other finding, also without quorum.
type words struct{ summary, effect string }

const (
	clientsUnaffected = " This does not affect clients." // left out without quorum
	onlyOnDisks       = "New writes exist only on the members' disks, and would be lost with them."
	noService         = "Clients cannot read or write until a majority of the voters works again. Nothing on the members' disks is deleted."
)

var wordsByCode = map[Code]words{
	CodeNotBootstrapped: {"The cluster has not been bootstrapped, so etcd has not started yet.",
		"Clients cannot connect. There is no data yet."},
	CodeFatalEntry: {"etcd crashes each time it applies one committed request.",
		"Clients cannot read or write, and a restart does not help. The data from before that request is intact."},
	CodeNoLeader:   {"No leader responds, so the cluster has no quorum as far as this agent can see.", noService},
	CodeQuorumLost: {"The cluster has lost quorum, with {healthy} of its {voters} voters healthy.", noService},

	CodeTwoClusters: {"More than one etcd cluster with this name accepts writes.",
		"Clients see different data, depending on the cluster that they reach. Nothing merges the writes."},
	CodeNotBackedUp: {"A problem on {nodes} keeps its agent from backing up etcd.",
		"New writes may not be backed up." + clientsUnaffected},
	CodeDataLost: {"etcd has lost its data.",
		"Clients see an empty or older database, and may be writing to it. The backups from before the loss are kept."},
	CodeWritesLost: {"The cluster lacks some writes that it had before a recovery.",
		"Clients no longer see those writes. A copy is kept, so you can put them back."},
	CodeNodeStalled: {"The agent on {nodes} is stuck, most likely because its disk hangs.",
		"Requests that clients send there may hang. This loses no data. {tolerance}"},
	CodeClientsRefused: {"etcd on {nodes} accepts no new connections.",
		"Clients that are not connected yet must use another member. It still votes, and this loses no data."},
	CodeWritesStuck: {"Writes that are sent to {nodes} do not commit.",
		"Clients there can read, but their writes time out. Earlier writes are not affected."},
	CodeLoginRejected: {"etcd rejects the user or the password of the agent on {nodes}.",
		"That agent takes no backups and makes no repairs." + clientsUnaffected},
	CodeVotersUnhealthy: {"etcd is down or unhealthy on {nodes}.",
		"The cluster still has quorum, but clients must use the other members. This loses no data. {tolerance}"},
	CodeAgentStarting: {"The agent that you asked has just started, and has not heard from {nodes} yet.",
		"This status may be incomplete for a few seconds. The cluster has quorum."},
	CodeAgentsUnresponsive: {"The quorate agent on {nodes} does not respond.",
		"The cluster still has quorum, and this loses no data. But if etcd exits there, it might stay down."},
	CodeNoLeaderAgent: {"The cluster has a leader, but no agent reports from the leader's machine.",
		"The cluster has quorum. But no member is added or replaced until that agent is back."},
	CodeTooFewVoters: {"The cluster has only {voters} of the {size} voters that --size asks for.",
		"The cluster has quorum, and this loses no data. {tolerance}"},
	CodeQuorumSlow: {"etcd answers slowly on {nodes}.",
		"The cluster has quorum, and this loses no data. Clients wait longer, and some requests may time out."},

	CodeHistoryDiverged: {"The cluster's data does not match its backups, as happens when disks are rolled back to an older state.",
		"Clients may no longer see some writes, which the earlier backups still hold. New writes are not backed up until the next snapshot."},
	CodeStoreChanged: {"The backup store has been changed, and the new one has no snapshot yet.",
		"The cluster cannot be restored from the new store until it has one." + clientsUnaffected},
	CodeStoreRolledBack: {"Backups have disappeared from the store.",
		"Until the next snapshot, a restore would give older data than you expect. The data on the members' disks is not affected." + clientsUnaffected},
	CodeDependencyMissing: {"The agent on {nodes} runs without a file, a mount, a credential or a port that it needs.",
		"That agent may be unable to take or restore backups. It keeps trying, and does not stop etcd for this."},
	CodeStoreFailing: {"Requests to the backup store fail.",
		"New writes may exist only on the members' disks, and a member that fails might not be replaced." + clientsUnaffected},
	CodeStoreUnconditional: {"The backup store cannot be used as a lock, because its conditional writes are not reliable.",
		"Backups still work. But automatic recovery needs that lock and is off, so after a loss of quorum you must recover by hand." + clientsUnaffected},
	CodeStoreImmutable: {"The backup store forbids overwrites, so the agents cannot update the member list in it.",
		"Backups still work. But no member is added or replaced, even if one fails." + clientsUnaffected},
	CodeShippingStopped: {"New writes are not reaching the backup store.", onlyOnDisks + clientsUnaffected},
	CodeSnapshotsFailing: {"Snapshots fail on {nodes}.",
		"The newest snapshot gets older, so a restore takes longer, and might lack recent writes." + clientsUnaffected},
	CodeBackupKeysChanged: {"The newest snapshot was encrypted or signed with other keys than the agents have now.",
		"Until the next snapshot, a restore or a recovery may need the earlier keys." + clientsUnaffected},
	CodeCopyBehind: {"The second backup store (--backup-copy) is not up to date.",
		"If you lost the cluster and the first store together, a restore could lack recent writes." + clientsUnaffected},
	CodeEtcdUnsupported: {"etcd on {nodes} is too old for quorate.",
		"The backups that quorate takes may not restore." + clientsUnaffected},
	CodeBackupDamaged: {"A restore test found damaged data in the backup store.",
		"A restore or a recovery that needs this backup may fail, or give older data. The data on the members' disks is not affected."},
	CodeRestoreTestFailing: {"The automatic restore tests cannot finish on {nodes}.",
		"No damage has been found, but nothing shows that the recent backups can be restored." + clientsUnaffected},

	CodeEtcdAlarm: {"etcd reports an alarm or an error on {nodes}.",
		"etcd may refuse requests while this lasts."},
	CodeDiskClone: {"The disk of {nodes} is a copy of another member's disk.",
		"The agent does not start etcd on the copy, so that node stays out of the cluster. The data is not affected." + clientsUnaffected},
	CodeVoterImpaired: {"etcd on {nodes} is slow, paused or hard to reach.",
		"This loses no data. Requests may be slow, and much slower or impossible if another voter fails."},
	CodeCannotStart: {"The agent on {nodes} could not start etcd, if the etcd that already runs there stopped.",
		"That etcd was not started by quorate, and keeps serving. If you stop it now, that member may stay down."},
	CodeDiscoveryFailing: {"The agent on {nodes} cannot list the cluster's machines (--peers).",
		"It does not see machines come or go, so a member that fails might not be replaced." + clientsUnaffected},
	CodeDNSFailing: {"The agent on {nodes} cannot update the cluster's DNS records.",
		"If members change, clients that use those names may be sent to the wrong machines. The data is not affected."},
	CodeDiskFull: {"etcd's disk on {nodes} has less than 64 MB free.",
		"etcd there will exit as soon as it needs a new WAL file. This loses no data, but clients then need the other members."},
	CodeLogUnpruned: {"The backup store keeps growing, because no recent backup has passed a restore test.",
		"Until one does, the agents keep every write since the last tested backup. The store may fill up, and nothing shows that the recent backups can be restored." + clientsUnaffected},
	CodeCertificateRenewal: {"A TLS certificate on {nodes} expires soon, or cannot be used.",
		"Once it has expired, clients and other members cannot connect there. The data is not affected."},
	CodeFlagsRefused: {"etcd on {nodes} does not run with the flags that you configured.",
		"It runs with its earlier flags, so your change has not taken effect." + clientsUnaffected},
	CodeAuthOff: {"etcd's authentication is off, although --etcd-enable-auth is set.",
		"Any client that can connect can read and change every key."},
	CodeAuthPending: {"etcd's authentication may still be off, although --etcd-enable-auth is set.",
		"Until it is on, any client that can connect can read and change every key."},
	CodePeerOtherCluster: {"--peers lists a machine that belongs to another cluster.",
		"The agents ignore that machine, so it does not join. The data of both clusters is not affected." + clientsUnaffected},
	CodeTLSRejected: {"The agent that you asked cannot make TLS connections to some of the other agents.",
		"Those nodes may be unable to join, and this status may be incomplete. The data is not affected, but clients may meet the same error."},
	CodeJobFailing: {"One of the agents' background jobs keeps failing.",
		"That work is left undone, and the agent keeps trying." + clientsUnaffected},
}

// These replace the words of their code where more is known.
var (
	storeNotRead = words{"No node has etcd data, and some agents have not been able to read the backup store yet.",
		"Clients cannot connect. The store may hold the backups of an existing cluster, so the agents do not start a new one."}

	noSnapshotYet = words{"The first snapshot is not stored yet.", "The cluster's present data cannot be restored until it is." + clientsUnaffected}
	noSourceLeft  = words{"Backups have stopped, because the etcd that the agent backs up is not serving.",
		"The other members are serving clients. Whatever is written from now on is not backed up."}
	noSourceUnchecked = words{noSourceLeft.summary,
		"This agent cannot tell whether the other members are serving clients. If they are, their writes are not backed up."}

	comparing = words{"The agent on {nodes} is checking whether the stored backups belong to this etcd.",
		"It backs up nothing until it knows." + clientsUnaffected}
	noSnapshotAgent = words{"No agent has taken charge of the snapshots yet.", "The cluster has quorum." + clientsUnaffected}

	dataRestored = words{"etcd lost its data, and has been restored since.",
		"Nobody has confirmed yet that it now has the right data. The backups from before the loss are kept until someone does."}
	writesMayBeLost = words{"The cluster may lack some writes that it had before a recovery or a rollback of its disks.",
		"If so, clients no longer see those writes. A copy is kept, so you can check and put them back."}

	storesDiffer = words{"The agents are not all using the same backup store.",
		"The backups are split between the stores, so neither may restore the latest writes." + clientsUnaffected}
	storeDown = words{"The backup store has been unavailable since {time}.", onlyOnDisks + " A member that fails might not be replaced." + clientsUnaffected}
	storeFull = words{"The backup store has been full since {time}.", onlyOnDisks + clientsUnaffected}
	logUnsent = words{"The agent on {nodes} cannot back up new writes.", onlyOnDisks + clientsUnaffected}

	leaderLacksStore = words{"The leader's agent, on {nodes}, has been unable to use the backup store since {time}.",
		"Another agent still backs up new writes, but snapshots and the replacement of members can stop." + clientsUnaffected}
	memberLacksStore = words{"The agent on {nodes} cannot use the backup store.",
		"Backups depend on the other agents until it can, and a rolling restart may wait for it." + clientsUnaffected}
	ledgerDown = words{"The agents have been unable to use their record of the cluster (the ledger) since {time}.",
		"The ledger is kept in Kubernetes ConfigMaps. Without it, a member that fails might not be replaced, and a recovery might not start." + clientsUnaffected}
	copyStandsIn = words{"The first backup store has been unavailable since {time}.",
		"Backups go to the second store meanwhile. But the first also holds the member list, so a member that fails is not replaced." + clientsUnaffected}
	logGoesToCopy = words{"New writes cannot be saved in the first backup store.", "They go to the second store meanwhile." + clientsUnaffected}
	onlyCopyLeft  = words{"The first backup store is unavailable or empty, but the second store has this cluster's backups.",
		"A recovery needs the first store, unless you tell it to use the second."}

	healthUnknown = words{"The agent that you asked cannot see whether etcd on {nodes} is running.",
		"The cluster has quorum, and this loses no data. If etcd there is down, clients must use the other members."}
	stopping = words{"The agent on {nodes} is stopping its etcd on purpose, as it does for a restart or a removal.",
		"Clients can use the other members, and this loses no data. Do not stop another voter until this one is back."}

	outOfQuota = words{"etcd's database has reached its size limit (alarm NOSPACE).",
		"Clients can read and delete keys, but other writes fail. This loses no data."}
	corrupt = words{"etcd has found that the members' data differs (alarm CORRUPT).",
		"etcd refuses writes and most reads until the alarm is cleared. A corrupt member may have given clients wrong data."}

	slowDisk = words{"The disk of {nodes} is much slower than those of the other voters.",
		"This loses no data. Requests through that member are slow, and all requests will be if the quorum comes to need it."}
	badLink = words{"Some network traffic between the voters does not get through.",
		"This loses no data. Requests may be slow, and the cluster may survive fewer failures than it should."}
)
