package statustest

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/status"
)

// Scene is a fault, with the errors that agents report for it.
type Scene struct {
	Code   status.Code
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
	{"not_bootstrapped", "", func(c *Cluster) { beforeBootstrap(c, "") }},
	{"not_bootstrapped", "the store is not read", func(c *Cluster) { beforeBootstrap(c, "ledger_unread") }},
	{"fatal_entry", "", func(c *Cluster) {
		c.each(func(r *cluster.Report) { r.Keeper, r.Etcd = false, cluster.EtcdState{} })
		c.N1.Fatal = cluster.FatalEntry{Epoch: 2, Index: 4711, Request: "a transaction", Later: 3}
	}},
	{"no_leader", "", MajorityLost},
	{"no_leader", "with --backup-only", func(c *Cluster) {
		backupOnly(c)
		c.each(func(r *cluster.Report) { r.Keeper, r.Etcd.Healthy, r.Etcd.Leader = false, false, 0 })
	}},
	{"no_leader", "beside a damaged backup", func(c *Cluster) { MajorityLost(c); c.N1.Damaged = true }},
	{"quorum_lost", "", func(c *Cluster) { c.N2, c.N3, c.N1.At = nil, nil, Now.Add(-5*time.Second) }},
}

func beforeBootstrap(c *Cluster, code string) {
	c.N2, c.N3, c.Members = nil, nil, nil
	*c.N1 = cluster.Report{Cluster: "prod", Name: "n1", Agent: c.N1.Agent, Code: code}
}

var ownersScenes = []Scene{
	{"not_backed_up", "no snapshot yet", func(c *Cluster) {
		backupOnly(c)
		c.each(func(r *cluster.Report) { r.Backup, r.Restorable = nil, nil })
	}},
	{"not_backed_up", "the agent cannot read etcd", func(c *Cluster) {
		backupOnly(c)
		c.N1.Restorable = nil
		c.N1.Blocked = "etcd's authentication rejects the agent; set --etcd-user and --etcd-password-file to a user with the root role"
	}},
	{"not_backed_up", "a new machine compares the store", func(c *Cluster) {
		backupOnly(c)
		c.N1.Restorable, c.N1.Code = nil, "backup_only_comparing"
		c.N1.Blocked = "checking whether the stored backups are those of this etcd (the store has another cluster ID)"
	}},
	{"no_leader_agent", "with backup-only", func(c *Cluster) {
		backupOnly(c)
		c.N1.Keeper = false
	}},
	{"not_backed_up", "the only agent's member is down", func(c *Cluster) {
		backupOnly(c)
		c.N2, c.N3, c.N1.Keeper, c.N1.Etcd = nil, nil, false, cluster.EtcdState{}
		c.N1.Checks = []cluster.MemberCheck{{Member: 2, Result: cluster.CheckServes}, {Member: 3, Result: cluster.CheckServes}}
	}},
	{"data_lost", "", func(c *Cluster) {
		backupOnly(c)
		c.N1.Losses = []cluster.Loss{{InStore: true, Path: "history=2/0", Epoch: 2, ByOwner: true, Cause: cluster.CauseDataLost, At: Now, EmptyAt: earlier,
			Last: cluster.LastState{Keys: 50, At: earlier.Add(-time.Minute)}}}
	}},
	{"data_lost", "restored since", func(c *Cluster) {
		backupOnly(c)
		c.N1.Losses = []cluster.Loss{{InStore: true, Path: "history=2/0", Epoch: 2, ByOwner: true, Cause: cluster.CauseDataLost, At: earlier, RestoredAt: Now}}
	}},
	{"voters_unhealthy", "with --backup-only", func(c *Cluster) { backupOnly(c); c.N3.Etcd = cluster.EtcdState{} }},
	{"etcd_alarm", "with --backup-only", func(c *Cluster) { backupOnly(c); c.N2.Etcd.Errors = []string{noSpace} }},
	{"etcd_alarm", "corrupt, with --backup-only", func(c *Cluster) { backupOnly(c); c.N2.Etcd.Errors = []string{"memberID:2 alarm:CORRUPT"} }},
	{"writes_stuck", "with --backup-only", func(c *Cluster) { backupOnly(c); c.N2.Care.Stuck = true }},
	{"not_backed_up", "the other members are not checked", func(c *Cluster) {
		backupOnly(c)
		c.N2, c.N3, c.N1.Keeper, c.N1.Etcd = nil, nil, false, cluster.EtcdState{}
	}},
	{"etcd_unsupported", "", func(c *Cluster) {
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
	{"two_clusters", "", func(c *Cluster) {
		other, _ := node(9)
		other.Etcd.ClusterID, other.Disk.Stamp.Epoch = 0x7a3e, 1
		c.Others = append(c.Others, other)
	}},
	{"writes_lost", "after a recovery", quarantined(cluster.Salvaged(1, 1, true))},
	{"writes_lost", "without a store", quarantined(cluster.Salvage{})},
	{"writes_lost", "after reverted disks", func(c *Cluster) { c.N1.Losses = []cluster.Loss{cluster.AbandonedHistory(2, 0, Now)} }},
}

var memberScenes = []Scene{
	{"node_stalled", "", func(c *Cluster) { c.N2.Stall = "the disk of /var/lib/quorate has not completed a write for 42s" }},
	{"clients_refused", "", func(c *Cluster) {
		c.N2.RefusesClients = "etcd accepts no new clients: connect: connection refused; check the firewall on its client port"
	}},
	{"writes_stuck", "", func(c *Cluster) { c.N2.Care.Stuck = true }},
	{"login_rejected", "", func(c *Cluster) { c.N2.Etcd.Healthy, c.N2.Etcd.Denied = false, true }},
	{"login_rejected", "on every node", func(c *Cluster) {
		c.each(func(r *cluster.Report) { r.Keeper, r.Etcd.Healthy, r.Etcd.Denied = false, false, true })
		c.Add = func(s *control.Status) {
			s.Login = &status.Login{Node: "n1", DataDir: "/var/lib/quorate", User: "root", PasswordFile: "/etc/quorate/password"}
		}
	}},
	{"voters_unhealthy", "a machine is gone", func(c *Cluster) { c.N3 = nil; ails(c, 3, "unheard", "no agent can reach it") }},
	{"voters_unhealthy", "etcd keeps exiting", func(c *Cluster) {
		c.N3.Etcd, c.N3.Code, c.N3.LastExit = cluster.EtcdState{}, "etcd_backoff", "exit status 1: listen tcp 10.0.0.3:2380: bind: address already in use"
	}},
	{"voters_unhealthy", "a planned stop", func(c *Cluster) { c.N3.Restarting = true }},
	{"agent_starting", "", func(c *Cluster) { c.N3, c.N1.Launched = nil, Now.Add(-time.Second) }},
	{"agents_unresponsive", "", func(c *Cluster) { c.N3 = nil }},
	{"no_leader_agent", "", func(c *Cluster) { c.N1.Keeper = false }},
	{"too_few_voters", "", func(c *Cluster) { c.N3, c.Members = nil, c.Members[:2] }},
	{"too_few_voters", "the learner is slow", func(c *Cluster) { c.Members[2].Learner, c.N3.Care.Fsyncs.Median = true, 1100*time.Millisecond }},
	{"quorum_slow", "", func(c *Cluster) {
		c.each(func(r *cluster.Report) { r.Etcd.Slow, r.Care.Fsyncs.Median = true, 1500*time.Millisecond })
	}},
	{"etcd_alarm", "no space", func(c *Cluster) { c.N2.Etcd.Errors = []string{noSpace} }},
	{"etcd_alarm", "no space during a pause", func(c *Cluster) {
		c.N2.Etcd.Errors = []string{noSpace}
		c.N1.Lock = &cluster.Lock{Number: 1, Holder: "ops@n1", Reason: "a new switch", Expires: Now.Add(time.Hour)}
	}},
	{"etcd_alarm", "the keys fill the quota", func(c *Cluster) { c.N2.Etcd.Errors, c.N1.Code = []string{noSpace}, "nospace_full" }},
	{"etcd_alarm", "corrupt", func(c *Cluster) { c.N2.Etcd.Errors = []string{"memberID:2 alarm:CORRUPT"} }},
	{"disk_clone", "", func(c *Cluster) {
		clone, _ := node(9)
		clone.Etcd, clone.Disk = cluster.EtcdState{}, cluster.Disk{CloneOf: c.N2.PeerURL}
		c.Others = append(c.Others, clone)
	}},
	{"voter_impaired", "a slow disk", func(c *Cluster) { ails(c, 2, plan.SlowVoter, "an fsync takes 302ms, against 4ms on n1, 4ms on n3") }},
	{"voter_impaired", "a blocked port", func(c *Cluster) {
		c.N1.Care.Links = []cluster.Link{{Member: 2, Failed: cluster.LinkDownAfter}}
		c.N2.Care.Links = []cluster.Link{{Member: 1, Probes: 9}}
	}},
}

var storeScenes = []Scene{
	{"store_changed", "the agents differ", func(c *Cluster) {
		c.each(func(r *cluster.Report) { r.StoreUse.Name = "s3://backups" })
		c.N2.StoreUse = cluster.StoreUse{Name: "s3://new", Others: []string{"s3://backups"}}
	}},
	{"store_changed", "the new store is empty", func(c *Cluster) {
		c.N1.StoreUse.Changed, c.N1.Lacks = true, "the store has changed, and needs a new snapshot; the backups that it lacks are in s3://old"
	}},
	{"store_rolled_back", "", func(c *Cluster) {
		c.N1.Lacks = "the newest backup is from 2026-01-31T09:00:00Z, but the store once held later writes"
	}},
	{"dependency_missing", "", func(c *Cluster) {
		c.N2.Unavailable = "backup-identity-file: open /etc/quorate/identity.txt: no such file or directory"
		c.N2.Notices = []string{c.N2.Unavailable}
	}},
	{"store_failing", "unavailable", func(c *Cluster) {
		c.N1.Log = &cluster.LogReport{Shipping: true, Unable: accessDenied, Failing: earlier}
	}},
	{"store_failing", "with its consequences", func(c *Cluster) {
		c.N1.Log = &cluster.LogReport{Shipping: true, Unable: accessDenied, Stopped: accessDenied, Failing: earlier}
		c.N2.BackupFails = "the last 2 have failed: " + timedOut
	}},
	{"store_failing", "full", func(c *Cluster) {
		c.N1.Log = &cluster.LogReport{Shipping: true, Unable: "no space left on device", Failing: earlier, UnableKind: cluster.FailureKind{FullStore: "file:///backups"}}
	}},
	{"store_failing", "beside a second store", func(c *Cluster) { withCopy(c); c.N1.Care.Store, c.N1.Care.StoreSince = timedOut, earlier }},
	{"store_failing", "the ledger", func(c *Cluster) {
		c.N1.LedgerApart, c.N1.Care.Store, c.N1.Care.StoreSince = true, "configmaps is forbidden: exceeded quota", earlier
	}},
	{"store_failing", "for one member", func(c *Cluster) { c.N2.Care.Ledger.FailsFor = time.Minute }},
	{"store_unconditional", "", func(c *Cluster) { c.N1.StoreUnfit = "create-if-absent is not atomic" }},
	{"store_immutable", "", func(c *Cluster) {
		c.N1.Notices, c.N1.NoticeKinds = []string{"HTTP 403: AccessDenied"}, []cluster.FaultKind{cluster.FaultNoOverwrites}
	}},
	{"copy_behind", "", func(c *Cluster) {
		withCopy(c)
		c.N1.Copy.Late = "it lacks writes from 4m0s ago: HTTP 403: AccessDenied"
	}},
}

var backupScenes = []Scene{
	{"history_diverged", "", func(c *Cluster) {
		c.N1.Diverged = "the backups hold writes until 2026-01-31T11:56:00Z, and the cluster's data does not continue from those"
	}},
	{"shipping_stopped", "", func(c *Cluster) {
		c.N1.Log = &cluster.LogReport{Stopped: "committed writes have not reached the store for over 7s"}
	}},
	{"snapshots_failing", "", func(c *Cluster) { c.N2.BackupFails = "the last 2 have failed: " + accessDenied }},
	{"backup_keys_changed", "", func(c *Cluster) { c.N1.KeysChanged = "--backup-recipient has changed since the newest snapshot" }},
	{"backup_damaged", "", func(c *Cluster) { c.N1.Damaged = true }},
	{"restore_test_failing", "", func(c *Cluster) { c.N2.Untested = "/var/lib/quorate has 90 MiB free and 300 MiB are needed" }},
	{"log_unpruned", "", func(c *Cluster) {
		c.N1.Unpruned = "the stored log is not pruned, because no restore test has passed since the backup of 2026-01-28T12:00:00Z"
	}},
}

var upkeepScenes = []Scene{
	{"cannot_start", "", func(c *Cluster) {
		c.N2.CannotStart, c.N2.Notices = true, []string{"cert-file: open /etc/etcd/server.crt: permission denied"}
	}},
	{"discovery_failing", "", func(c *Cluster) {
		c.each(func(r *cluster.Report) { r.DiscoveryError = "open /etc/quorate/peers.yaml: no such file or directory" })
	}},
	{"dns_failing", "", func(c *Cluster) { c.N1.DNSError = "listing the records of etcd.example.com: AccessDenied" }},
	{"disk_full", "", func(c *Cluster) { c.N2.Care.Room = 1 << 20 }},
	{"certificate_renewal", "", func(c *Cluster) { c.N2.Unrenewed = `cert-file: /etc/etcd/n2.crt: "n2" expires at 2026-02-03T09:00:00Z` }},
	{"flags_refused", "", func(c *Cluster) {
		c.N2.FlagsRefused = `etcd fails to start with the flags ["--max-txn-opts=256"], so it runs with the last working ones; correct them`
	}},
	{"auth_off", "", func(c *Cluster) { c.N1.Auth = cluster.AuthOff }},
	{"auth_pending", "", func(c *Cluster) { c.N1.Auth = cluster.AuthPending }},
	{"peer_other_cluster", "", func(c *Cluster) {
		const other = `n7 belongs to cluster "staging"`
		c.Add = func(s *control.Status) {
			s.Degrade("peer_other_cluster", other)
		}
	}},
	{"tls_rejected", "", func(c *Cluster) {
		c.Add = func(s *control.Status) {
			s.NoteDistrusted([]string{"n7: x509: certificate signed by unknown authority"})
		}
	}},
	{"job_failing", "", func(c *Cluster) {
		c.N1.FailingJobs = []cluster.FailingJob{{Name: "deleting old backups", Since: earlier, Error: "HTTP 403: AccessDenied"}}
	}},
}
