# Alert rules for assetmanagerd. README.md describes the scrape configuration that they need.
#
# Cluster-wide alerts are aggregated by (cluster, job), so that one Prometheus can monitor several clusters and an
# alert keeps firing after a leader change. Thresholds suit the default configuration. Where one depends on an
# option, a comment names it.
groups:
  - name: assetmanagerd-recorded
    rules:
      # Absent while there are no writes, because the quantile would keep its last value.
      - record: instance:assetmanager_raft_log_sync_duration_seconds:p99
        expr: |
          max by (cluster, job, instance) (assetmanager_raft_log_sync_duration_seconds{quantile="0.99"})
            and on (cluster, job, instance) rate(assetmanager_raft_log_sync_duration_seconds_count[5m]) > 0
      # Excludes ListMembers, which nodes call repeatedly while they look for each other.
      # Excludes Report and Ping, which agents call so often that they would hide the errors of other calls.
      - record: job:assetmanager_rpc_errors:rate5m
        expr: |
          sum by (cluster, job) (
            rate(assetmanager_rpc_duration_seconds_count{code=~"internal|unknown|data_loss|unavailable", method!~"ListMembers|Report|Ping"}[5m]))
      - record: job:assetmanager_rpc_calls:rate5m
        expr: sum by (cluster, job) (rate(assetmanager_rpc_duration_seconds_count{method!~"Report|Ping"}[5m]))
      # Calls that only write to the Raft log.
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
      # The other alerts cannot fire without targets.
      - alert: NotScraped
        expr: absent(up{job=~"assetmanagerd.*", job!~"assetmanagerd-agent.*"})
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Prometheus is not scraping any assetmanagerd node
          description: No target has a job name that starts with assetmanagerd, apart from agents. Alerts about nodes cannot fire.
          runbook_url: docs/runbooks/NotScraped.md

      - alert: NoLeader
        expr: max by (cluster, job) (assetmanager_raft_leader_known) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ or $labels.cluster $labels.job }} has no leader'
          description: The cluster has had no leader for a minute. Nodes cannot serve writes, leases or prepares.
          runbook_url: docs/runbooks/NoLeader.md

      # Counts members by their reported role, because listeners are scraped too but do not vote.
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
          description: 'Reachable voters: {{ $value }}. Writes fail until a majority is back.'
          runbook_url: docs/runbooks/InsufficientMembers.md

      # Prefers the leader's view, which also covers unscraped members and network partitions.
      # The average catches a node in a crash loop.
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
          description: 'Nodes unreachable for 5 minutes: {{ $value }}. The cluster can tolerate fewer additional failures.'
          runbook_url: docs/runbooks/MembersDown.md

      # Rounded, because increase() extrapolates.
      # Each restart allows one more change, but at most two per node, so that a crashing leader still fires the alert.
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
          summary: The leader of {{ or $labels.cluster $labels.job }} is changing frequently
          description: The leader changed {{ $value }} times in 15 minutes. Writes are delayed or fail during each election.
          runbook_url: docs/runbooks/LeaderFlapping.md

      - alert: ApplyLagHigh
        expr: assetmanager_raft_commit_index - assetmanager_raft_applied_index > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is falling behind in applying the Raft log'
          description: The node has not yet applied {{ $value }} committed entries. Its reads are delayed or stale.
          runbook_url: docs/runbooks/ApplyLagHigh.md

      # MembersDown covers the lag of a node that is down.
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
          summary: '{{ $labels.follower }} is running but not catching up with {{ or $labels.cluster $labels.job }}'
          description: The node is {{ $value }} entries behind and has not reduced the lag in 15 minutes.
          runbook_url: docs/runbooks/SnapshotInstallStuck.md

      # Measured in entries, because old Raft snapshots are normal in a cluster with few writes.
      # Five times SNAPSHOT_THRESHOLD. The snapshot index is absent until a node takes its first one.
      - alert: SnapshotTooOld
        expr: |
          assetmanager_raft_applied_index
            - (assetmanager_raft_snapshot_index or 0 * assetmanager_raft_applied_index) > 500000
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is not taking Raft snapshots'
          description: The node has applied {{ $value }} entries since its last Raft snapshot. Its log is growing, and its next start will be slow.
          runbook_url: docs/runbooks/SnapshotTooOld.md

      - alert: SnapshotPostponed
        expr: assetmanager_raft_snapshot_postponed == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has no space for a Raft snapshot'
          description: The node still serves, but cannot purge its Raft log. It stops when the log has filled the disk.
          runbook_url: docs/runbooks/SnapshotPostponed.md

      - alert: FsyncSlow
        expr: instance:assetmanager_raft_log_sync_duration_seconds:p99 > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} is slow
          description: 1% of Raft log fsyncs take longer than {{ $value | humanizeDuration }}. Every write waits for an fsync on a majority of nodes.
          runbook_url: docs/runbooks/FsyncSlow.md

      - alert: FsyncSlow
        expr: instance:assetmanager_raft_log_sync_duration_seconds:p99 > 1
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} is very slow
          description: 1% of Raft log fsyncs take longer than {{ $value | humanizeDuration }}. This can cause leader elections.
          runbook_url: docs/runbooks/FsyncSlow.md

      # Uses the counter, because a former leader's gauge is stale. Three times REPLICA_CHECK_INTERVAL.
      # A leader that differs exits before it is scraped, so the last clause looks for its quarantined data.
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
          description: A replica check in the last day found that the registry differs between nodes.
          runbook_url: docs/runbooks/StateHashMismatch.md

      # The threshold is 0.25 s, but the metric can be up to 2 s too high.
      - alert: ClockSkewHigh
        expr: assetmanager_clock_skew_seconds > 2.25 or assetmanager_clock_skew_seconds < -0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The clocks of {{ $labels.instance }} and its leader differ
          description: The node is ahead by about {{ $value | humanizeDuration }}. This affects certificates, S3 request signatures and log timestamps, but not leases.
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
          description: '{{ $value | humanizePercentage }} of the disk is free. The forecast is based on the last 6 hours.'
          runbook_url: docs/runbooks/DiskSpaceLow.md

      - alert: DiskSpaceLow
        expr: assetmanager_disk_free_bytes < assetmanager_disk_free_wanted_bytes
        for: 15m
        labels:
          severity: warning
          resource: working-space
        annotations:
          summary: The disk of {{ $labels.instance }} for {{ $labels.volume }} is too full for the node's own work
          description: Only {{ $value | humanize1024 }}B are free. Raft snapshots and backups may not fit; "assetmanagerd doctor" shows the figures.
          runbook_url: docs/runbooks/DiskSpaceLow.md

      - alert: DiskSpaceLow
        expr: assetmanager_disk_free_bytes / assetmanager_disk_size_bytes < 0.05
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} for {{ $labels.volume }} is almost full
          description: Only {{ $value | humanizePercentage }} of the disk is free.
          runbook_url: docs/runbooks/DiskSpaceLow.md

      - alert: DiskSpaceLow
        expr: assetmanager_disk_free_inodes / assetmanager_disk_inodes < 0.05
        for: 5m
        labels:
          severity: critical
          resource: inodes
        annotations:
          summary: The disk of {{ $labels.instance }} for {{ $labels.volume }} has almost no inodes left
          description: Only {{ $value | humanizePercentage }} of the inodes are free. When they run out, no file can be created, even if there is free space.
          runbook_url: docs/runbooks/DiskSpaceLow.md

      # A quarter of the lifetime, because SPIFFE certificates last only an hour; at most 14 days.
      - alert: CertificateExpiresSoon
        expr: |
          assetmanager_tls_certificate_expiry_timestamp_seconds - time()
            < clamp_max(assetmanager_tls_certificate_lifetime_seconds / 4, 14 * 24 * 3600)
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The certificate of {{ $labels.instance }} expires soon
          description: The certificate expires in {{ $value | humanizeDuration }} and is overdue for renewal. New connections will fail once it has expired.
          runbook_url: docs/runbooks/CertificateExpiresSoon.md

      # Warns earlier for a certificate authority, which takes longer to replace.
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
          description: Calls that depend on this credential will be rejected once it has expired.
          runbook_url: docs/runbooks/CredentialExpiresSoon.md

  - name: assetmanagerd-api
    rules:
      # Also requires more than one error in 20 s, so that a few errors in a quiet hour page nobody.
      - alert: ApiErrorsHigh
        expr: |
          job:assetmanager_rpc_errors:rate5m / job:assetmanager_rpc_calls:rate5m > 0.05
          and
          job:assetmanager_rpc_errors:rate5m > 0.05
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: Calls to {{ or $labels.cluster $labels.job }} are failing
          description: '{{ $value | humanizePercentage }} of calls are failing with a server error.'
          runbook_url: docs/runbooks/ApiErrorsHigh.md

      # Detects a stalled log despite a known leader. Ignores calls that may wait for transfers or builds.
      # The threshold is high because some callers use short deadlines.
      - alert: WritesTimingOut
        expr: |
          job:assetmanager_rpc_writes_timed_out:rate5m / job:assetmanager_rpc_writes:rate5m > 0.25
          and
          job:assetmanager_rpc_writes_timed_out:rate5m > 0.05
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: Writes to {{ or $labels.cluster $labels.job }} are timing out
          description: '{{ $value | humanizePercentage }} of write calls exceeded their deadline.'
          runbook_url: docs/runbooks/WritesTimingOut.md

      - alert: PrepareFallbackToCopy
        expr: |
          sum by (cluster, job, instance) (increase(assetmanager_prepare_files_total{method="copied"}[1h]))
            / sum by (cluster, job, instance) (increase(assetmanager_prepare_files_total[1h])) > 0.1
        for: 30m
        labels:
          severity: info
        annotations:
          summary: '{{ $labels.instance }} is copying files into VM directories'
          description: '{{ $value | humanizePercentage }} of the files prepared in the last hour were copied instead of hard-linked or reflinked.'
          runbook_url: docs/runbooks/PrepareFallbackToCopy.md

      # One and a half times BUILDERD_TIMEOUT, after which a build counts as failed.
      - alert: BuildStuck
        expr: max by (cluster, job) (assetmanager_builds_oldest_running_seconds) > 45 * 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A build in {{ or $labels.cluster $labels.job }} is stuck
          description: The build has been running for {{ $value | humanizeDuration }}. Queries for its image are waiting or failing.
          runbook_url: docs/runbooks/BuildStuck.md

      # Uploads expire UPLOAD_TTL after their last byte.
      - alert: UploadSessionsLeaking
        expr: max by (cluster, job) (min_over_time(assetmanager_uploads_open[6h])) > 100
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Unfinished uploads are accumulating in {{ or $labels.cluster $labels.job }}
          description: At least {{ $value }} uploads have been open throughout the last 6 hours. Each uses space in the store and counts against quotas.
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
          summary: Blob store operations are failing on {{ $labels.instance }}
          description: '{{ $value | humanizePercentage }} of operations on the {{ $labels.backend }} store are failing.'
          runbook_url: docs/runbooks/BlobStoreErrors.md

      - alert: BlobStoreHanging
        expr: assetmanager_store_steps_hanging > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The blob directory is not responding on {{ $labels.instance }}
          description: 'File system calls that have exceeded their timeout: {{ $value }}. Uploads and downloads may fail.'
          runbook_url: docs/runbooks/BlobStoreHanging.md

      # Uses the status that a sweep or scrub has recorded in the registry, because it survives a leader change.
      - alert: BlobMissing
        expr: |
          max by (cluster, job) (
            sum by (cluster, job, instance) (assetmanager_assets_total{status="error"})) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Assets in {{ or $labels.cluster $labels.job }} have missing or damaged blobs
          description: 'Assets whose blobs are missing or damaged in the store: {{ $value }}. They cannot be leased or prepared.'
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
          summary: Damaged blobs in {{ or $labels.cluster $labels.job }} could not be repaired
          description: 'Blobs in the store that are damaged or unreadable: {{ $value }}.'
          runbook_url: docs/runbooks/BlobUnrepaired.md

      - alert: ScrubStopped
        expr: increase(assetmanager_scrub_distrusted_total[1d]) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} may be corrupting the data that it reads'
          description: A scrub of the {{ $labels.place }} stopped in the last day. It found so many checksum errors that this machine is the likely cause.
          runbook_url: docs/runbooks/ScrubStopped.md

      # GC_SWEEP_INTERVAL plus one hour.
      - alert: SweepRefused
        expr: sum by (cluster, job) (increase(assetmanager_sweeps_refused_total[25h])) > 0
        labels:
          severity: critical
        annotations:
          summary: The store of {{ or $labels.cluster $labels.job }} does not match its registry
          description: A sweep in the last 25 hours found unregistered or missing blobs that it could not safely clean up.
          runbook_url: docs/runbooks/SweepRefused.md

      - alert: OrphanBlobsGrowing
        expr: sum by (cluster, job) (increase(assetmanager_orphan_blobs_total[2d])) > 100
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Unregistered blobs are accumulating in the store of {{ or $labels.cluster $labels.job }}
          description: Sweeps have found {{ $value | printf "%.0f" }} unregistered blobs in the last 2 days.
          runbook_url: docs/runbooks/OrphanBlobsGrowing.md

      - alert: GCNotRunning
        expr: |
          time() - max by (cluster, job) (assetmanager_gc_last_run_timestamp_seconds)
            > 2 * (max by (cluster, job) (assetmanager_gc_interval_seconds) > 0)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Garbage collection is not running in {{ or $labels.cluster $labels.job }}
          description: The last collection was {{ $value | humanizeDuration }} ago. Unused assets are not being deleted, so the store keeps growing.
          runbook_url: docs/runbooks/GCNotRunning.md

      - alert: BlobDeletionsFailing
        expr: sum by (cluster, job) (increase(assetmanager_blob_deletions_failed_total[10m])) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Blobs of {{ or $labels.cluster $labels.job }} cannot be deleted
          description: Deletions have been failing for an hour. The affected assets still use space in the store.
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
          summary: '{{ or $labels.cluster $labels.job }} has a growing backlog of deletions'
          description: '{{ $value | humanize }} blobs and saves are waiting to be deleted, and the backlog has not shrunk in 30 minutes.'
          runbook_url: docs/runbooks/DeletionBacklogGrowing.md

  - name: assetmanagerd-backup
    rules:
      # Twice BACKUP_INTERVAL. BackupNeverMade covers the value 0.
      - alert: BackupTooOld
        expr: time() - max by (cluster, job) (assetmanager_backup_last_success_timestamp_seconds > 0) > 2 * 24 * 3600
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ or $labels.cluster $labels.job }} has no recent backup'
          description: The last successful backup is {{ $value | humanizeDuration }} old. Later changes are at risk if a majority of the nodes is lost.
          runbook_url: docs/runbooks/BackupTooOld.md

      # BackupFailing cannot fire if no backup is attempted, for example with an interval of 0s or at an old format level.
      - alert: BackupNeverMade
        expr: max by (cluster, job) (assetmanager_backup_last_success_timestamp_seconds) == 0
        for: 2d
        labels:
          severity: warning
        annotations:
          summary: '{{ or $labels.cluster $labels.job }} has never had a backup'
          description: The cluster has run for two days without a successful backup. The registry is at risk if a majority of the nodes is lost.
          runbook_url: docs/runbooks/BackupNeverMade.md

      # Each backup is read back and opened as a restore would; one that cannot be restored counts here.
      - alert: BackupFailing
        expr: sum by (cluster, job) (increase(assetmanager_backup_failures_total[30m])) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Backups of {{ or $labels.cluster $labels.job }} are failing
          description: For the last hour, backups could not be written or have failed verification.
          runbook_url: docs/runbooks/BackupFailing.md

      - alert: BackupFileMissing
        expr: |
          max by (cluster, job) (
            assetmanager_backup_files_missing and on (cluster, job, instance) assetmanager_raft_leader == 1) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Backup files of {{ or $labels.cluster $labels.job }} are missing
          description: 'Retained backups whose files cannot be found: {{ $value }}.'
          runbook_url: docs/runbooks/BackupFileMissing.md

  # The alerts for disks, certificates, calls and copies above apply to agents, too.
  - name: assetmanagerd-agents
    rules:
      # The average catches an agent in a crash loop.
      - alert: AgentDown
        expr: |
          up{job=~"assetmanagerd-agent.*"} == 0 or avg_over_time(up{job=~"assetmanagerd-agent.*"}[10m]) < 0.5
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The agent at {{ $labels.instance }} is down
          description: The agent has been unreachable for 5 minutes. VMs cannot start on its host while it is down.
          runbook_url: docs/runbooks/AgentDown.md

      - alert: AgentDisconnected
        expr: assetmanager_agent_connected == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} is not connected to its cluster
          description: The agent has been disconnected for 5 minutes. It is not receiving new images, rollbacks or deletions.
          runbook_url: docs/runbooks/AgentDisconnected.md

      # Reported by the nodes, because a clone may not be scraped.
      - alert: AgentIdConflict
        expr: increase(assetmanager_host_id_conflicts_total[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Two hosts with one HOST_ID report to {{ $labels.instance }}
          description: The cluster has refused one of their agents for 10 minutes. Its host is not listed, and gets no prefetches.
          runbook_url: docs/runbooks/AgentIdConflict.md

      # A single failure stays in the window for only 30 minutes.
      - alert: AgentBucketUnreachable
        expr: sum without (direction) (increase(assetmanager_agent_bucket_fallbacks_total[30m])) > 0
        for: 45m
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} cannot use the bucket directly
          description: Saves and resumes on this host go through the nodes, which is slower and adds to their load.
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
          summary: The agent at {{ $labels.instance }} will soon stop starting VMs offline
          description: The OFFLINE_STARTS period ends in {{ $value | humanizeDuration }}. After that, no VM can start on this host until the agent reconnects.
          runbook_url: docs/runbooks/AgentOfflineTimeLow.md

      # Only info, because one slow election is enough for it.
      - alert: AgentAnswersOffline
        expr: increase(assetmanager_agent_offline_answers_total[15m]) > 0
        labels:
          severity: info
        annotations:
          summary: The agent at {{ $labels.instance }} is giving offline answers
          description: The agent answered from local state in the last 15 minutes. VMs may have started from an image that was rolled back or deleted.
          runbook_url: docs/runbooks/AgentAnswersOffline.md

      - alert: AgentSnapshotPending
        expr: assetmanager_agent_snapshots_pending_age_seconds > 600
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A save on {{ $labels.instance }} has not been uploaded
          description: The save has been pending for over 10 minutes. It will be lost if the disk of this host fails.
          runbook_url: docs/runbooks/AgentSnapshotPending.md

      # Reported by the nodes, so it keeps firing if the host is lost.
      - alert: VmOnlyOnItsHost
        expr: max by (cluster, host, vm) (assetmanager_vm_pending_age_seconds) > 900
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Only {{ $labels.host }} has the last save of the VM {{ $labels.vm }}
          description: The oldest pending save on this host has waited over 15 minutes for its upload. No other host can resume the VM.
          runbook_url: docs/runbooks/VmOnlyOnItsHost.md

      - alert: StoreNotOwned
        expr: max by (cluster) (assetmanager_store_owned) == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The cluster does not own its store
          description: Resuming VMs and deleting blobs are blocked, because the store may contain newer VMs than the registry.
          runbook_url: docs/runbooks/StoreNotOwned.md

      - alert: AgentStateFileFailing
        expr: assetmanager_agent_state_file_failed == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} cannot use its state file
          description: If the agent restarts, it will be unable to start VMs while the cluster is unreachable.
          runbook_url: docs/runbooks/AgentStateFileFailing.md

      - alert: AgentLacksImages
        expr: assetmanager_agent_assets_missing > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} is missing images that it should have cached
          description: VMs that need these images must wait for a download, and cannot start while the cluster is unreachable.
          runbook_url: docs/runbooks/AgentLacksImages.md

      - alert: AgentLeasesLost
        expr: increase(assetmanager_agent_leases_lost_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: The agent at {{ $labels.instance }} could not register leases that it granted offline
          description: VMs on this host are running without a lease, so their images are not protected from deletion.
          runbook_url: docs/runbooks/AgentLeasesLost.md
