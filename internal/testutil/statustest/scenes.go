package statustest

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// Scene is a fault, with the errors that agents report for it.
type Scene struct {
	Code   control.Code
	Name   string // tells the scenes of one code apart
	Change func(*Cluster)
}

// Scenes returns at least one scene for each status code.
func Scenes() []Scene {
	return slices.Concat(outages, ownersScenes, lossScenes, memberScenes, storeScenes, backupScenes, upkeepScenes)
}

const (
	accessDenied = "writing prod/log/2/1/000042 in store s3://backups: HTTP 403: AccessDenied"
	noSpace      = "memberID:2 alarm:NOSPACE"
	timedOut     = "listing prod/backups/ in store s3://backups: context deadline exceeded"
)

var earlier = Now.Add(-4 * time.Minute)

func ails(c *Cluster, member cluster.MemberID, kind, why string) {
	c.N1.Care.Ails = append(c.N1.Care.Ails, cluster.Ailment{Member: member, Kind: kind, Why: why})
}

func backupOnly(c *Cluster) {
	c.each(func(r *cluster.Report) { r.BackupOnly, r.Unshipped = true, new(time.Duration) })
	c.N1.Restorable = &cluster.Restorable{Ranges: []cluster.Range{{Epoch: 2, From: Now.Add(-time.Hour), To: earlier}}}
}

func withCopy(c *Cluster) {
	c.each(func(r *cluster.Report) {
		r.Copy = &cluster.CopyReport{Store: "s3://backups", Copy: "s3://backups-copy"}
	})
}

var outages = []Scene{
	{control.CodeNotBootstrapped, "", func(c *Cluster) { beforeBootstrap(c, "") }},
	{control.CodeNotBootstrapped, "the store is not read", func(c *Cluster) { beforeBootstrap(c, "ledger_unread") }},
	{control.CodeFatalEntry, "", func(c *Cluster) {
		c.each(func(r *cluster.Report) { r.Keeper, r.Etcd = false, cluster.EtcdState{} })
		c.N1.Fatal = cluster.FatalEntry{Epoch: 2, Index: 4711, Request: "a transaction", Later: 3, Remedy: "quorate recover --before-entry 4711"}
	}},
	{control.CodeNoLeader, "", MajorityLost},
	{control.CodeNoLeader, "beside a damaged backup", func(c *Cluster) { MajorityLost(c); c.N1.Damaged = true }},
	{control.CodeQuorumLost, "", func(c *Cluster) { c.N2, c.N3, c.N1.At = nil, nil, Now.Add(-5*time.Second) }},
}

func beforeBootstrap(c *Cluster, code string) {
	c.N2, c.N3, c.Members = nil, nil, nil
	*c.N1 = cluster.Report{Cluster: "prod", Name: "n1", Agent: c.N1.Agent, Code: code}
}

var ownersScenes = []Scene{
	{control.CodeNotBackedUp, "no snapshot yet", func(c *Cluster) {
		backupOnly(c)
		c.each(func(r *cluster.Report) { r.Backup, r.Restorable = nil, nil })
	}},
	{control.CodeNotBackedUp, "the agent cannot read etcd", func(c *Cluster) {
		backupOnly(c)
		c.N1.Restorable = nil
		c.N1.Blocked = "etcd's authentication rejects the agent; set --etcd-user and --etcd-password-file to a user with the root role"
	}},
	{control.CodeNotBackedUp, "a new machine compares the store", func(c *Cluster) {
		backupOnly(c)
		c.N1.Restorable, c.N1.Code = nil, "backup_only_comparing"
		c.N1.Blocked = "checking whether the stored backups are those of this etcd (the store has another cluster ID)"
	}},
	{control.CodeNoLeaderAgent, "with backup-only", func(c *Cluster) {
		backupOnly(c)
		c.N1.Keeper = false
	}},
	{control.CodeNotBackedUp, "the only agent's member is down", func(c *Cluster) {
		backupOnly(c)
		c.N2, c.N3, c.N1.Keeper, c.N1.Etcd = nil, nil, false, cluster.EtcdState{}
		c.N1.Checks = []cluster.MemberCheck{{Member: 2, Result: cluster.CheckServes}, {Member: 3, Result: cluster.CheckServes}}
	}},
	{control.CodeDataLost, "", func(c *Cluster) {
		backupOnly(c)
		c.N1.Losses = []cluster.Loss{{InStore: true, Path: "history=2/0", Epoch: 2, ByOwner: true, Cause: cluster.CauseDataLost, At: Now, EmptyAt: earlier,
			Last: cluster.LastState{Keys: 50, At: earlier.Add(-time.Minute)}}}
	}},
	{control.CodeDataLost, "restored since", func(c *Cluster) {
		backupOnly(c)
		c.N1.Losses = []cluster.Loss{{InStore: true, Path: "history=2/0", Epoch: 2, ByOwner: true, Cause: cluster.CauseDataLost, At: earlier, RestoredAt: Now}}
	}},
	{control.CodeVotersUnhealthy, "with --backup-only", func(c *Cluster) { backupOnly(c); c.N3.Etcd = cluster.EtcdState{} }},
	{control.CodeEtcdAlarm, "with --backup-only", func(c *Cluster) { backupOnly(c); c.N2.Etcd.Errors = []string{noSpace} }},
	{control.CodeEtcdUnsupported, "", func(c *Cluster) {
		backupOnly(c)
		c.each(func(r *cluster.Report) { r.Etcd.Version = "3.3.15" })
	}},
}

func quarantined(salvage cluster.Salvage) func(*Cluster) {
	return func(c *Cluster) {
		c.N2.Losses = []cluster.Loss{{Node: "n2", Path: "/var/lib/quorate/aside/epoch-1", Epoch: 1, MissingIn: 2, FirstRevision: 1201, LastRevision: 1207, Salvage: salvage}}
	}
}

var lossScenes = []Scene{
	{control.CodeTwoClusters, "", func(c *Cluster) {
		other, _ := node(9)
		other.Etcd.ClusterID, other.Disk.Stamp.Epoch = 0x7a3e, 1
		c.Others = append(c.Others, other)
	}},
	{control.CodeWritesLost, "after a recovery", quarantined(cluster.Salvaged(1, 1, true))},
	{control.CodeWritesLost, "without a store", quarantined(cluster.Salvage{})},
	{control.CodeWritesLost, "after reverted disks", func(c *Cluster) { c.N1.Losses = []cluster.Loss{cluster.AbandonedHistory(2, 0, Now)} }},
}

var memberScenes = []Scene{
	{control.CodeNodeStalled, "", func(c *Cluster) { c.N2.Stall = "the disk of /var/lib/quorate has not completed a write for 42s" }},
	{control.CodeClientsRefused, "", func(c *Cluster) { c.N2.RefusesClients = "etcd accepts no new clients: connect: connection refused" }},
	{control.CodeWritesStuck, "", func(c *Cluster) { c.N2.Care.Stuck = true }},
	{control.CodeLoginRejected, "", func(c *Cluster) { c.N2.Etcd.Healthy, c.N2.Etcd.Denied = false, true }},
	{control.CodeVotersUnhealthy, "a machine is gone", func(c *Cluster) { c.N3 = nil; ails(c, 3, "unheard", "no agent can reach it") }},
	{control.CodeVotersUnhealthy, "etcd keeps exiting", func(c *Cluster) {
		c.N3.Etcd, c.N3.Code, c.N3.LastExit = cluster.EtcdState{}, "etcd_backoff", "exit status 1: listen tcp 10.0.0.3:2380: bind: address already in use"
	}},
	{control.CodeVotersUnhealthy, "a planned stop", func(c *Cluster) { c.N3.Restarting = true }},
	{control.CodeAgentStarting, "", func(c *Cluster) { c.N3, c.N1.Launched = nil, Now.Add(-time.Second) }},
	{control.CodeAgentsUnresponsive, "", func(c *Cluster) { c.N3 = nil }},
	{control.CodeNoLeaderAgent, "", func(c *Cluster) { c.N1.Keeper = false }},
	{control.CodeTooFewVoters, "", func(c *Cluster) { c.N3, c.Members = nil, c.Members[:2] }},
	{control.CodeTooFewVoters, "the learner is slow", func(c *Cluster) { c.Members[2].Learner, c.N3.Care.Fsyncs.Median = true, 1100*time.Millisecond }},
	{control.CodeQuorumSlow, "", func(c *Cluster) {
		c.each(func(r *cluster.Report) { r.Etcd.Slow, r.Care.Fsyncs.Median = true, 1500*time.Millisecond })
	}},
	{control.CodeEtcdAlarm, "no space", func(c *Cluster) { c.N2.Etcd.Errors = []string{noSpace} }},
	{control.CodeEtcdAlarm, "no space during a pause", func(c *Cluster) {
		c.N2.Etcd.Errors = []string{noSpace}
		c.N1.Lock = &cluster.Lock{Number: 1, Holder: "ops@n1", Reason: "a new switch", Expires: Now.Add(time.Hour)}
	}},
	{control.CodeEtcdAlarm, "the keys fill the quota", func(c *Cluster) { c.N2.Etcd.Errors, c.N1.Code = []string{noSpace}, "nospace_full" }},
	{control.CodeEtcdAlarm, "corrupt", func(c *Cluster) { c.N2.Etcd.Errors = []string{"memberID:2 alarm:CORRUPT"} }},
	{control.CodeDiskClone, "", func(c *Cluster) {
		clone, _ := node(9)
		clone.Etcd, clone.Disk = cluster.EtcdState{}, cluster.Disk{CloneOf: c.N2.PeerURL}
		c.Others = append(c.Others, clone)
	}},
	{control.CodeVoterImpaired, "a slow disk", func(c *Cluster) { ails(c, 2, plan.SlowDisk, "an fsync takes 302ms, against 4ms on n1, 4ms on n3") }},
	{control.CodeVoterImpaired, "a blocked port", func(c *Cluster) {
		c.N1.Care.Links = []cluster.Link{{Member: 2, Failed: cluster.LinkDownAfter}}
		c.N2.Care.Links = []cluster.Link{{Member: 1, Probes: 9}}
	}},
}

var storeScenes = []Scene{
	{control.CodeStoreChanged, "the agents differ", func(c *Cluster) {
		c.each(func(r *cluster.Report) { r.StoreUse.Name = "s3://backups" })
		c.N2.StoreUse = cluster.StoreUse{Name: "s3://new", Others: []string{"s3://backups"}}
	}},
	{control.CodeStoreChanged, "the new store is empty", func(c *Cluster) {
		c.N1.StoreUse.Changed, c.N1.Lacks = true, "the store has changed, and needs a new snapshot; the backups that it lacks are in s3://old"
	}},
	{control.CodeStoreRolledBack, "", func(c *Cluster) {
		c.N1.Lacks = "the newest backup in the store reaches epoch 2, index 900, and once reached epoch 2, index 2202: is it an old copy?"
	}},
	{control.CodeDependencyMissing, "", func(c *Cluster) {
		c.N2.Unavailable = "backup-identity-file: open /etc/quorate/identity.txt: no such file or directory"
		c.N2.Notices = []string{c.N2.Unavailable}
	}},
	{control.CodeStoreFailing, "unavailable", func(c *Cluster) {
		c.N1.Log = &cluster.LogReport{Shipping: true, Unable: accessDenied, Failing: earlier}
	}},
	{control.CodeStoreFailing, "with its consequences", func(c *Cluster) {
		c.N1.Log = &cluster.LogReport{Shipping: true, Unable: accessDenied, Stopped: accessDenied, Failing: earlier}
		c.N2.BackupFails = "the last 2 have failed: " + timedOut
	}},
	{control.CodeStoreFailing, "full", func(c *Cluster) {
		c.N1.Log = &cluster.LogReport{Shipping: true, Unable: "no space left on device", Failing: earlier, UnableKind: cluster.FailureKind{FullStore: "file:///backups"}}
	}},
	{control.CodeStoreFailing, "beside a second store", func(c *Cluster) { withCopy(c); c.N1.Care.Store, c.N1.Care.StoreSince = timedOut, earlier }},
	{control.CodeStoreFailing, "the ledger", func(c *Cluster) {
		c.N1.LedgerApart, c.N1.Care.Store, c.N1.Care.StoreSince = true, "configmaps is forbidden: exceeded quota", earlier
	}},
	{control.CodeStoreFailing, "for one member", func(c *Cluster) { c.N2.Care.Ledger.FailsFor = time.Minute }},
	{control.CodeStoreUnconditional, "", func(c *Cluster) { c.N1.StoreUnfit = "create-if-absent is not atomic" }},
	{control.CodeStoreImmutable, "", func(c *Cluster) {
		c.N1.Notices, c.N1.NoticeKinds = []string{control.ForbidsOverwrites + "HTTP 403: AccessDenied"}, []cluster.FaultKind{cluster.FaultNoOverwrites}
	}},
	{control.CodeCopyBehind, "", func(c *Cluster) {
		withCopy(c)
		c.N1.Copy.Late = "it lacks writes from 4m0s ago: HTTP 403: AccessDenied"
	}},
}

var backupScenes = []Scene{
	{control.CodeHistoryDiverged, "", func(c *Cluster) {
		c.N1.Diverged = "the store reaches Raft index 2202, but the cluster has committed only 900"
	}},
	{control.CodeShippingStopped, "", func(c *Cluster) {
		c.N1.Log = &cluster.LogReport{Stopped: "committed writes have not reached the store for over 7s"}
	}},
	{control.CodeSnapshotsFailing, "", func(c *Cluster) { c.N2.BackupFails = "the last 2 have failed: " + accessDenied }},
	{control.CodeBackupKeysChanged, "", func(c *Cluster) { c.N1.KeysChanged = "--backup-recipient has changed since the newest snapshot" }},
	{control.CodeBackupDamaged, "", func(c *Cluster) { c.N1.Damaged = true }},
	{control.CodeRestoreTestFailing, "", func(c *Cluster) { c.N2.Untested = "/var/lib/quorate has 90 MiB free and 300 MiB are needed" }},
	{control.CodeLogUnpruned, "", func(c *Cluster) {
		c.N1.Unpruned = "the stored log is not pruned, because no restore test has passed since the backup of 2026-01-28T12:00:00Z"
	}},
}

var upkeepScenes = []Scene{
	{control.CodeCannotStart, "", func(c *Cluster) {
		c.N2.CannotStart, c.N2.Notices = true, []string{"cert-file: open /etc/etcd/server.crt: permission denied"}
	}},
	{control.CodeDiscoveryFailing, "", func(c *Cluster) {
		c.each(func(r *cluster.Report) { r.DiscoveryError = "open /etc/quorate/peers.yaml: no such file or directory" })
	}},
	{control.CodeDNSFailing, "", func(c *Cluster) { c.N1.DNSError = "listing the records of etcd.example.com: AccessDenied" }},
	{control.CodeDiskFull, "", func(c *Cluster) { c.N2.Care.Room = 1 << 20 }},
	{control.CodeCertificateRenewal, "", func(c *Cluster) { c.N2.Unrenewed = `cert-file: /etc/etcd/n2.crt: "n2" expires at 2026-02-03T09:00:00Z` }},
	{control.CodeFlagsRefused, "", func(c *Cluster) {
		c.N2.FlagsRefused = `etcd fails to start with the flags ["--max-txn-opts=256"], so it runs with the last working ones; correct them`
	}},
	{control.CodeAuthOff, "", func(c *Cluster) { c.N1.Auth = cluster.AuthOff }},
	{control.CodeAuthPending, "", func(c *Cluster) { c.N1.Auth = cluster.AuthPending }},
	{control.CodePeerOtherCluster, "", func(c *Cluster) {
		const other = `n7 belongs to cluster "staging"`
		c.Add = func(s *control.Status) {
			s.Degrade(control.CodePeerOtherCluster, "peer discovery lists a machine of another cluster: "+other, other)
		}
	}},
	{control.CodeTLSRejected, "", func(c *Cluster) {
		c.Add = func(s *control.Status) {
			s.NoteDistrusted([]string{"n7: x509: certificate signed by unknown authority"})
		}
	}},
	{control.CodeJobFailing, "", func(c *Cluster) {
		c.N1.FailingJobs = []cluster.FailingJob{{Name: "deleting old backups", Since: earlier, Error: "HTTP 403: AccessDenied"}}
	}},
}
