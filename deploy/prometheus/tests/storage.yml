# Several clusters are in one Prometheus here, named by the first letter of their nodes. What is expected is all that fires:
# the others are the cases in which an alert has to be silent. Minutes before the first alert are the time that `for` gives.
rule_files:
  - ../assetmanagerd.rules.yml

evaluation_interval: 1m

tests:
  - name: BlobStoreErrors
    interval: 1m
    input_series:
      - series: 'assetmanager_blob_operation_duration_seconds_count{cluster="a", job="assetmanagerd", instance="a1", backend="s3", operation="read", result="ok"}'
        values: '0+60x30'
      - series: 'assetmanager_blob_operation_duration_seconds_count{cluster="a", job="assetmanagerd", instance="a1", backend="s3", operation="write", result="unavailable"}'
        values: '0+30x30'
      - series: 'assetmanager_blob_operation_duration_seconds_count{cluster="b", job="assetmanagerd", instance="b1", backend="s3", operation="read", result="ok"}'
        values: '0+60x30'
      - series: 'assetmanager_blob_operation_duration_seconds_count{cluster="b", job="assetmanagerd", instance="b1", backend="s3", operation="read", result="error"}'
        values: '0+1x30'
      - series: 'assetmanager_blob_operation_duration_seconds_count{cluster="b", job="assetmanagerd", instance="b1", backend="s3", operation="stat", result="not_found"}'
        values: '0+60x30'
    alert_rule_test:
      - eval_time: 8m
        alertname: BlobStoreErrors
        exp_alerts: []
      - eval_time: 15m
        alertname: BlobStoreErrors
        exp_alerts:
          - exp_labels: {backend: s3, cluster: a, instance: a1, job: assetmanagerd, severity: warning}
            exp_annotations:
              summary: Blob store operations are failing on a1
              description: 33.33% of operations on the s3 store are failing.
              runbook_url: docs/runbooks/BlobStoreErrors.md

  - name: BlobStoreHanging
    interval: 1m
    input_series:
      - series: 'assetmanager_store_steps_hanging{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '0x5 3x10'
      - series: 'assetmanager_store_steps_hanging{cluster="a", job="assetmanagerd", instance="a2"}'
        values: '0x15'
    alert_rule_test:
      - eval_time: 5m
        alertname: BlobStoreHanging
        exp_alerts: []
      - eval_time: 8m
        alertname: BlobStoreHanging
        exp_alerts:
          - exp_labels: {cluster: a, instance: a1, job: assetmanagerd, severity: critical}
            exp_annotations:
              summary: The blob directory is not responding on a1
              description: 'File system calls that have exceeded their timeout: 3. Uploads and downloads may fail.'
              runbook_url: docs/runbooks/BlobStoreHanging.md

  - name: BlobMissing  # all nodes of a say the same
    interval: 1m
    input_series:
      - series: 'assetmanager_assets_total{cluster="a", job="assetmanagerd", instance="a1", type="kernel", status="error"}'
        values: '2x10'
      - series: 'assetmanager_assets_total{cluster="a", job="assetmanagerd", instance="a2", type="kernel", status="error"}'
        values: '2x10'
      - series: 'assetmanager_assets_total{cluster="a", job="assetmanagerd", instance="a1", type="rootfs", status="error"}'
        values: '1x10'
      - series: 'assetmanager_assets_total{cluster="a", job="assetmanagerd", instance="a2", type="rootfs", status="error"}'
        values: '1x10'
      - series: 'assetmanager_assets_total{cluster="b", job="assetmanagerd", instance="b1", type="rootfs", status="error"}'
        values: '0x10'
      - series: 'assetmanager_assets_total{cluster="b", job="assetmanagerd", instance="b1", type="rootfs", status="available"}'
        values: '7x10'
    alert_rule_test:
      - eval_time: 0m
        alertname: BlobMissing
        exp_alerts: []
      - eval_time: 5m
        alertname: BlobMissing
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: critical}
            exp_annotations:
              summary: Assets in a have missing or damaged blobs
              description: 'Assets whose blobs are missing or damaged in the store: 3. They cannot be leased or prepared.'
              runbook_url: docs/runbooks/BlobMissing.md

  - name: BlobUnrepaired  # b1 no longer leads
    interval: 1m
    input_series:
      - series: 'assetmanager_scrub_unrepaired{cluster="a", job="assetmanagerd", instance="a1", place="store"}'
        values: '2x30'
      - series: 'assetmanager_raft_leader{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '1x30'
      - series: 'assetmanager_scrub_unrepaired{cluster="b", job="assetmanagerd", instance="b1", place="store"}'
        values: '2x30'
      - series: 'assetmanager_raft_leader{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '0x30'
      - series: 'assetmanager_scrub_unrepaired{cluster="b", job="assetmanagerd", instance="b2", place="store"}'
        values: '0x30'
      - series: 'assetmanager_raft_leader{cluster="b", job="assetmanagerd", instance="b2"}'
        values: '1x30'
    alert_rule_test:
      - eval_time: 10m
        alertname: BlobUnrepaired
        exp_alerts: []
      - eval_time: 20m
        alertname: BlobUnrepaired
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: warning}
            exp_annotations:
              summary: Damaged blobs in a could not be repaired
              description: 'Blobs in the store that are damaged or unreadable: 2.'
              runbook_url: docs/runbooks/BlobUnrepaired.md

  - name: ScrubStopped  # b1 was restarted
    interval: 1m
    input_series:
      - series: 'assetmanager_scrub_distrusted_total{cluster="a", job="assetmanagerd", instance="a1", place="store"}'
        values: '0x10 1x30'
      - series: 'assetmanager_scrub_distrusted_total{cluster="b", job="assetmanagerd", instance="b1", place="store"}'
        values: '1x10 0x30'
    alert_rule_test:
      - eval_time: 9m
        alertname: ScrubStopped
        exp_alerts: []
      - eval_time: 20m
        alertname: ScrubStopped
        exp_alerts:
          - exp_labels: {cluster: a, instance: a1, job: assetmanagerd, place: store, severity: warning}
            exp_annotations:
              summary: a1 may be corrupting the data that it reads
              description: A scrub of the store stopped in the last day. It found so many checksum errors that this machine is the likely cause.
              runbook_url: docs/runbooks/ScrubStopped.md

  - name: SweepRefused
    interval: 1m
    input_series:
      - series: 'assetmanager_sweeps_refused_total{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '0x10 1x30'
      - series: 'assetmanager_sweeps_refused_total{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '1x10 0x30'
    alert_rule_test:
      - eval_time: 9m
        alertname: SweepRefused
        exp_alerts: []
      - eval_time: 20m
        alertname: SweepRefused
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: critical}
            exp_annotations:
              summary: The store of a does not match its registry
              description: A sweep in the last 25 hours found unregistered or missing blobs that it could not safely clean up.
              runbook_url: docs/runbooks/SweepRefused.md

  - name: OrphanBlobsGrowing  # two nodes of a have led, b finds a few
    interval: 1m
    input_series:
      - series: 'assetmanager_orphan_blobs_total{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '0x10 80x200'
      - series: 'assetmanager_orphan_blobs_total{cluster="a", job="assetmanagerd", instance="a2"}'
        values: '0x100 60x110'
      - series: 'assetmanager_orphan_blobs_total{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '0x10 80x200'
    alert_rule_test:
      - eval_time: 90m
        alertname: OrphanBlobsGrowing
        exp_alerts: []
      - eval_time: 200m
        alertname: OrphanBlobsGrowing
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: warning}
            exp_annotations:
              summary: Unregistered blobs are accumulating in the store of a
              description: Sweeps have found 140 unregistered blobs in the last 2 days.
              runbook_url: docs/runbooks/OrphanBlobsGrowing.md

  - name: GCNotRunning  # in b another node leads now; in c collecting is switched off
    interval: 1m
    input_series:
      - series: 'assetmanager_gc_last_run_timestamp_seconds{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '60x200'
      - series: 'assetmanager_gc_interval_seconds{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '3600x200'
      - series: 'assetmanager_gc_last_run_timestamp_seconds{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '60x100 stale'
      - series: 'assetmanager_gc_interval_seconds{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '3600x200'
      - series: 'assetmanager_gc_last_run_timestamp_seconds{cluster="b", job="assetmanagerd", instance="b2"}'
        values: '_x100 6000x100'
      - series: 'assetmanager_gc_interval_seconds{cluster="b", job="assetmanagerd", instance="b2"}'
        values: '3600x200'
      - series: 'assetmanager_gc_last_run_timestamp_seconds{cluster="c", job="assetmanagerd", instance="c1"}'
        values: '60x200'
      - series: 'assetmanager_gc_interval_seconds{cluster="c", job="assetmanagerd", instance="c1"}'
        values: '0x200'
    alert_rule_test:
      - eval_time: 110m
        alertname: GCNotRunning
        exp_alerts: []
      - eval_time: 150m
        alertname: GCNotRunning
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: warning}
            exp_annotations:
              summary: Garbage collection is not running in a
              description: The last collection was 2h 29m 0s ago. Unused assets are not being deleted, so the store keeps growing.
              runbook_url: docs/runbooks/GCNotRunning.md

  - name: BlobDeletionsFailing  # b had trouble for a while
    interval: 1m
    input_series:
      - series: 'assetmanager_blob_deletions_failed_total{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '0+1x120'
      - series: 'assetmanager_blob_deletions_failed_total{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '0+1x30 30x90'
    alert_rule_test:
      - eval_time: 50m
        alertname: BlobDeletionsFailing
        exp_alerts: []
      - eval_time: 100m
        alertname: BlobDeletionsFailing
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: warning}
            exp_annotations:
              summary: Blobs of a cannot be deleted
              description: Deletions have been failing for an hour. The affected assets still use space in the store.
              runbook_url: docs/runbooks/BlobDeletionsFailing.md

  - name: DeletionBacklogGrowing  # b works off a large purge
    interval: 1m
    input_series:
      - series: 'assetmanager_blobs_condemned{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '0+1000x60'
      - series: 'assetmanager_snapshots_expired{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '0x60'
      - series: 'assetmanager_blobs_condemned{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '0x5 900000-10000x55'
      - series: 'assetmanager_snapshots_expired{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '0x60'
    alert_rule_test:
      - eval_time: 30m
        alertname: DeletionBacklogGrowing
        exp_alerts: []
      - eval_time: 50m
        alertname: DeletionBacklogGrowing
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: warning}
            exp_annotations:
              summary: a has a growing backlog of deletions
              description: 50k blobs and saves are waiting to be deleted, and the backlog has not shrunk in 30 minutes.
              runbook_url: docs/runbooks/DeletionBacklogGrowing.md
