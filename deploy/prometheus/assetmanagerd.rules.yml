# Alerts of assetmanagerd. README.md, beside this file, says how nodes have to be scraped for them.
#
# All that is about a cluster is aggregated by (cluster, job): several clusters may be in one Prometheus, and an
# alert goes on when another node begins to lead. Ranges and limits suit the defaults of the configuration; where
# one depends on an option, a remark names it.
groups:
  - name: assetmanagerd-recorded
    rules:
      # Nothing while nothing is written: the quantile then stays what it last was.
      - record: instance:assetmanager_raft_log_sync_duration_seconds:p99
        expr: |
          max by (cluster, job, instance) (assetmanager_raft_log_sync_duration_seconds{quantile="0.99"})
            and on (cluster, job, instance) rate(assetmanager_raft_log_sync_duration_seconds_count[5m]) > 0
      # Without ListMembers: nodes that look for each other call it all the time, and nobody else minds.
      # Without Report and Ping: hundreds of agents call them all the time, which would hide the errors of other calls.
      - record: job:assetmanager_rpc_errors:rate5m
        expr: |
          sum by (cluster, job) (
            rate(assetmanager_rpc_duration_seconds_count{code=~"internal|unknown|data_loss|unavailable", method!~"ListMembers|Report|Ping"}[5m]))
      - record: job:assetmanager_rpc_calls:rate5m
        expr: sum by (cluster, job) (rate(assetmanager_rpc_duration_seconds_count{method!~"Report|Ping"}[5m]))
      # Calls that are done when the log has their command.
      - record: job:assetmanager_rpc_writes:rate5m
        expr: |
          sum by (cluster, job) (
            rate(assetmanager_rpc_duration_seconds_count{method=~"(Acquire|Release)Asset|(Acquire|Renew|Attach)Leases|ReleaseHolder|(Open|Keep|Close)Session|OpenUpload"}[5m]))
      - record: job:assetmanager_rpc_writes_timed_out:rate5m
        expr: |
          sum by (cluster, job) (
            rate(assetmanager_rpc_duration_seconds_count{code="deadline_exceeded", method=~"(Acquire|Release)Asset|(Acquire|Renew|Attach)Leases|ReleaseHolder|(Open|Keep|Close)Session|OpenUpload"}[5m]))

  - name: assetmanagerd-cluster
    rules:
      # A node that is down exports nothing: whatever it is that should be seen, its absence is seen here alone.
      - alert: NotScraped
        expr: absent(up{job=~"assetmanagerd.*", job!~"assetmanagerd-agent.*"})
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Prometheus scrapes no node of assetmanagerd
          description: There is no target of a job named assetmanagerd…; no other alert of assetmanagerd can fire.
          runbook_url: docs/runbooks/NotScraped.md

      - alert: NoLeader
        expr: max by (cluster, job) (assetmanager_raft_leader_known) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ or $labels.cluster $labels.job }} has no leader'
          description: No node has known a leader for a minute. Nothing can be written, leased or prepared.
          runbook_url: docs/runbooks/NoLeader.md

      # Members are counted by what they say of themselves, for listeners are targets too and have no vote.
      - alert: InsufficientMembers
        expr: |
          sum by (cluster, job) (assetmanager_raft_role{role!="listener"})
            <= max by (cluster, job) (assetmanager_raft_members) / 2
          or
          sum by (cluster, job) (up{job=~"assetmanagerd.*", job!~"assetmanagerd-agent.*"}) == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ or $labels.cluster $labels.job }} has lost its majority'
          description: 'Voting members that answer: {{ $value }}, which is no majority. Nothing can be written.'
          runbook_url: docs/runbooks/InsufficientMembers.md

      # The leader's word first: it also knows of members that Prometheus does not scrape, or reaches when they cannot reach each other.
      # The average is for a node that ends soon after each start, and answers in between.
      - alert: MembersDown
        expr: |
          max by (cluster, job) (assetmanager_raft_members - assetmanager_raft_members_reachable) > 0
          or
          count by (cluster, job) (up{job=~"assetmanagerd.*", job!~"assetmanagerd-agent.*"} == 0
            or avg_over_time(up{job=~"assetmanagerd.*", job!~"assetmanagerd-agent.*"}[10m]) < 0.5)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Members of {{ or $labels.cluster $labels.job }} are down
          description: 'Nodes that have not answered for 5 minutes: {{ $value }}. The cluster bears fewer further failures.'
          runbook_url: docs/runbooks/MembersDown.md

      # Rounded: increase() makes a little more than 3 of three changes.
      # Each restart of a node excuses one change, but only two of each node do: a leader that keeps crashing is no plan.
      - alert: LeaderFlapping
        expr: |
          max by (cluster, job) (round(increase(assetmanager_raft_leader_changes_total[15m])))
          > 3 + sum by (cluster, job) (
            (clamp_max(changes(process_start_time_seconds[15m]), 2) and on (cluster, job, instance) last_over_time(assetmanager_raft_leader_changes_total[15m]))
            or on (cluster, job, instance) 0 * assetmanager_raft_leader_changes_total
          )
        labels:
          severity: warning
        annotations:
          summary: The leader of {{ or $labels.cluster $labels.job }} changes again and again
          description: There were {{ $value }} changes in 15 minutes. Writes wait, or fail, during each.
          runbook_url: docs/runbooks/LeaderFlapping.md

      - alert: ApplyLagHigh
        expr: assetmanager_raft_commit_index - assetmanager_raft_applied_index > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not keep up with the log'
          description: It has {{ $value }} committed entries yet to apply. Reads there wait, or are old.
          runbook_url: docs/runbooks/ApplyLagHigh.md

      # Where a process is down, its lag is MembersDown's.
      - alert: SnapshotInstallStuck
        expr: |
          (
            max by (cluster, job, follower) (assetmanager_raft_follower_lag_entries) > 1000
            and
            max by (cluster, job, follower) (delta(assetmanager_raft_follower_lag_entries[5m])) >= 0
          )
          and on (cluster, job) min by (cluster, job) (up{job=~"assetmanagerd.*", job!~"assetmanagerd-agent.*"}) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.follower }} runs, and does not catch up with {{ or $labels.cluster $labels.job }}'
          description: It is {{ $value }} entries behind, and has not come closer for 15 minutes.
          runbook_url: docs/runbooks/SnapshotInstallStuck.md

      # In entries, not in hours: a cluster in which little is written rightly has old Raft snapshots.
      # Five times SNAPSHOT_THRESHOLD. A node that never took one has no index of it.
      - alert: SnapshotTooOld
        expr: |
          assetmanager_raft_applied_index
            - (assetmanager_raft_snapshot_index or 0 * assetmanager_raft_applied_index) > 500000
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} takes no Raft snapshots'
          description: It has applied {{ $value }} entries since its last one. Its log grows, and its next start takes long.
          runbook_url: docs/runbooks/SnapshotTooOld.md

      - alert: FsyncSlow
        expr: instance:assetmanager_raft_log_sync_duration_seconds:p99 > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} is slow
          description: 1 % of the log's fsyncs take longer than {{ $value | humanizeDuration }}. All writes wait for a majority of them.
          runbook_url: docs/runbooks/FsyncSlow.md

      - alert: FsyncSlow
        expr: instance:assetmanager_raft_log_sync_duration_seconds:p99 > 1
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} is very slow
          description: 1 % of the log's fsyncs take longer than {{ $value | humanizeDuration }}. Members may take the leader for dead.
          runbook_url: docs/runbooks/FsyncSlow.md

      # The counter and not the gauge: a former leader's gauge stays as it was. Three times REPLICA_CHECK_INTERVAL.
      # Where the leader itself differed, it has ended before anybody scraped its counter: then what it set aside tells.
      - alert: StateHashMismatch
        expr: |
          sum by (cluster, job) (
            increase(assetmanager_replica_check_runs_total{result=~"deviating|undecided"}[3h])) > 0
          or
          max by (cluster, job) (
            assetmanager_replica_check_differing and on (cluster, job, instance) assetmanager_raft_leader == 1) > 0
          or
          time() - max by (cluster, job) (assetmanager_replica_set_aside_timestamp_seconds > 0) < 24 * 3600
        labels:
          severity: critical
        annotations:
          summary: Replicas of {{ or $labels.cluster $labels.job }} differ
          description: The check of the replicas has found registries that are not the same, within the last day.
          runbook_url: docs/runbooks/StateHashMismatch.md

      # A quarter of a second: the value is up to 2 s too high.
      - alert: ClockSkewHigh
        expr: assetmanager_clock_skew_seconds > 2.25 or assetmanager_clock_skew_seconds < -0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The clocks of {{ $labels.instance }} and its leader differ
          description: This one is ahead by about {{ $value | humanizeDuration }}. Certificates, signatures for S3 and times in logs suffer; leases do not.
          runbook_url: docs/runbooks/ClockSkewHigh.md

      - alert: DiskSpaceLow
        expr: |
          assetmanager_disk_free_bytes / assetmanager_disk_size_bytes < 0.2
          and
          predict_linear(assetmanager_disk_free_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} for {{ $labels.volume }} will be full within a day
          description: '{{ $value | humanizePercentage }} of it are free, and it fills as fast as in the last 6 hours.'
          runbook_url: docs/runbooks/DiskSpaceLow.md

      - alert: DiskSpaceLow
        expr: assetmanager_disk_free_bytes / assetmanager_disk_size_bytes < 0.05
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} for {{ $labels.volume }} is almost full
          description: '{{ $value | humanizePercentage }} of it are free.'
          runbook_url: docs/runbooks/DiskSpaceLow.md

      - alert: DiskSpaceLow
        expr: assetmanager_disk_free_inodes / assetmanager_disk_inodes < 0.05
        for: 5m
        labels:
          severity: critical
          resource: inodes
        annotations:
          summary: The disk of {{ $labels.instance }} for {{ $labels.volume }} has almost no inodes left
          description: '{{ $value | humanizePercentage }} of them are free. Without inodes no file can be created, however much space is free.'
          runbook_url: docs/runbooks/DiskSpaceLow.md

      # A quarter of its life, as certificates of a SPIFFE agent live for an hour; 14 days at most.
      - alert: CertificateExpiresSoon
        expr: |
          assetmanager_tls_certificate_expiry_timestamp_seconds - time()
            < clamp_max(assetmanager_tls_certificate_lifetime_seconds / 4, 14 * 24 * 3600)
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The certificate of {{ $labels.instance }} expires soon
          description: It has {{ $value | humanizeDuration }} left and should have been renewed. No new connection to this node works after that.
          runbook_url: docs/runbooks/CertificateExpiresSoon.md

      # Replacing an authority takes longer.
      - alert: CredentialExpiresSoon
        expr: |
          min by (cluster, kind, name) (
            assetmanager_credential_expiry_timestamp_seconds - time() < 7 * 24 * 3600
            or
            assetmanager_credential_expiry_timestamp_seconds{kind="authority"} - time() < 28 * 24 * 3600
          )
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The {{ $labels.kind }} credential {{ $labels.name }} expires soon
          description: Calls that depend on it will be rejected.
          runbook_url: docs/runbooks/CredentialExpiresSoon.md

  - name: assetmanagerd-api
    rules:
      # A few errors in a quiet hour are not worth a call at night: more than one in 20 s as well.
      - alert: ApiErrorsHigh
        expr: |
          job:assetmanager_rpc_errors:rate5m / job:assetmanager_rpc_calls:rate5m > 0.05
          and
          job:assetmanager_rpc_errors:rate5m > 0.05
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: Calls to {{ or $labels.cluster $labels.job }} fail
          description: '{{ $value | humanizePercentage }} of the calls end with an error that is the cluster''s and not the caller''s.'
          runbook_url: docs/runbooks/ApiErrorsHigh.md

      # A log that takes no entries while a leader is known. Of calls that do nothing but write: others may wait for bytes or
      # builds. A quarter, for some callers give little time.
      - alert: WritesTimingOut
        expr: |
          job:assetmanager_rpc_writes_timed_out:rate5m / job:assetmanager_rpc_writes:rate5m > 0.25
          and
          job:assetmanager_rpc_writes_timed_out:rate5m > 0.05
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: Writes to {{ or $labels.cluster $labels.job }} take too long
          description: '{{ $value | humanizePercentage }} of the calls that only write were not done by their deadline.'
          runbook_url: docs/runbooks/WritesTimingOut.md

      - alert: PrepareFallbackToCopy
        expr: |
          sum by (cluster, job, instance) (increase(assetmanager_prepare_files_total{method="copied"}[1h]))
            / sum by (cluster, job, instance) (increase(assetmanager_prepare_files_total[1h])) > 0.1
        for: 30m
        labels:
          severity: info
        annotations:
          summary: '{{ $labels.instance }} copies files into VM directories'
          description: '{{ $value | humanizePercentage }} of the files of the last hour were copied byte by byte instead of linked or shared.'
          runbook_url: docs/runbooks/PrepareFallbackToCopy.md

      # One and a half times BUILDERD_TIMEOUT, after which a build counts as failed.
      - alert: BuildStuck
        expr: max by (cluster, job) (assetmanager_builds_oldest_running_seconds) > 45 * 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A build of {{ or $labels.cluster $labels.job }} does not end
          description: It has been running for {{ $value | humanizeDuration }}. Queries for its image wait or fail.
          runbook_url: docs/runbooks/BuildStuck.md

      # They end by themselves UPLOAD_TTL after their last byte.
      - alert: UploadSessionsLeaking
        expr: max by (cluster, job) (min_over_time(assetmanager_uploads_open[6h])) > 100
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Uploads to {{ or $labels.cluster $labels.job }} are begun and not ended
          description: There were never fewer than {{ $value }} open uploads in the last 6 hours. Each holds room in the store and in quotas.
          runbook_url: docs/runbooks/UploadSessionsLeaking.md

  - name: assetmanagerd-storage
    rules:
      - alert: BlobStoreErrors
        expr: |
          sum by (cluster, job, instance, backend) (rate(assetmanager_blob_operation_duration_seconds_count{result=~"unavailable|error"}[5m]))
            / sum by (cluster, job, instance, backend) (rate(assetmanager_blob_operation_duration_seconds_count[5m])) > 0.05
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The blob store fails {{ $labels.instance }}
          description: '{{ $value | humanizePercentage }} of the operations in the store {{ $labels.backend }} fail.'
          runbook_url: docs/runbooks/BlobStoreErrors.md

      - alert: BlobStoreHanging
        expr: assetmanager_store_steps_hanging > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The directory of blobs does not answer {{ $labels.instance }}
          description: 'Calls into it that have taken longer than they may: {{ $value }}. The node is not ready.'
          runbook_url: docs/runbooks/BlobStoreHanging.md

      # By the registry, where a sweep or a scrub has written it down: what the leader that found it remembers goes with it.
      - alert: BlobMissing
        expr: |
          max by (cluster, job) (
            sum by (cluster, job, instance) (assetmanager_assets_total{status="error"})) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Assets of {{ or $labels.cluster $labels.job }} have lost their bytes
          description: 'Registered assets whose blobs are missing or wrong in the store: {{ $value }}. They cannot be leased or prepared.'
          runbook_url: docs/runbooks/BlobMissing.md

      - alert: BlobUnrepaired
        expr: |
          max by (cluster, job) (
            assetmanager_scrub_unrepaired{place="store"}
              and on (cluster, job, instance) assetmanager_raft_leader == 1) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Blobs of {{ or $labels.cluster $labels.job }} are damaged and could not be made again
          description: 'Blobs in the store that have wrong bytes or cannot be read: {{ $value }}.'
          runbook_url: docs/runbooks/BlobUnrepaired.md

      - alert: ScrubStopped
        expr: increase(assetmanager_scrub_distrusted_total[1d]) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} may read wrongly'
          description: Scrubbing the {{ $labels.place }} found so many wrong blobs that it suspects this machine and has stopped, within the last day.
          runbook_url: docs/runbooks/ScrubStopped.md

      # GC_SWEEP_INTERVAL and an hour.
      - alert: SweepRefused
        expr: sum by (cluster, job) (increase(assetmanager_sweeps_refused_total[25h])) > 0
        labels:
          severity: critical
        annotations:
          summary: Store and registry of {{ or $labels.cluster $labels.job }} do not belong together
          description: A sweep found so much missing on one side that it left the store alone, within the last 25 hours.
          runbook_url: docs/runbooks/SweepRefused.md

      - alert: OrphanBlobsGrowing
        expr: sum by (cluster, job) (increase(assetmanager_orphan_blobs_total[2d])) > 100
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The store of {{ or $labels.cluster $labels.job }} fills with blobs that nobody registers
          description: Sweeps have found {{ $value | printf "%.0f" }} blobs without a record in 2 days.
          runbook_url: docs/runbooks/OrphanBlobsGrowing.md

      - alert: GCNotRunning
        expr: |
          time() - max by (cluster, job) (assetmanager_gc_last_run_timestamp_seconds)
            > 2 * (max by (cluster, job) (assetmanager_gc_interval_seconds) > 0)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ or $labels.cluster $labels.job }} collects no garbage'
          description: The last collection was {{ $value | humanizeDuration }} ago. Expired leases stay, and the store fills.
          runbook_url: docs/runbooks/GCNotRunning.md

      - alert: BlobDeletionsFailing
        expr: sum by (cluster, job) (increase(assetmanager_blob_deletions_failed_total[10m])) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Blobs of {{ or $labels.cluster $labels.job }} cannot be deleted
          description: Attempts have been failing for an hour. The assets stay in deletion, and their room is not given back.
          runbook_url: docs/runbooks/BlobDeletionsFailing.md

      # A purge by hand may leave a large backlog, which is fine as long as it shrinks.
      - alert: DeletionBacklogGrowing
        expr: |
          max by (cluster, job) (assetmanager_blobs_condemned + assetmanager_snapshots_expired) > 10000
          and max by (cluster, job) (assetmanager_blobs_condemned + assetmanager_snapshots_expired)
            >= max by (cluster, job) (assetmanager_blobs_condemned offset 15m + assetmanager_snapshots_expired offset 15m)
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: '{{ or $labels.cluster $labels.job }} does not keep up with its deletions'
          description: '{{ $value | humanize }} blobs and snapshots wait to be deleted, and that has not shrunk for half an hour.'
          runbook_url: docs/runbooks/DeletionBacklogGrowing.md

  - name: assetmanagerd-backup
    rules:
      # Twice BACKUP_INTERVAL. 0 is a cluster that never had one: BackupNeverMade's.
      - alert: BackupTooOld
        expr: time() - max by (cluster, job) (assetmanager_backup_last_success_timestamp_seconds > 0) > 2 * 24 * 3600
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ or $labels.cluster $labels.job }} has no recent backup'
          description: The last good one is {{ $value | humanizeDuration }} old. What was written since is lost with a majority of the nodes.
          runbook_url: docs/runbooks/BackupTooOld.md

      # Where none are attempted, none fail: without BACKUP_LOCATION, with an interval of 0s, at an old format level.
      - alert: BackupNeverMade
        expr: max by (cluster, job) (assetmanager_backup_last_success_timestamp_seconds) == 0
        for: 2d
        labels:
          severity: warning
        annotations:
          summary: '{{ or $labels.cluster $labels.job }} has never had a backup'
          description: In two days the cluster has made none in a place of its own. All that is registered is lost with a majority of the nodes.
          runbook_url: docs/runbooks/BackupNeverMade.md

      # Each backup is read back and opened as a restore would; one that cannot be restored counts here.
      - alert: BackupFailing
        expr: sum by (cluster, job) (increase(assetmanager_backup_failures_total[30m])) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Backups of {{ or $labels.cluster $labels.job }} fail
          description: For an hour, backups could not be made, or were not good when they were read back.
          runbook_url: docs/runbooks/BackupFailing.md

      - alert: BackupFileMissing
        expr: |
          max by (cluster, job) (
            assetmanager_backup_files_missing and on (cluster, job, instance) assetmanager_raft_leader == 1) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Files of backups of {{ or $labels.cluster $labels.job }} are gone
          description: 'Backups that the cluster keeps and whose files it does not find: {{ $value }}.'
          runbook_url: docs/runbooks/BackupFileMissing.md

  # The alerts for disks, certificates, calls and copies above apply to agents, too.
  - name: assetmanagerd-agents
    rules:
      # As in MembersDown, the average is for an agent that ends soon after each start.
      - alert: AgentDown
        expr: |
          up{job=~"assetmanagerd-agent.*"} == 0 or avg_over_time(up{job=~"assetmanagerd-agent.*"}[10m]) < 0.5
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The agent at {{ $labels.instance }} is down
          description: Prometheus has not reached it for 5 minutes. No VM starts on a host without its agent.
          runbook_url: docs/runbooks/AgentDown.md

      - alert: AgentDisconnected
        expr: assetmanager_agent_connected == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} is not connected to its cluster
          description: For 5 minutes, no node with a leader has answered and accepted it. It learns of no new image, rollback or deletion.
          runbook_url: docs/runbooks/AgentDisconnected.md

      # A single failure stays in the window for only 30 minutes.
      - alert: AgentBucketUnreachable
        expr: sum without (direction) (increase(assetmanager_agent_bucket_fallbacks_total[30m])) > 0
        for: 45m
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} cannot use the bucket directly
          description: Its saves and resumes go through the nodes, which is slower and loads them.
          runbook_url: docs/runbooks/AgentBucketUnreachable.md

      # A quarter of OFFLINE_STARTS. With 0, this fires for every agent that is not connected.
      - alert: AgentOfflineTimeLow
        expr: |
          assetmanager_agent_offline_remaining_seconds <= assetmanager_agent_offline_limit_seconds / 4
          and
          assetmanager_agent_connected == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The offline time of the agent at {{ $labels.instance }} runs out
          description: It has {{ $value | humanizeDuration }} left. After that, no VM starts on this host until the agent reaches the cluster.
          runbook_url: docs/runbooks/AgentOfflineTimeLow.md

      # Only info, because one slow election is enough for it.
      - alert: AgentAnswersOffline
        expr: increase(assetmanager_agent_offline_answers_total[15m]) > 0
        labels:
          severity: info
        annotations:
          summary: The agent at {{ $labels.instance }} answers without its cluster
          description: It did so within the last 15 minutes. VMs may have started from an image that was rolled back or deleted.
          runbook_url: docs/runbooks/AgentAnswersOffline.md

      - alert: AgentSnapshotPending
        expr: assetmanager_agent_snapshots_pending_age_seconds > 600
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Only the host of {{ $labels.instance }} has a snapshot
          description: It has waited for its upload for over 10 minutes, and would be lost with the host's disk.
          runbook_url: docs/runbooks/AgentSnapshotPending.md

      # From the nodes, so it outlives the host.
      - alert: VmOnlyOnItsHost
        expr: max by (cluster, host, vm) (assetmanager_vm_pending_age_seconds) > 900
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Only {{ $labels.host }} has the last save of the VM {{ $labels.vm }}
          description: That is its oldest pending save. It has waited for over 15 minutes, and no other host can resume the VM.
          runbook_url: docs/runbooks/VmOnlyOnItsHost.md

      - alert: StoreNotOwned
        expr: max by (cluster) (assetmanager_store_owned) == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The cluster does not own its store
          description: It resumes no VM and deletes no blob, because the store may have newer VMs than its registry.
          runbook_url: docs/runbooks/StoreNotOwned.md

      - alert: AgentStateFileFailing
        expr: assetmanager_agent_state_file_failed == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} cannot use its state file
          description: After a restart of the agent, no VM would start on this host without the cluster.
          runbook_url: docs/runbooks/AgentStateFileFailing.md

      - alert: AgentLacksImages
        expr: assetmanager_agent_assets_missing > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} lacks images that it should hold
          description: VMs on this host wait for these images, and cannot get them without the cluster.
          runbook_url: docs/runbooks/AgentLacksImages.md

      - alert: AgentLeasesLost
        expr: increase(assetmanager_agent_leases_lost_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} could not take leases that it had granted offline
          description: VMs on this host run without a lease, so their images are not protected.
          runbook_url: docs/runbooks/AgentLeasesLost.md
