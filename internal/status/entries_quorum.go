package status

import (
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// The variants of CodeNotBackedUp that pass by themselves.
const (
	comparing     Variant = "comparing"
	noSnapshotYet Variant = "no_snapshot_yet"
)

const (
	noService      = "Clients cannot read or write until a majority of the voters works again. Nothing on the members' disks is deleted."
	sourceNotThere = "Backups have stopped, because the etcd that the agent backs up is not serving."
)

// quorumEntries say that the cluster does not serve, or that its data is not what clients wrote.
var quorumEntries = []entry{{
	code:    CodeNotBootstrapped,
	meaning: "no cluster exists yet, or the disks are empty and the store has not been read",
	section: "runbook.md#bootstrap-is-stuck",
	summary: "The cluster has not been bootstrapped, so etcd has not started yet.",
	effect:  "Clients cannot connect. There is no data yet.",
	steps:   chosen(beforeBootstrap),
	variants: []variant{{
		name:    "store_unread",
		is:      func(s Status, _ Finding) bool { return s.isDeciding("ledger_unread") },
		summary: "No node has etcd data, and some agents have not been able to read the backup store yet.",
		effect:  "Clients cannot connect. The store may hold the backups of an existing cluster, so the agents do not start a new one.",
	}},
}, {
	code:       CodeFatalEntry,
	section:    "reference/rare-incidents.md#etcd-crashes-on-one-entry",
	summary:    "etcd crashes each time it applies one committed request.",
	effect:     "Clients cannot read or write, and a restart does not help. The data from before that request is intact.",
	steps:      chosen(inOutage),
	isComplete: true,
}, {
	code:       CodeNoLeader,
	advice:     "allow a few seconds for an election",
	section:    "runbook.md#no-quorum",
	summary:    "No leader responds, so the cluster has no quorum as far as this agent can see.",
	effect:     noService,
	steps:      chosen(inOutage),
	owners:     ownersOutage,
	isComplete: true,
}, {
	code:       CodeQuorumLost,
	meaning:    "a majority of voters is unhealthy",
	section:    "runbook.md#no-quorum",
	summary:    "The cluster has lost quorum, with {healthy} of its {voters} voters healthy.",
	effect:     noService,
	steps:      chosen(inOutage),
	owners:     ownersOutage,
	isComplete: true,
}, {
	code:    CodeTwoClusters,
	section: "reference/rare-incidents.md#two-clusters",
	summary: "More than one etcd cluster with this name accepts writes.",
	effect:  "Clients see different data, depending on the cluster that they reach. Nothing merges the writes.",
	steps: fixed{
		say("If one of them is a recovery drill, stop it or cut it off from this network. Nothing else is needed."),
		say("Otherwise keep the cluster that your clients have been writing to. If they have written to both, keep the one with the higher epoch."),
		say("Save the other cluster's database, as the runbook below shows. Then stop the quorate service and etcd on its machines, and keep their data."),
		say("Give those machines the remaining cluster's settings, including --store. Unless their epoch is the lower one, move their data to a safe place."),
		say("Start their agents, which join. Those of a lower epoch report their lost writes. Otherwise copy the keys that you need from the saved database.")},
}, {
	code:     CodeNotBackedUp,
	meaning:  "with `--backup-only`, an agent's etcd is down or cannot be read, or there is no snapshot yet",
	section:  "backup/setup.md#status",
	summary:  "The agent on {nodes} cannot back up etcd.",
	effect:   "New writes may not be backed up. {clients}",
	steps:    fixed{watch("Fix the cause above. Backups then continue by themselves. Follow it:")},
	owners:   chosen(bringBackSource),
	headline: "an agent cannot back up etcd",
	variants: []variant{{
		name:    comparing,
		is:      Status.onlyCompares,
		summary: "The agent on {nodes} is checking whether the stored backups belong to this etcd.",
		effect:  "It backs up nothing until it knows. {clients}",
		owners:  fixed{watch("Wait: this usually takes half a minute. Follow it:"), doctor("If it lasts, check that machine's access to the store:")},
	}, {
		name:    noSnapshotYet,
		is:      func(s Status, f Finding) bool { return f.Nodes == nil && s.BackupsStopped == "" },
		summary: "The first snapshot is not stored yet.", // the commands of 0.5.0 compare the reason that this makes
		effect:  "The cluster's present data cannot be restored until it is. {clients}",
		steps:   fixed{watch("Wait: the agent takes the snapshot by itself. Follow it:")},
	}, {
		name:    "no_source",
		is:      func(s Status, f Finding) bool { return f.Nodes == nil && s.Proven },
		summary: sourceNotThere,
		effect:  "The other members are serving clients. Whatever is written from now on is not backed up.",
	}, {
		name:    "no_source_unchecked",
		is:      func(_ Status, f Finding) bool { return f.Nodes == nil },
		summary: sourceNotThere,
		effect:  "This agent cannot tell whether the other members are serving clients. If they are, their writes are not backed up.",
	}},
}, {
	code:    CodeDataLost,
	when:    lostData,
	meaning: "with `--backup-only`, etcd has started again without its data",
	section: "runbook.md#etcd-has-lost-its-data",
	summary: "etcd has lost its data.",
	effect:  "Clients see an empty or older database, and may be writing to it. The backups from before the loss are kept.",
	steps:   chosen(afterDataLoss),
	variants: []variant{{
		name:    "restored", // to restore again would drop the writes since then
		is:      func(s Status, _ Finding) bool { return s.isRestoredSinceLoss() },
		summary: "etcd lost its data, and has been restored since.",
		effect:  "Nobody has confirmed yet that it now has the right data. The backups from before the loss are kept until someone does.",
		steps:   fixed{acknowledge("Check that etcd has the right data, and then acknowledge the loss:")},
	}},
}, {
	code:    "writes_lost",
	when:    lostWrites,
	advice:  "salvage them, then run `quorate acknowledge`",
	section: "backup/lost-writes.md",
	summary: "The cluster lacks some writes that it had before a recovery.",
	effect:  "Clients no longer see those writes. A copy is kept, so you can put them back.",
	steps:   chosen(afterLostWrites),
	variants: []variant{{
		name: "uncertain",
		is: func(s Status, _ Finding) bool {
			return !slices.ContainsFunc(s.Losses, func(l cluster.Loss) bool { return !l.ByOwner && !l.Uncertain })
		},
		summary: "The cluster may lack some writes that it had earlier.",
		effect:  "If so, clients no longer see those writes. A copy is kept, so you can check and put them back.",
	}},
}}
