package status

// Code identifies why a cluster is not healthy. Codes never change and are never removed.
type Code string

// The codes that are named outside their own entry.
const (
	CodeNotBootstrapped    Code = "not_bootstrapped"
	CodeFatalEntry         Code = "fatal_entry"
	CodeNoLeader           Code = "no_leader"
	CodeQuorumLost         Code = "quorum_lost"
	CodeTwoClusters        Code = "two_clusters"
	CodeNotBackedUp        Code = "not_backed_up"
	CodeDataLost           Code = "data_lost"
	CodeWritesStuck        Code = "writes_stuck"
	CodeLoginRejected      Code = "login_rejected"
	CodeVotersUnhealthy    Code = "voters_unhealthy"
	CodeNoLeaderAgent      Code = "no_leader_agent"
	CodeTooFewVoters       Code = "too_few_voters"
	CodeQuorumSlow         Code = "quorum_slow"
	CodeHistoryDiverged    Code = "history_diverged"
	CodeStoreChanged       Code = "store_changed"
	CodeStoreRolledBack    Code = "store_rolled_back"
	CodeDependencyMissing  Code = "dependency_missing"
	CodeStoreFailing       Code = "store_failing"
	CodeStoreUnconditional Code = "store_unconditional"
	CodeEtcdUnsupported    Code = "etcd_unsupported"
	CodeBackupDamaged      Code = "backup_damaged"
	CodeRestoreTestFailing Code = "restore_test_failing"
	CodeCopyBehind         Code = "copy_behind"
	CodeEtcdAlarm          Code = "etcd_alarm"
	CodeVoterImpaired      Code = "voter_impaired"
	CodeLogUnpruned        Code = "log_unpruned"
	CodeCertificateRenewal Code = "certificate_renewal"
	CodeAuthPending        Code = "auth_pending"
	CodePeerOtherCluster   Code = "peer_other_cluster"
	CodeTLSRejected        Code = "tls_rejected"
	CodeJobFailing         Code = "job_failing"
)

// IsOutage reports that the code says why there is no quorum.
func (c Code) IsOutage() bool {
	return c == CodeNotBootstrapped || c == CodeFatalEntry || c == CodeNoLeader || c == CodeQuorumLost
}
