# Prometheus alert rules for quorate. Use one scrape job for each cluster, as in docs/monitor/alerts.md.
groups:
  - name: quorate
    rules:
      # The jobs in which an agent has ever been scraped, or whose name says that one should be.
      - record: job:quorate:expected
        expr: group by (job) (quorate_ready or up{job=~"quorate.*"} or last_over_time(job:quorate:expected[1d]))
      # With --backup-only, members without an agent may serve while no agent's member is ready.
      - alert: QuorateNoQuorum
        expr: max by (job) (quorate_ready) < 1 unless on (job) quorate_status{state="degraded", code="not_backed_up"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No voter is ready, so the cluster cannot serve requests.
          runbook: docs/runbook.md#no-quorum
      - alert: QuorateUnreachable
        expr: max by (job) (up and on (job) job:quorate:expected) unless max by (job) (quorate_ready)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No agent can be scraped, so the state of the cluster is unknown.
          runbook: docs/runbook.md#no-quorum
      - alert: QuorateTargetDown
        expr: up == 0 and on (job) job:quorate:expected
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: An agent or its etcd cannot be scraped.
          runbook: docs/runbook.md#a-member-is-unhealthy
      - alert: QuorateNoFailureTolerance
        expr: max by (job) (quorate_failure_tolerance) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The next voter failure loses quorum.
          runbook: docs/runbook.md#a-member-is-unhealthy
      - alert: QuorateEtcdCrashLooping
        expr: increase(quorate_etcd_restarts[10m]) > 3
        labels: {severity: warning}
        annotations:
          summary: etcd keeps exiting.
          runbook: docs/runbook.md#a-member-is-unhealthy
      - alert: QuorateWritesStuck
        expr: max by (job) (quorate_writes_stuck) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A member serves reads, but its writes do not commit.
          runbook: docs/runbook.md#etcd-is-slow
      - alert: QuorateVoterSlow
        expr: max by (job, member, kind) (quorate_voter_ails{kind=~"slow|bad link"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A voter's disk or links are clearly worse than another's.
          runbook: docs/runbook.md#etcd-is-slow
      - alert: QuorateAllDisksSlow
        expr: min by (job) (quantile_over_time(0.5, quorate_fsync_seconds[10m]) > 0) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: An fsync takes over 100 ms on every member.
          runbook: docs/runbook.md#etcd-is-slow
      - alert: QuorateFrequentElections
        expr: max by (job) (increase(quorate_unplanned_elections_total[1h])) > 3
        labels: {severity: warning}
        annotations:
          summary: etcd has had more than three unplanned elections in an hour.
          runbook: docs/runbook.md#etcd-is-slow
      - alert: QuorateDatabaseNearQuota
        expr: etcd_mvcc_db_total_size_in_bytes / (etcd_server_quota_backend_bytes > 0) > 0.9 and on (job) job:quorate:expected
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The database is above 90% of its quota.
          runbook: docs/runbook.md#etcd-alarms
      - alert: QuorateNoRecentBackup
        expr: |
          (min by (job) (quorate_backup_age_seconds >= 0) > 3 * 3600 or max by (job) (quorate_backup_age_seconds) < 0)
          and on (job) quorate_store_requests_total
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: There is no snapshot from the last three hours.
          runbook: docs/runbook.md#backups-are-failing
      - alert: QuorateLogShippingBehind
        expr: max by (job) (quorate_backup_unshipped_seconds) > 60 or max by (job) (quorate_backup_shipping_stopped) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Committed writes do not reach the store.
          runbook: docs/runbook.md#backups-are-failing
      - alert: QuorateBackupDamaged
        expr: max by (job) (quorate_backup_damaged) > 0
        labels: {severity: critical}
        annotations:
          summary: A restore test found damage in the store.
          runbook: docs/runbook.md#backups-are-failing
      - alert: QuorateRestoreTestsStopped
        expr: |
          min by (job) (quorate_last_verified_restore_age_seconds >= 0 or (time() - process_start_time_seconds and quorate_last_verified_restore_age_seconds)) > 24 * 3600
          and on (job) quorate_store_requests_total
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: No restore test has passed for a day.
          runbook: docs/runbook.md#backups-are-failing
      - alert: QuorateLogUnpruned
        expr: max by (job) (quorate_backup_log_unpruned) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The stored log grows because no restore test passes.
          runbook: docs/backup/backups.md#restore-tests
      - alert: QuorateCopyBehind
        expr: max by (job) (quorate_backup_copy_behind) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The second store fails, or lacks recent backups.
          runbook: docs/backup/second-store.md#when-a-store-fails
      - alert: QuorateStoreRolledBack
        expr: max by (job) (quorate_store_rolled_back) > 0
        labels: {severity: critical}
        annotations:
          summary: The store lacks data that it once held.
          runbook: docs/backup/backups.md#if-backups-vanish
      - alert: QuorateTwoClusters
        expr: max by (job) (quorate_status{code="two_clusters"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Two clusters accept different writes.
          runbook: docs/reference/rare-incidents.md#two-clusters
      - alert: QuorateDataLost
        expr: max by (job) (quorate_data_lost) > 0
        labels: {severity: critical}
        annotations:
          summary: etcd has started again without its data.
          runbook: docs/runbook.md#etcd-has-lost-its-data
      - alert: QuorateWritesLost
        expr: max by (job) (quorate_unacknowledged_losses) > 0
        labels: {severity: critical}
        annotations:
          summary: Quarantined data holds writes that the cluster lacks.
          runbook: docs/backup/lost-writes.md
      - alert: QuorateDisksReverted
        expr: max by (job) (quorate_backup_history) > max by (job) (quorate_backup_history offset 1h)
        labels: {severity: warning}
        annotations:
          summary: The cluster has diverged from its backups, as after a disk revert.
          runbook: docs/operate/disk-faults.md#reverted-disks
      - alert: QuorateCertificateExpiring
        expr: quorate_certificate_remaining_seconds < 3 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A certificate or its CA expires within three days.
          runbook: docs/configure/tls.md#renew-a-certificate
      # The range keeps the alert firing for a client that connects only briefly.
      - alert: QuorateClientCertificateExpiring
        expr: min by (job, client, address) (min_over_time(quorate_client_certificate_remaining_seconds[10m])) < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: The certificate of the client {{ $labels.client }} at {{ $labels.address }} expires within two weeks.
          runbook: docs/runbook.md#a-client-certificate-expires
      - alert: QuorateResourceLow
        expr: quorate_resource_low > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: etcd, its agent or their file system is close to a limit. Status names it.
          runbook: docs/runbook.md#a-member-is-unhealthy
      - alert: QuorateRollFailed
        expr: max by (job) (quorate_roll_state{state="failed"}) > 0
        labels: {severity: warning}
        annotations:
          summary: The latest rolling restart or upgrade failed.
          runbook: docs/runbook.md#a-rolling-restart-is-stuck
      - alert: QuorateRollStuck
        expr: max by (job) (quorate_roll_state{state="open"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A rolling restart or upgrade has been open for an hour.
          runbook: docs/runbook.md#a-rolling-restart-is-stuck
      - alert: QuorateDiskClone
        expr: max by (job) (quorate_disk_clones) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A node has a copy of another member's disk, and does not start etcd.
          runbook: docs/operate/disk-faults.md#cloned-disks
      - alert: QuorateStoreUnconditional
        expr: max by (job) (quorate_store_unconditional) > 0
        labels: {severity: warning}
        annotations:
          summary: Automatic recovery is off, because the store's create-if-absent is not atomic.
          runbook: docs/configure/object-stores.md#requirements
      - alert: QuoratePausedForLong
        expr: max by (job) (quorate_paused) > 0
        for: 4h
        labels: {severity: warning}
        annotations:
          summary: Maintenance has been paused for four hours, so members are not replaced and no recovery starts.
          runbook: docs/operate/maintenance.md#pause-maintenance
      # For every status code that has no alert of its own.
      - alert: QuorateDegraded
        expr: |
          max by (job, code) (quorate_status{state="degraded",
            code!~"two_clusters|data_lost|writes_lost|writes_stuck|store_rolled_back|store_unconditional|shipping_stopped|backup_damaged|copy_behind|log_unpruned|disk_clone"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The cluster has been degraded for 15 minutes. The label code says why, and quorate status gives the next step.
          runbook: docs/reference/codes.md
