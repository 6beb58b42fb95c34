# Run with: promtool test rules alerts_test.yaml
# Each case lists every alert that fires after 70 minutes.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy cluster
    interval: 1m
    input_series:
      - {series: 'up{job="quorate",instance="a"}', values: 1x90}
      - {series: 'quorate_ready{job="quorate",instance="a"}', values: 1x90}
      - {series: 'quorate_status{job="quorate",instance="a",state="healthy"}', values: 1x90}
      - {series: 'quorate_ready{job="quorate",instance="spare"}', values: 0x90}
      - {series: 'quorate_failure_tolerance{job="quorate",instance="a"}', values: 1x90}
      - {series: 'quorate_etcd_restarts{job="quorate",instance="a"}', values: 9x90}
      - {series: 'quorate_backup_age_seconds{job="quorate",instance="a"}', values: 600x90}
      - {series: 'quorate_backup_age_seconds{job="quorate",instance="spare"}', values: -1+0x90}
      - {series: 'quorate_store_requests_total{job="quorate",instance="a",op="list"}', values: 5x90}
      - {series: 'quorate_backup_unshipped_seconds{job="quorate",instance="a"}', values: 1x90}
      - {series: 'quorate_backup_shipping_stopped{job="quorate",instance="a"}', values: 0x90}
      - {series: 'quorate_backup_damaged{job="quorate",instance="a"}', values: 0x90}
      - {series: 'quorate_backup_log_unpruned{job="quorate",instance="a"}', values: 0x90}
      - {series: 'quorate_backup_copy_behind{job="quorate",instance="a"}', values: 0x90}
      - {series: 'quorate_store_rolled_back{job="quorate",instance="a"}', values: 0x90}
      - {series: 'quorate_backup_history{job="quorate",instance="a"}', values: 2x90}
      - {series: 'quorate_last_verified_restore_age_seconds{job="quorate",instance="a"}', values: 3600x90}
      - {series: 'quorate_last_verified_restore_age_seconds{job="quorate",instance="spare"}', values: -1+0x90}
      - {series: 'process_start_time_seconds{job="quorate",instance="a"}', values: -200000+0x90}
      - {series: 'process_start_time_seconds{job="quorate",instance="spare"}', values: -200000+0x90}
      - {series: 'quorate_certificate_remaining_seconds{job="quorate",instance="a"}', values: 518400x90}
      - {series: 'quorate_roll_state{job="quorate",instance="a",state="done"}', values: 1x90}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="quorate",instance="a"}', values: 80x90}
      - {series: 'etcd_server_quota_backend_bytes{job="quorate",instance="a"}', values: 100x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: []
  - name: a cluster without a store
    interval: 1m
    input_series:
      - {series: 'quorate_backup_age_seconds{job="quorate",instance="a"}', values: -1+0x90}
      - {series: 'quorate_last_verified_restore_age_seconds{job="quorate",instance="a"}', values: -1+0x90}
      - {series: 'process_start_time_seconds{job="quorate",instance="a"}', values: -200000+0x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: []
  - name: with --backup-only, the only agent's member is down
    interval: 1m
    input_series:
      - {series: 'quorate_ready{job="quorate",instance="a"}', values: 0x90}
      - {series: 'quorate_status{job="quorate",instance="a",state="degraded",code="not_backed_up"}', values: 1x90}
      - {series: 'quorate_backup_shipping_stopped{job="quorate",instance="a"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateLogShippingBehind"}', value: 1}
          - {labels: '{alertname="QuorateDegraded"}', value: 1}
  - name: etcd has lost its data
    interval: 1m
    input_series:
      - {series: 'quorate_data_lost{job="quorate",instance="a"}', values: 1x90}
      - {series: 'quorate_status{job="quorate",instance="a",state="degraded",code="data_lost"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateDataLost"}', value: 1}
  - name: an election
    interval: 1m
    input_series:
      - {series: 'quorate_ready{job="quorate",instance="a"}', values: 1x68 0 1x20}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: []
  - name: no quorum
    interval: 1m
    input_series:
      - {series: 'up{job="quorate",instance="a"}', values: 1x90}
      - {series: 'quorate_ready{job="quorate",instance="a"}', values: 0x90}
      - {series: 'quorate_failure_tolerance{job="quorate",instance="a"}', values: -1+0x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateNoQuorum",job="quorate"}', value: 1}
  - name: every agent is down
    interval: 1m
    input_series:
      - {series: 'up{job="quorate",instance="a"}', values: 0x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateUnreachable",job="quorate"}', value: 1}
          - {labels: '{alertname="QuorateTargetDown",job="quorate",instance="a"}', value: 1}
  - name: jobs with other names
    interval: 1m
    input_series:
      - {series: 'up{job="etcd",instance="a"}', values: 1x10 0x80}
      - {series: 'quorate_ready{job="etcd",instance="a"}', values: 1x10 stale}
      - {series: 'quorate_ready{job="prod",instance="b"}', values: 1x90}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="prod",instance="b"}', values: 95x90}
      - {series: 'etcd_server_quota_backend_bytes{job="prod",instance="b"}', values: 100x90}
      - {series: 'up{job="web",instance="c"}', values: 0x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateUnreachable",job="etcd"}', value: 1}
          - {labels: '{alertname="QuorateTargetDown",job="etcd",instance="a"}', value: 1}
          - {labels: '{alertname="QuorateDatabaseNearQuota",job="prod",instance="b"}', value: 1}
  - name: one voter is down
    interval: 1m
    input_series:
      - {series: 'up{job="quorate",instance="a"}', values: 1x90}
      - {series: 'up{job="quorate",instance="b"}', values: 0x90}
      - {series: 'quorate_ready{job="quorate",instance="a"}', values: 1x90}
      - {series: 'quorate_failure_tolerance{job="quorate",instance="a"}', values: 0x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateNoFailureTolerance",job="quorate"}', value: 1}
          - {labels: '{alertname="QuorateTargetDown",job="quorate",instance="b"}', value: 1}
  - name: etcd crashes every minute
    interval: 1m
    input_series:
      - {series: 'quorate_etcd_restarts{job="quorate",instance="a"}', values: 0+1x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateEtcdCrashLooping",job="quorate",instance="a"}', value: 1}
  - name: writes do not commit
    interval: 1m
    input_series:
      - {series: 'quorate_writes_stuck{job="quorate",instance="a"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateWritesStuck",job="quorate"}', value: 1}
  - name: one disk is slow
    interval: 1m
    input_series:
      - {series: 'quorate_voter_ails{job="quorate",instance="a",member="b",kind="slow"}', values: 1x90}
      - {series: 'quorate_fsync_seconds{job="quorate",instance="a"}', values: 0.002x90}
      - {series: 'quorate_fsync_seconds{job="quorate",instance="b"}', values: 0.3x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateVoterSlow",job="quorate"}', value: 1}
  - name: all disks are slow
    interval: 1m
    input_series:
      - {series: 'quorate_fsync_seconds{job="quorate",instance="a"}', values: 0.2x90}
      - {series: 'quorate_fsync_seconds{job="quorate",instance="b"}', values: 0.3x90}
      - {series: 'quorate_fsync_seconds{job="quorate",instance="spare"}', values: 0x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateAllDisksSlow",job="quorate"}', value: 1}
  - name: an election every five minutes
    interval: 1m
    input_series:
      - {series: 'quorate_unplanned_elections_total{job="quorate",instance="a"}', values: 0+0.2x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateFrequentElections",job="quorate"}', value: 1}
  - name: the database is almost full
    interval: 1m
    input_series:
      - {series: 'quorate_ready{job="quorate",instance="a"}', values: 1x90}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="quorate",instance="a"}', values: 95x90}
      - {series: 'etcd_server_quota_backend_bytes{job="quorate",instance="a"}', values: 100x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateDatabaseNearQuota",job="quorate",instance="a"}', value: 1}
  - name: the newest snapshot is old
    interval: 1m
    input_series:
      - {series: 'quorate_backup_age_seconds{job="quorate",instance="a"}', values: 20000x90}
      - {series: 'quorate_backup_age_seconds{job="quorate",instance="spare"}', values: -1+0x90}
      - {series: 'quorate_store_requests_total{job="quorate",instance="a",op="list"}', values: 5x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateNoRecentBackup",job="quorate"}', value: 1}
  - name: there is no snapshot
    interval: 1m
    input_series:
      - {series: 'quorate_backup_age_seconds{job="quorate",instance="a"}', values: -1+0x90}
      - {series: 'quorate_store_requests_total{job="quorate",instance="a",op="list"}', values: 5x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateNoRecentBackup",job="quorate"}', value: 1}
  - name: log shipping is behind
    interval: 1m
    input_series:
      - {series: 'quorate_backup_unshipped_seconds{job="quorate",instance="a"}', values: 90x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateLogShippingBehind",job="quorate"}', value: 1}
  - name: log shipping has stopped
    interval: 1m
    input_series:
      - {series: 'quorate_backup_unshipped_seconds{job="quorate",instance="a"}', values: 0x90}
      - {series: 'quorate_backup_shipping_stopped{job="quorate",instance="a"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateLogShippingBehind",job="quorate"}', value: 1}
  - name: the store is damaged
    interval: 1m
    input_series:
      - {series: 'quorate_backup_damaged{job="quorate",instance="a"}', values: 1x90}
      - {series: 'quorate_backup_log_unpruned{job="quorate",instance="a"}', values: 1x90}
      - {series: 'quorate_backup_copy_behind{job="quorate",instance="a"}', values: 1x90}
      - {series: 'quorate_store_rolled_back{job="quorate",instance="a"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateBackupDamaged",job="quorate"}', value: 1}
          - {labels: '{alertname="QuorateCopyBehind",job="quorate"}', value: 1}
          - {labels: '{alertname="QuorateLogUnpruned",job="quorate"}', value: 1}
          - {labels: '{alertname="QuorateStoreRolledBack",job="quorate"}', value: 1}
  - name: writes are lost
    interval: 1m
    input_series:
      - {series: 'quorate_unacknowledged_losses{job="quorate",instance="a"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateWritesLost",job="quorate"}', value: 1}
  - name: the last restore test is old
    interval: 1m
    input_series:
      - {series: 'quorate_last_verified_restore_age_seconds{job="quorate",instance="a"}', values: 100000x90}
      - {series: 'process_start_time_seconds{job="quorate",instance="a"}', values: -200000+0x90}
      - {series: 'process_start_time_seconds{job="quorate",instance="etcd"}', values: 0x90}
      - {series: 'quorate_store_requests_total{job="quorate",instance="a",op="list"}', values: 5x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateRestoreTestsStopped",job="quorate"}', value: 1}
  - name: no restore test has ever passed
    interval: 1m
    input_series:
      - {series: 'quorate_last_verified_restore_age_seconds{job="quorate",instance="a"}', values: -1+0x90}
      - {series: 'process_start_time_seconds{job="quorate",instance="a"}', values: -200000+0x90}
      - {series: 'quorate_store_requests_total{job="quorate",instance="a",op="list"}', values: 5x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateRestoreTestsStopped",job="quorate"}', value: 1}
  - name: the agent is too new for a restore test
    interval: 1m
    input_series:
      - {series: 'quorate_last_verified_restore_age_seconds{job="quorate",instance="a"}', values: -1+0x90}
      - {series: 'process_start_time_seconds{job="quorate",instance="a"}', values: 0x90}
      - {series: 'quorate_store_requests_total{job="quorate",instance="a",op="list"}', values: 5x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: []
  - name: disks were reverted
    interval: 1m
    input_series:
      - {series: 'quorate_backup_history{job="quorate",instance="a"}', values: 0x40 1x50}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateDisksReverted",job="quorate"}', value: 1}
  - name: a certificate expires tomorrow
    interval: 1m
    input_series:
      - {series: 'quorate_certificate_remaining_seconds{job="quorate",instance="a"}', values: 86400x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateCertificateExpiring",job="quorate",instance="a"}', value: 1}
  - name: one client renews its certificate, one connects once, and one has a month left
    interval: 1m
    input_series:
      - {series: 'quorate_client_certificate_remaining_seconds{job="quorate",instance="a",client="app",address="10.0.0.9"}', values: 1100000x30 31000000x60}
      - {series: 'quorate_client_certificate_remaining_seconds{job="quorate",instance="b",client="app",address="10.0.0.9"}', values: 1100000x30 stale}
      - {series: 'quorate_client_certificate_remaining_seconds{job="quorate",instance="b",client="cron",address="10.0.0.8"}', values: _x20 86400 stale}
      - {series: 'quorate_client_certificate_remaining_seconds{job="quorate",instance="c",client="web",address="10.0.0.7"}', values: 2600000x90}
    promql_expr_test:
      - expr: count by (alertname, job, client) (ALERTS{alertstate="firing"})
        eval_time: 28m
        exp_samples:
          - {labels: '{alertname="QuorateClientCertificateExpiring",job="quorate",client="app"}', value: 1}
          - {labels: '{alertname="QuorateClientCertificateExpiring",job="quorate",client="cron"}', value: 1}
      - expr: ALERTS
        eval_time: 42m
        exp_samples: []
  - name: open files run out
    interval: 1m
    input_series:
      - {series: 'quorate_resource_low{job="quorate",instance="a",resource="open_files"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateResourceLow",job="quorate",instance="a"}', value: 1}
  - name: a rolling restart failed
    interval: 1m
    input_series:
      - {series: 'quorate_roll_state{job="quorate",instance="a",state="failed"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateRollFailed",job="quorate"}', value: 1}
  - name: a rolling restart hangs
    interval: 1m
    input_series:
      - {series: 'quorate_roll_state{job="quorate",instance="a",state="open"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateRollStuck",job="quorate"}', value: 1}
  - name: two clusters
    interval: 1m
    input_series:
      - {series: 'quorate_status{job="quorate",instance="a",state="degraded",code="two_clusters"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateTwoClusters",job="quorate"}', value: 1}
  - name: a cloned disk
    interval: 1m
    input_series:
      - {series: 'quorate_disk_clones{job="quorate",instance="a"}', values: 1x90}
      - {series: 'quorate_status{job="quorate",instance="a",state="degraded",code="disk_clone"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateDiskClone",job="quorate"}', value: 1}
  - name: a store without create-if-absent
    interval: 1m
    input_series:
      - {series: 'quorate_store_unconditional{job="quorate",instance="a"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateStoreUnconditional",job="quorate"}', value: 1}
  - name: a forgotten pause
    interval: 1m
    input_series:
      - {series: 'quorate_paused{job="quorate",instance="a"}', values: 1x300}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: []
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 250m
        exp_samples:
          - {labels: '{alertname="QuoratePausedForLong",job="quorate"}', value: 1}
  - name: a status code without an alert of its own
    interval: 1m
    input_series:
      - {series: 'quorate_status{job="quorate",instance="a",state="degraded",code="dns_failing"}', values: 1x90}
    promql_expr_test:
      - expr: count by (alertname, job, code) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname, job, code) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="QuorateDegraded",job="quorate",code="dns_failing"}', value: 1}
