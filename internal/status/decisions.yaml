# Every decision code. `quorate status` prints its advice from this file. docs/reference/codes.md is made of it and of the status codes' entries:
#
#     go test ./internal/status -run TestCodesPage -update
#
# A group has a title and an intro. Its `see` is added to each of its codes on the page. A decision's meaning is the sentence in internal/plan/reasons.go.
#
#   advice      what to do. Status prints it without the links. A decision without advice or `follow` needs no operator.
#   loses_data  some choice in the advice can lose data, so status only points to the manual.
#   command     stands for {command} in the advice. Status prints it on a line of its own, ready to paste.
#   runs        `locally` if the command asks no agent, and `on_node` if it must ask that of the deciding node.
#   risky       the command must not stand out.
#   follow      the status code whose advice applies to this decision.
#   stop        why this decision stops etcd, or leaves its data unserved. The tests of internal/plan find such decisions.
#
# Links are relative to docs/.

- title: Members are missing
  intro: There is no quorum, and the agent waits for other members.
  see: "[No quorum](runbook.md#no-quorum)"
  decisions:
    - code: etcd_not_ready
      advice: wait for `--founding-wait` (30 s)
    - code: recovery_grace
      advice: wait for `--founding-wait` (30 s)
    - code: quorum_may_return
      advice: start the named members, or [declare them lost](backup/recover.md#a-majority-is-lost)
      loses_data: true
    - code: member_may_be_newer
      advice: start the named members, or [declare them lost](backup/recover.md#a-majority-is-lost)
      loses_data: true
    - code: recovery_disabled
      advice: start the missing members, or [declare them lost](backup/recover.md#a-majority-is-lost)
      loses_data: true
      stop: It does so if every disk is reverted and `--no-auto-recover` is set. The disks may be old images of a cluster that still runs. Status prints the `quorate recover` command.
    - code: recovery_no_store
      advice: start the missing members, or [declare them lost](backup/recover.md#a-majority-is-lost)
      loses_data: true
    - code: disk_behind
      advice: start a named member, or [declare them lost](backup/recover.md#a-majority-is-lost)
      loses_data: true
      stop: Reverted disks could elect a leader and overwrite those writes.
    - code: reverted_member_unresponsive
      advice: start a named member, or [declare them lost](backup/recover.md#a-majority-is-lost)
      loses_data: true
      stop: Reverted disks could elect a leader and overwrite those writes.
    - code: damaged_awaits_quorum
      advice: start the other members; this one is replaced once they have quorum
      stop: "[Damaged data](operate/disk-faults.md#damaged-data) could serve wrong keys, so the member is replaced."
    - code: members_impaired
      advice: reboot the named instances, or [declare them lost](deploy/aws.md#a-majority-is-impaired)
      loses_data: true
    - code: members_unknown
      advice: start a node that has a member's data, and check that `--peers` lists it and that `--store` is the cluster's
    - code: claim_unanswerable
      advice: make sure that the named members are gone, then [declare them lost](backup/recover.md#a-majority-is-lost)
      loses_data: true
    - code: all_members_moved
      advice: restore the old addresses, or use `--lost` as in [Every address has changed](reference/rare-incidents.md#every-address-has-changed)
      loses_data: true
    - code: members_deadlocked
      advice: check the peer ports and etcd's errors, then see [Every member responds](reference/rare-incidents.md#every-member-responds-but-no-quorum-forms)

- title: The cluster may still be running
  intro: The agent does not recover, because that could make a second cluster.
  see: "[No quorum](runbook.md#no-quorum)"
  decisions:
    - code: claim_pending
      advice: wait for `--founding-wait`; if it lasts, check that the node can write to the store
    - code: departure_pending
      advice: wait for `--founding-wait`; if it lasts, check that the node can write to the store
      stop: A majority of the disks is [moved](operate/disk-faults.md#all-members-at-once), copied or [reverted](operate/disk-faults.md#reverted-disks), and the original cluster may still run. etcd starts after `--founding-wait` (30 s).
    - code: recovery_vetoed
      advice: the cluster is alive elsewhere, so fix the network or `--peers`. A separate cluster needs its own `--store` or `--cluster`. If the cluster has since been lost, run the command that status shows
      stop: It does so on moved, copied or reverted disks while the original cluster runs. Give the copy its own `--store`, or stop the original and follow status.
    - code: authorization_vetoed
      advice: a running member has cancelled your `quorate recover`; find that member before you try again
      loses_data: true
      stop: It does so on moved, copied or reverted disks while the original cluster runs. Give the copy its own `--store`, or stop the original and follow status.
    - code: log_still_shipping
      advice: the cluster is alive elsewhere; fix the network, or use another store for a [drill](backup/restore.md#recovery-drills)
      stop: It does so on moved, copied or reverted disks while the original cluster runs. Give the copy its own `--store`, or stop the original and follow status.
    - code: members_of_other_group
      advice: give a separate cluster its own `--cluster` or, if every disk is lost, [name the old members](backup/recover.md#every-disk-is-lost)
    - code: members_unlisted
      advice: the cluster ran on machines that this node's `--peers` lacks. Correct the list or, if the cluster is lost, run the command that status shows
    - code: quorum_without_agents
      advice: start the named members' agents, or stop their etcd
    - code: etcd_auth_denied
      advice: the cluster has quorum; correct the [agent's login](configure/security.md#etcd-authentication)

- title: The store does not answer
  intro: A recovery or a start waits for the store.
  see: "[No quorum](runbook.md#no-quorum)"
  decisions:
    - code: recovery_ledger_unread
      advice: restore access to the store
    - code: recovery_member_list_unread
      advice: restore access to the store
    - code: recovery_pause_unread
      advice: restore access to the store
    - code: ready_record_unread
      advice: restore access to the store
    - code: damaged_ledger_unread
      advice: restore access to the store
      stop: The [damaged data](operate/disk-faults.md#damaged-data) may hold the last writes. Repair the files, or follow status.
    - code: survivor_backups_unread
      advice: wait while the backups are read; if it lasts, restore access to the store, or [go on without them](backup/recover.md#if-recover-is-refused)
    - code: departure_ledger_unread
      advice: the disks are moved, copied or reverted; restore access to the store, or [start without it](operate/disk-faults.md#while-the-store-is-down)
      stop: The original cluster cannot be asked whether it still runs.
    - code: data_owner_unknown
      advice: restore access to the store, or [copy the data's metadata too](operate/disk-faults.md#what-to-copy)
      stop: The data lacks quorate's metadata, so it may be another cluster's. The wait ends when the store or the leader answers.
    - code: later_epoch_ledger_unread
      advice: a newer epoch exists; restore this node's access to the store, or give it [the new store](reference/rare-incidents.md#the-store-is-lost-with-a-majority)
      stop: The old data would be a second cluster.

- title: The second store is down or disagrees
  intro: A recovery waits because of the store in `--backup-copy`.
  see: "[A second store](backup/second-store.md)"
  decisions:
    - code: copy_unanswered
      advice: repair the second store, or go on without it with `quorate recover`; writes that only it holds become lost writes. If [the two stores' logs differ](backup/second-store.md#when-a-store-fails), add `--from-copy`
      loses_data: true
      stop: It does so if a majority of the disks is moved, copied or reverted, because the original cluster cannot be asked. Repair the store, or [start without it](operate/disk-faults.md#while-the-store-is-down).
    - code: copy_has_later_epoch
      advice: if a drill wrote that epoch, use another `--backup-copy`; if the first store has lost it, run [`quorate recover --from-copy`](backup/second-store.md#take-over)
      loses_data: true
      stop: The old data would be a second cluster.
    - code: ledger_is_copy
      advice: "`--store` names a second store, which may be out of date; correct it, or accept that with `quorate recover`"
      loses_data: true
      stop: It does so if a majority of the disks is moved, copied or reverted, because the original cluster cannot be asked. Repair the store, or [start without it](operate/disk-faults.md#while-the-store-is-down).
    - code: epoch_overtaken
      advice: each store has started an epoch of its own; keep this node's data, and [choose which epoch goes on](backup/second-store.md#an-overtaken-epoch)
      stop: The old data would be a second cluster.

- title: Something else holds up a recovery
  intro: For a fault of one node, see also [A member does not serve](#a-member-does-not-serve).
  see: "[No quorum](runbook.md#no-quorum)"
  decisions:
    - code: recovery_paused
      advice: end the pause with {command}
      command: quorate resume --force
      risky: true
      stop: It does so if every disk is reverted, because revisions would repeat.
    - code: damaged_paused
      advice: end the pause with {command}
      command: quorate resume --force
      risky: true
      stop: The [damaged data](operate/disk-faults.md#damaged-data) may hold the last writes. Repair the files, or follow status.
    - code: recovery_no_space
      advice: "[free space](reference/rare-incidents.md#a-recovery-lacks-free-space) on the named node; status shows how much"
      stop: It does so if every disk is reverted, because revisions would repeat.
    - code: restore_no_space
      advice: "[free space](reference/rare-incidents.md#a-recovery-lacks-free-space) on the named node; status shows how much"
      stop: The old data would be a second cluster.
    - code: loss_unacknowledged
      advice: "[salvage the lost writes](backup/lost-writes.md), then run {command}"
      command: quorate acknowledge
      risky: true
    - code: survivor_or_backup
      advice: either may be newer; `quorate recover --lost` chooses the survivor's log, and adding `--backup KEY` chooses the backup
      loses_data: true
    - code: survivor_store_rolled_back
      advice: put the store's data back, or accept the loss with `--lost`
      loses_data: true
    - code: damaged_no_quorum
      advice: repair the [damaged disk](operate/disk-faults.md#damaged-data), or run the command that status shows
      stop: The [damaged data](operate/disk-faults.md#damaged-data) may hold the last writes. Repair the files, or follow status.
    - code: survivor_fatal_entry
      advice: see [etcd crashes on one entry](reference/rare-incidents.md#etcd-crashes-on-one-entry)
    - code: fatal_entry_unconfirmed
      advice: see [etcd crashes on one entry](reference/rare-incidents.md#etcd-crashes-on-one-entry)
    - code: survivor_unmanaged_etcd
      advice: stop the etcd that quorate did not start
    - code: damaged_unmanaged_etcd
      advice: stop the etcd that quorate did not start

- title: A restore does not start or finish
  intro: Every disk is lost, and the agents restore from the store. `quorate backup list` shows each backup's `KEY`.
  see: "[Every disk is lost](backup/recover.md#every-disk-is-lost)"
  decisions:
    - code: backup_search
      advice: wait while the backup is read; if status shows an error of the store, correct that
    - code: restore_backup
      advice: wait while the backup is read; if status shows an error of the store, correct that
    - code: backup_key_missing
      advice: give the agent the backups' `--backup-identity-file`
    - code: named_backup_unverified
      advice: wait while the backup is read; if it lasts, check it with {command}
      command: quorate backup verify --all
      runs: locally
    - code: nonmember_has_data
      advice: read [Only a non-member has data](reference/rare-incidents.md#only-a-non-member-has-data) before you run `quorate recover`
      loses_data: true
    - code: unlisted_node_has_data
      advice: read [Only a non-member has data](reference/rare-incidents.md#only-a-non-member-has-data) before you run `quorate recover`
      loses_data: true
    - code: backups_untrusted
      advice: restart the agents with the signer's `verify.pem` in `--backup-verify-key-file`; see [`quorate manual backups#if-a-key-is-missing`](backup/backups.md#if-a-key-is-missing)
    - code: store_rolled_back
      advice: a backup or [part of the log](reference/rare-incidents.md#the-stored-log-is-damaged) is missing; put it back, or accept the loss with `quorate recover --backup KEY`
      loses_data: true
    - code: no_common_etcd
      advice: give a majority of the nodes the same minor [version of etcd](operate/rolling-restarts.md#which-version-starts) in `--etcd`
    - code: epoch_etcd_missing
      advice: give the node the [etcd version](operate/rolling-restarts.md#which-version-starts) that status names
    - code: restore_failed
      advice: find a good backup with `quorate backup verify --all`, then run `quorate recover --backup KEY`
      loses_data: true
    - code: restore_survivor_lost
      advice: quarantined data may be newer than the backups; copy it, then run `quorate recover --backup KEY`
      loses_data: true
    - code: restore_backup_gone
      advice: quarantined data may be newer than the backups; copy it, then run `quorate recover --backup KEY`
      loses_data: true
    - code: nothing_to_restore
      advice: check the keys; `quorate recover --empty` starts an **empty** cluster
      loses_data: true
    - code: empty_would_lose_data
      advice: a node still has data; to abandon it, add `--give-up NAME`
      loses_data: true

- title: A bootstrap waits
  intro: A new cluster does not start until the agents agree on its members.
  see: "[Bootstrap is stuck](runbook.md#bootstrap-is-stuck)"
  decisions:
    - code: too_few_peers
      advice: start or list more machines, or lower `--size`
    - code: discovery_incomplete
      advice: start or list more machines, or lower `--size`
    - code: consent_too_few_peers
      advice: start or list more machines, or lower `--size`
    - code: discovery_unavailable
      advice: fix the [discovery provider](configure/discovery.md)
    - code: not_discovered
      advice: make `--name` and `--host` match the provider's entry
    - code: name_mismatch
      advice: make `--name` and `--host` match the provider's entry
    - code: peer_name_mismatch
      advice: make `--name` and `--host` match the provider's entry
    - code: peer_list_mismatch
      advice: give every node the same `--peers` and `--size`
    - code: proposal_mismatch
      advice: give every node the same `--peers` and `--size`
    - code: peer_unresponsive
      advice: start that agent, and open port 2378
    - code: peer_other_cluster
      advice: remove the named peer from `--peers`, or correct `--cluster`
    - code: peer_has_data
      advice: a cluster may exist already; if this lasts, follow the named peer's own code
    - code: peer_disk_not_empty
      advice: a cluster may exist already; if this lasts, follow the named peer's own code
    - code: peer_terminating
      advice: if this lasts, remove the named machine from the discovery provider's list
    - code: proposer_committed
      advice: the list of peers changed during the bootstrap; if this lasts, start the named nodes, and give all the same `--peers`
    - code: earlier_proposal_open
      advice: the list of peers changed during the bootstrap; if this lasts, start the named nodes, and give all the same `--peers`
    - code: consent_unread
      advice: check that the agent can read `grant.json` in its data directory
    - code: volume_unread
      advice: a pod that was scaled away may have the cluster's data; raise `replicas`, or delete its PVC to give that data up
      loses_data: true
    - code: bootstrap_unprotected
      advice: the agent exits with 2; add `--keys` and `--store`, as [Security](configure/security.md) describes
    - code: tls_omitted
      advice: the agent exits with 2; give it the cluster's `--keys`, or its [certificate settings](configure/tls.md#use-your-own-ca)
    - code: size_unknown
      advice: set `--size` to a number
    - code: ledger_unread
      advice: check the store with {command}
      command: quorate doctor
      runs: on_node
    - code: backups_unchecked
      advice: if this lasts, check that the node can read and list the store
    - code: adopt_backups_unchecked
      advice: if this lasts, check that the node can read and list the store
    - code: start_record_unread
      advice: if this lasts, check that the node can read and list the store
    - code: store_other_cluster
      advice: the store has another cluster's backups; give this one its own `--cluster` or `--store`
    - code: copy_unchecked
      advice: repair the second store, which may hold this cluster; if it does not, you can start without `--backup-copy`
    - code: copy_has_cluster
      advice: continue the cluster in the second store with [`quorate recover --from-copy`](backup/second-store.md#take-over), or give a new one another `--cluster` or `--backup-copy`
      loses_data: true
    - code: store_unconditional
      advice: use a store with [create-if-absent](configure/object-stores.md#requirements)
    - code: peer_unmanaged_etcd
      advice: "[adopt that etcd](migrate/hand-run-etcd.md#adopt-the-running-cluster), or remove it from `--peers`"
    - code: unused_etcd_data
      advice: "[import the data or move it away](backup/restore.md#start-from-an-old-data-directory)"
    - code: ledger_lost
      advice: see [The ledger is lost](reference/rare-incidents.md#the-ledger-is-lost)

- title: A member does not serve
  intro: One node's etcd is down or impaired, or a change of the members waits.
  see: "[A member is unhealthy](runbook.md#a-member-is-unhealthy)"
  decisions:
    - code: etcd_backoff
      advice: fix the error that etcd reports, such as a busy port or a full disk; etcd starts as soon as one of those two is gone
      stop: The pause between two starts is at most 30 s.
    - code: disk_unread
      advice: mount the [volume](operate/disk-faults.md#volumes-that-are-not-mounted), or fix the error that status shows; it names the `chown` if files belong to another user. In a pod, run that [on the node](deploy/kubernetes-platforms.md#volumes-that-root-owns)
      stop: An empty member would forget its votes. To go on without the volume, run `touch DATA-DIR/no-volume`. A [damaged state file](reference/rare-incidents.md#damaged-state-files) that cannot be replaced has this code too.
    - code: disk_maybe_clone
      advice: another etcd answers at this member's address; start the agent there, or move this node's data away if it is a [copy](operate/disk-faults.md#cloned-disks)
      stop: Two machines would vote as one member.
    - code: etcd_wrong_epoch
      advice: the store describes another cluster or epoch than this etcd's; correct `--store` and `--cluster`
    - code: data_restored_by_hand
      advice: see [Data was restored by hand](reference/rare-incidents.md#data-was-restored-by-hand)
      stop: The restored data has a new cluster ID.
    - code: data_other_cluster
      advice: correct `--cluster`, `--store` or `--data-dir`, or `--peers` if it lists another cluster; otherwise move the data away
      stop: Clients would get the other cluster's keys.
    - code: data_other_bootstrap
      advice: correct `--cluster`, `--store` or `--data-dir`, or `--peers` if it lists another cluster; otherwise move the data away
      stop: Clients would get the other cluster's keys.
    - code: leader_not_followed
      advice: check port 2380 and the peer certificates; after a [disk revert](operate/disk-faults.md#a-revert-that-is-found-late), stop the agent, move the data to a safe place and start it again
    - code: unmanaged_etcd_down
      advice: start the old etcd, or set `--etcd-data-dir`
      stop: An empty member would forget its votes.
    - code: adopted_data_missing
      advice: set `--etcd-data-dir`; for lost data, run `quorate etcdctl member remove`, or without quorum `quorate recover --lost`
      loses_data: true
      stop: An empty member would forget its votes.
    - code: old_epoch_unmanaged_etcd
      advice: stop the etcd that belongs to the old or other cluster
    - code: two_clusters
      advice: stop the etcd that belongs to the old or other cluster
    - code: backup_only_members
      advice: restart those members' agents without `--backup-only`, or keep repairing the cluster by your own means
    - code: backup_only_comparing
      advice: wait for up to `--founding-wait`; after that, fix the store error that status names
    - code: backup_only_etcd_down
      advice: start etcd with the tool that runs it
      stop: Something else runs this etcd. The agent [only backs it up](start/beside-etcd.md), or has not adopted it since.
    - code: change_voter_slow
      advice: repair the [slow member](operate/maintenance.md#slow-members), or remove it first by running `quorate leave` as root on the slow member's machine
    - code: removal_risks_quorum
      advice: bring another voter back first
    - code: shrink_risks_quorum
      advice: bring another voter back first
    - code: drained_risks_quorum
      advice: bring another voter back first
    - code: bad_disk_deferred
      advice: bring another voter back first
    - code: leader_no_successor
      advice: repair or add a voter, so that leadership can move
    - code: leader_zones_differ
      advice: give every agent the same `--leader-zones`
    - code: discovery_distrusted
      advice: check the provider; replace only a minority of machines at a time
    - code: node_left
      advice: run {command} if the node should return
      command: quorate leave --undo
      runs: on_node
      stop: The other members would reject it.
    - code: voter_unhealthy
      follow: voters_unhealthy
    - code: voter_slow
      follow: voter_impaired
    - code: voter_bad_link
      follow: voter_impaired
    - code: leader_slow_no_successor
      follow: voter_impaired
    - code: leader_transfer_futile
      follow: voter_impaired
    - code: disk_clone
      follow: disk_clone
      stop: Two machines would vote as one member.
    - code: history_diverged
      follow: history_diverged

- title: A node waits to join
  intro: The leader's agent adds new nodes, so look at its code as well as the new node's.
  see: "[A node does not join](runbook.md#a-node-does-not-join)"
  decisions:
    - code: standby_spare
      advice: the cluster is full; raise `--size`, or remove a member
    - code: learner_above_size
      advice: the adopted cluster has all its voters; set a larger `--size`, or remove the learner. Rolling restarts wait until then
    - code: learner_catching_up
      advice: wait; nodes join one at a time
    - code: other_learner_joining
      advice: wait; nodes join one at a time
    - code: member_not_prepared
      advice: add the member with `quorate etcdctl member add` on a voter, or change `--join`
    - code: joiner_voters_unhealthy
      advice: repair the unhealthy voters
    - code: replace_risks_quorum
      advice: repair the unhealthy voters
    - code: no_joinable_version
      advice: give the node the cluster's [etcd version](operate/rolling-restarts.md#which-version-starts)
    - code: joiner_version_unfit
      advice: give the node the cluster's [etcd version](operate/rolling-restarts.md#which-version-starts)
    - code: join_needs_tls
      advice: give the node the members' [TLS settings](configure/tls.md)
    - code: leader_agent_unresponsive
      advice: start the leader's agent, and check port 2378
    - code: maintenance_paused
      advice: end the pause with {command}
      command: quorate resume --force
      risky: true
    - code: pause_unread
      advice: restore access to the store
    - code: roll_unread
      advice: restore access to the store
    - code: joiner_member_list_unread
      advice: restore access to the store
    - code: promote_member_list_unread
      advice: restore access to the store
    - code: leader_other_record
      advice: if this lasts, check that this node has the members' `--store`, and can read it
    - code: peer_newer_record
      advice: if this lasts, check that this node has the members' `--store`, and can read it
    - code: too_few_voters
      follow: too_few_voters
    - code: discovery_failing
      follow: discovery_failing

- title: An alarm stays
  intro: The leader's agent cannot clear NOSPACE or CORRUPT by itself.
  see: "[etcd alarms](runbook.md#etcd-alarms)"
  decisions:
    - code: nospace_full
      advice: delete keys, or raise etcd's `--quota-backend-bytes`
      loses_data: true
    - code: nospace_defragment_blocked
      advice: free disk space for a second copy of the database
    - code: nospace_size_unknown
      advice: if this lasts, bring back the named members and their agents
    - code: hashes_no_majority
      advice: decide which members are wrong, and remove them with `quorate etcdctl member remove`
      loses_data: true
    - code: corrupt_alarm_unconfirmed
      advice: inspect the member, then remove it, or run {command} on a node
      command: quorate etcdctl alarm disarm
      runs: locally
    - code: corrupt_risks_quorum
      advice: bring the other voters back
    - code: leader_corrupt_no_successor
      advice: bring the other voters back

- title: A final backup waits
  intro: The machines of an Auto Scaling group wait for their last snapshot.
  see: "[Backups are failing](runbook.md#backups-are-failing)"
  decisions:
    - code: final_backup_pending
      advice: the Auto Scaling group is scaled to zero; if its last snapshot fails, repair the store before the machines terminate

- title: A restart or an upgrade waits
  intro: A member does not restart, or the rolling restart has ended early.
  see: "[A rolling restart is stuck](runbook.md#a-rolling-restart-is-stuck)"
  decisions:
    - code: restart_paused
      advice: end the pause with {command}. If there is none, restore this node's access to the store
      command: quorate resume --force
      risky: true
    - code: restart_voter_unhealthy
      advice: this node waits for another member; repair the one that status names
    - code: restart_agent_unresponsive
      advice: this node waits for another member; repair the one that status names
    - code: restart_voter_slow
      advice: the slow member restarts first; if it stays slow, repair it, or start an agent on another machine, which [replaces it](operate/maintenance.md#slow-members)
    - code: restart_ca_step_missing
      advice: complete the step of the [CA replacement](configure/tls.md#replace-the-ca) that status names
    - code: restart_ca_awaited
      advice: give the named members their [new CA and certificate](configure/tls.md#in-one-step), and check that their agents run
    - code: restart_hashes_differ
      advice: the members' data differs; follow the leader's code under [etcd alarms](runbook.md#etcd-alarms)
    - code: restart_member_corrupt
      advice: the members' data differs; follow the leader's code under [etcd alarms](runbook.md#etcd-alarms)
    - code: restart_no_successor
      advice: repair or add a voter, so that leadership can move
    - code: upgrade_backup_pending
      advice: wait for the snapshot; if it fails, see [Backups are failing](runbook.md#backups-are-failing)
    - code: restart_two_voters
      advice: add the third voter
    - code: restart_version_missing
      advice: add the version to that node's `--etcd` directory
    - code: restart_data_unready
      advice: see [what is refused](operate/rolling-restarts.md#what-is-refused)
    - code: restart_voter_data_unready
      advice: see [what is refused](operate/rolling-restarts.md#what-is-refused)
    - code: upgrade_blocked
      advice: see [what is refused](operate/rolling-restarts.md#what-is-refused)
    - code: roll_member_failed
      advice: read the cause in status, fix it and order the restart again
    - code: restart_voter_failed
      advice: read the cause in status, fix it and order the restart again
    - code: roll_back
      advice: read the cause in status, fix it and order the restart again
      stop: A bad flag or version must not spread, so the previous ones return.
    - code: upgrade_direction_changed
      advice: check each member's version in status, and order the change again

- title: explain prints no settings
  intro: If you run etcd [without an agent](deploy/without-an-agent.md), `quorate explain` prints its settings only when it is safe to start.
  decisions:
    - code: print_first_start_unconfirmed
      advice: if the cluster has never run, add `--first-start`; otherwise start the other members
    - code: print_disk_lost
      advice: start the other members
    - code: print_not_initial_member
      advice: start the other members
    - code: print_no_quorum
      advice: start the other members
    - code: print_voters_unhealthy
      advice: repair the unhealthy voters
    - code: print_dead_risks_quorum
      advice: repair the unhealthy voters
    - code: print_old_member_risks_quorum
      advice: repair the unhealthy voters
    - code: print_initial_members_unread
      advice: check that the discovery service and `--data-dir` can be read
    - code: print_start_record_unread
      advice: check that the discovery service and `--data-dir` can be read
    - code: print_other_cluster
      advice: check `--peers` and `--etcd-data-dir`; if they are right, move the data away
    - code: print_member_removed
      advice: check `--peers` and `--etcd-data-dir`; if they are right, move the data away
    - code: print_address_serving
      advice: a member already serves here; point `--etcd-data-dir` at its data
    - code: print_address_taken
      advice: correct `--host`, or remove the member that has this peer URL
    - code: print_old_member
      advice: this node's disk was lost; run `quorate etcdctl member remove` for its old member, then `quorate etcdctl member add`
      loses_data: true
    - code: print_cluster_full
      advice: raise `--size`, or remove a member

- title: Normal start and service
  intro: The agent starts etcd, serves and shuts down.
  decisions:
    - code: agent_shutdown
      stop: The service is stopping. Start it again to start etcd.
    - code: data_moved
      stop: The data lacks quorate's metadata, so it may be another cluster's. The wait ends when the store or the leader answers.
    - code: data_usable
    - code: epoch_check
      stop: The agent has just started, and its data may be superseded, reverted or a clone. etcd starts within 3 s, or 10 s if the store is slow to list.
    - code: serving_learner
    - code: serving_voter
    - code: shutdown_idle
    - code: startup_survey
      stop: The agent has just started, and its data may be superseded, reverted or a clone. etcd starts within 3 s, or 10 s if the store is slow to list.
    - code: steady_state

- title: Normal bootstrap and adoption
  intro: The agents start a new cluster, or take over a running one.
  decisions:
    - code: accept_proposal
    - code: acceptance_awaited
    - code: adopt_cluster
    - code: adopt_data
    - code: backup_only
    - code: backup_only_record
    - code: bootstrap_import
    - code: bootstrap_new
    - code: initial_member_unstarted
    - code: peers_unchecked
    - code: proposal_accepted
    - code: proposal_awaited
    - code: proposal_complete
    - code: propose_bootstrap
    - code: start_initial_member

- title: Normal changes of members
  intro: Nodes join and leave.
  decisions:
    - code: add_learner
    - code: departing_unreplaced
    - code: departing_unresponsive
    - code: dns_withdrawal_pending
    - code: drain_in_progress
    - code: drain_planned
    - code: drain_requested
    - code: drain_self
      stop: The member is about to be removed, and its clients move first.
    - code: drained_for_removal
      stop: The member is about to be removed, and its clients move first.
    - code: extend_hook
    - code: identity_used
    - code: join_requested
    - code: join_start
    - code: joiner_version_pending
    - code: learner_corrupt
    - code: learner_damaged
    - code: learner_disk_lost
    - code: learner_leaving
    - code: learner_machine_gone
    - code: learner_slow
    - code: learner_stalled
    - code: learner_terminating
    - code: machine_terminating
    - code: member_moved
    - code: member_removed
      stop: The other members would reject it.
    - code: old_member_pending
    - code: promote_learner
    - code: release_all
    - code: release_machine
    - code: replace_dead_voter
    - code: replace_machine
    - code: replacement_awaited
    - code: replacement_late
    - code: scaled_to_zero
    - code: unused_data_quarantine
      stop: Quorum is lost, and this joining member has nothing to serve. It joins again.
    - code: unused_data_stopping
      stop: Quorum is lost, and this joining member has nothing to serve. It joins again.
    - code: voter_blocks_restarts
    - code: voter_corrupt
    - code: voter_damaged
    - code: voter_damaged_queued
    - code: voter_disk_lost
    - code: voter_leaving
    - code: voter_left_group
    - code: voter_machine_gone
    - code: voter_replaced
    - code: voter_surplus

- title: Normal changes of leader
  intro: Leadership moves to a better voter.
  decisions:
    - code: leader_adopted
    - code: leader_at_risk
    - code: leader_bad_link
    - code: leader_corrupt
    - code: leader_cut_off
    - code: leader_departing
    - code: leader_late
    - code: leader_misplaced
    - code: leader_slow
    - code: leader_store_failing

- title: Normal maintenance
  intro: The leader's agent takes backups, frees space and compares the members' data.
  decisions:
    - code: backup_due
    - code: compaction_due
    - code: compaction_hash_mismatch
    - code: corrupt_alarm
    - code: corrupt_alarm_resolved
    - code: final_backup
    - code: hash_check_due
    - code: nospace_busy
    - code: nospace_compact
    - code: nospace_compact_all
    - code: nospace_defragment
    - code: nospace_resolved
    - code: store_member_list

- title: Normal restarts and upgrades
  intro: The members restart one at a time.
  decisions:
    - code: cluster_version_pending
    - code: downgrade_cancel
    - code: downgrade_enable
    - code: downgrade_pending
    - code: restart_agent_delayed
    - code: restart_announcing
    - code: restart_clients_reconnecting
    - code: restart_leader_busy
    - code: restart_leader_disputed
    - code: restart_learner_joining
    - code: restart_members_unknown
    - code: restart_now
      stop: A [rolling restart](operate/rolling-restarts.md), an upgrade, a new CA and a conversion to TLS each need a restart. So does [defragmenting](operate/maintenance.md#compaction-and-defragmentation), which would block requests online. One member restarts at a time, and `quorate pause` holds it. A cluster of one or two voters defragments only near its quota. If the CA and the certificates were replaced together, etcd rejects every new connection until it restarts, and quorum is lost for that one restart.
    - code: restart_queued
    - code: restart_removal_pending
    - code: restart_transfer
    - code: restart_unhealthy
      stop: This is part of a [rolling restart](operate/rolling-restarts.md). One member restarts at a time, and `quorate pause` holds it.
    - code: restart_voter_other_roll
    - code: restart_voter_restarting
    - code: roll_done
    - code: roll_epoch_ended
    - code: roll_in_progress
    - code: upgrade_backup
    - code: upgrade_step
    - code: would_defragment

- title: Normal recovery
  intro: The agents replace damaged data, or start a new epoch.
  decisions:
    - code: all_disks_lost
    - code: authorization_expired
    - code: copy_unread
      stop: It does so if a majority of the disks is moved, copied or reverted, because the original cluster cannot be asked. Repair the store, or [start without it](operate/disk-faults.md#while-the-store-is-down).
    - code: damaged_awaits_removal
      stop: "[Damaged data](operate/disk-faults.md#damaged-data) could serve wrong keys, so the member is replaced."
    - code: damaged_given_up
      stop: "[Damaged data](operate/disk-faults.md#damaged-data) could serve wrong keys, so the member is replaced."
    - code: damaged_member_removed
      stop: "[Damaged data](operate/disk-faults.md#damaged-data) could serve wrong keys, so the member is replaced."
    - code: damaged_old_epoch
      stop: "[Damaged data](operate/disk-faults.md#damaged-data) could serve wrong keys, so the member is replaced."
    - code: damaged_stopping
      stop: "[Damaged data](operate/disk-faults.md#damaged-data) could serve wrong keys, so the member is replaced."
    - code: damaged_writes_safe
      stop: "[Damaged data](operate/disk-faults.md#damaged-data) could serve wrong keys, so the member is replaced."
    - code: data_old_epoch
    - code: disk_behind_stopping
      stop: Reverted disks could elect a leader and overwrite those writes. If the wait lasts, see [`disk_behind`](#disk_behind).
    - code: epoch_ready
    - code: epoch_superseded
      stop: The old data would be a second cluster. The node joins the new epoch, and reports [lost writes](backup/lost-writes.md).
    - code: first_peer_awaited
    - code: later_epoch_reported
      stop: The old data would be a second cluster. If the node does not join, see [`later_epoch_ledger_unread`](#later_epoch_ledger_unread).
    - code: recover_backup_fits
    - code: recover_before_entry
    - code: recover_from_backup
    - code: recover_from_reverted
      stop: It does so if every disk is reverted, because revisions would repeat. A new epoch then starts from the disks.
    - code: recover_from_survivor
    - code: restore_from_disk
      stop: The old data would be a second cluster. The node joins the new epoch, and reports [lost writes](backup/lost-writes.md).
    - code: restore_staged
    - code: reverted_awaits_leader
      stop: Reverted disks could elect a leader and overwrite those writes. etcd starts when that member leads.
    - code: rewind_prepared
    - code: rewrite_record
      stop: It does so if every disk is reverted, because revisions would repeat. A new epoch then starts from the disks.
    - code: survivor_awaited
      stop: It does so if every disk is reverted, because revisions would repeat. A new epoch then starts from the disks.

- title: Normal work without an agent
  intro: "`quorate explain` gives these when it prints the settings of an etcd that you run yourself."
  decisions:
    - code: print_add
    - code: print_bootstrap
    - code: print_join
    - code: print_late_initial_member
    - code: print_member_moved
    - code: print_promote
    - code: print_record_initial_members
    - code: print_register
    - code: print_remove_dead
    - code: print_remove_old_member
    - code: print_second_voter

- title: Reasons against an action
  intro: "`quorate explain` gives these for an action that the agent has rejected."
  decisions:
    - code: disk_not_empty
    - code: etcd_has_quorum
    - code: etcd_running
    - code: local_data_first
    - code: may_have_voted
    - code: newer_epoch_exists
    - code: no_local_data
    - code: no_newer_epoch
    - code: not_initial_member
    - code: not_intact
    - code: not_leader
    - code: quorum_exists
    - code: record_absent
    - code: record_exists
    - code: record_may_exist
    - code: record_unknown
    - code: record_unread
