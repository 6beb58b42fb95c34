package control

// Code identifies why a cluster is not healthy. Codes never change and are never removed.
type Code string

// The codes, the most urgent first. A status has a finding for each that applies.
const (
	// Without quorum.
	CodeNotBootstrapped Code = "not_bootstrapped" // no cluster exists yet
	CodeFatalEntry      Code = "fatal_entry"      // etcd crashes on one Raft entry
	CodeNoLeader        Code = "no_leader"        // no agent reports a leader
	CodeQuorumLost      Code = "quorum_lost"      // fewer than a majority of the voters are healthy

	// Degraded.
	CodeTwoClusters        Code = "two_clusters"         // agents report quorums of two epochs
	CodeNotBackedUp        Code = "not_backed_up"        // with --backup-only: an agent cannot read its etcd, or there is no snapshot yet
	CodeDataLost           Code = "data_lost"            // with --backup-only: etcd has started again without its data
	CodeWritesLost         Code = "writes_lost"          // quarantined data or an abandoned history holds writes that the cluster lacks
	CodeNodeStalled        Code = "node_stalled"         // a node's disk hangs, or its agent is stuck
	CodeClientsRefused     Code = "clients_refused"      // a member votes, but new clients cannot connect to it
	CodeWritesStuck        Code = "writes_stuck"         // a member serves reads, but its writes do not commit
	CodeLoginRejected      Code = "login_rejected"       // etcd rejects an agent's user or password
	CodeVotersUnhealthy    Code = "voters_unhealthy"     // some voters are unhealthy
	CodeAgentStarting      Code = "agent_starting"       // the agent that answers has not heard from the others yet
	CodeAgentsUnresponsive Code = "agents_unresponsive"  // some voters' agents do not respond
	CodeNoLeaderAgent      Code = "no_leader_agent"      // there is a quorum, but no agent reports that its etcd leads
	CodeTooFewVoters       Code = "too_few_voters"       // there are fewer voters than the cluster size
	CodeQuorumSlow         Code = "quorum_slow"          // the cluster has quorum, but members answer late
	CodeHistoryDiverged    Code = "history_diverged"     // the Raft log differs from the stored one
	CodeStoreChanged       Code = "store_changed"        // the agents use different stores, or a new one that needs a snapshot
	CodeStoreRolledBack    Code = "store_rolled_back"    // the store lacks data that it once held
	CodeDependencyMissing  Code = "dependency_missing"   // a node runs without a key, a password, credentials or its health port
	CodeStoreFailing       Code = "store_failing"        // the store does not respond, or the log cannot be uploaded
	CodeStoreUnconditional Code = "store_unconditional"  // the store's create-if-absent is not atomic
	CodeStoreImmutable     Code = "store_immutable"      // the store forbids overwrites, so the member list cannot be updated
	CodeShippingStopped    Code = "shipping_stopped"     // committed writes do not reach the store
	CodeSnapshotsFailing   Code = "snapshots_failing"    // snapshots fail, or an agent may not take them
	CodeBackupKeysChanged  Code = "backup_keys_changed"  // the newest snapshot does not fit the current backup keys
	CodeCopyBehind         Code = "copy_behind"          // the second store fails, or lacks recent backups
	CodeEtcdUnsupported    Code = "etcd_unsupported"     // a member's etcd is too old, so its backups may not restore
	CodeBackupDamaged      Code = "backup_damaged"       // a restore test found damage in the store
	CodeRestoreTestFailing Code = "restore_test_failing" // restore tests do not complete
	CodeEtcdAlarm          Code = "etcd_alarm"           // a member reports an alarm or an error
	CodeDiskClone          Code = "disk_clone"           // a node has a copy of another member's disk
	CodeVoterImpaired      Code = "voter_impaired"       // a voter is slow, paused, hung, unreachable or on a bad link
	CodeCannotStart        Code = "cannot_start"         // an agent could not start an adopted member again
	CodeDiscoveryFailing   Code = "discovery_failing"    // an agent cannot list the peers
	CodeDNSFailing         Code = "dns_failing"          // the DNS records cannot be updated
	CodeDiskFull           Code = "disk_full"            // a member's disk has no space for another WAL file
	CodeLogUnpruned        Code = "log_unpruned"         // the stored log grows because no restore test passes
	CodeCertificateRenewal Code = "certificate_renewal"  // a certificate expires soon, or cannot be used
	CodeFlagsRefused       Code = "flags_refused"        // a member does not run with the configured etcd flags
	CodeAuthOff            Code = "auth_off"             // --etcd-enable-auth is set, and authentication is off
	CodeAuthPending        Code = "auth_pending"         // --etcd-enable-auth is set, and no agent has seen authentication on yet
	CodePeerOtherCluster   Code = "peer_other_cluster"   // a discovered peer, or an agent that was asked, belongs to another cluster
	CodeTLSRejected        Code = "tls_rejected"         // TLS handshakes with other agents fail
	CodeJobFailing         Code = "job_failing"          // a background job keeps failing
)

// IsOutage reports that the code says why there is no quorum.
func (c Code) IsOutage() bool {
	return c == CodeNotBootstrapped || c == CodeFatalEntry || c == CodeNoLeader || c == CodeQuorumLost
}
