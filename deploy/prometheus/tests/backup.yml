# Several clusters are in one Prometheus here, named by the first letter of their nodes. What is expected is all that fires:
# the others are the cases in which an alert has to be silent. Minutes before the first alert are the time that `for` gives.
rule_files:
  - ../assetmanagerd.rules.yml

evaluation_interval: 1m

tests:
  - name: BackupTooOld  # b never had one, c has a new one
    interval: 1m
    input_series:
      - series: 'assetmanager_backup_last_success_timestamp_seconds{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '60x3000'
      - series: 'assetmanager_backup_last_success_timestamp_seconds{cluster="a", job="assetmanagerd", instance="a2"}'
        values: '60x3000'
      - series: 'assetmanager_backup_last_success_timestamp_seconds{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '0x3000'
      - series: 'assetmanager_backup_last_success_timestamp_seconds{cluster="c", job="assetmanagerd", instance="c1"}'
        values: '60x1500 90000x1500'
    alert_rule_test:
      - eval_time: 2880m
        alertname: BackupTooOld
        exp_alerts: []
      - eval_time: 2960m
        alertname: BackupTooOld
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: warning}
            exp_annotations:
              summary: a has no recent backup
              description: The last successful backup is 2d 1h 19m 0s old. Later changes are at risk if a majority of the nodes is lost.
              runbook_url: docs/runbooks/BackupTooOld.md

  - name: BackupNeverMade  # b has its first one within the time; in c a node that has just joined knows of none yet
    interval: 1m
    input_series:
      - series: 'assetmanager_backup_last_success_timestamp_seconds{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '0x3000'
      - series: 'assetmanager_backup_last_success_timestamp_seconds{cluster="a", job="assetmanagerd", instance="a2"}'
        values: '0x3000'
      - series: 'assetmanager_backup_last_success_timestamp_seconds{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '0x1400 84000x1600'
      - series: 'assetmanager_backup_last_success_timestamp_seconds{cluster="c", job="assetmanagerd", instance="c1"}'
        values: '60x3000'
      - series: 'assetmanager_backup_last_success_timestamp_seconds{cluster="c", job="assetmanagerd", instance="c2"}'
        values: '0x3000'
    alert_rule_test:
      - eval_time: 47h
        alertname: BackupNeverMade
        exp_alerts: []
      - eval_time: 49h
        alertname: BackupNeverMade
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: warning}
            exp_annotations:
              summary: a has never had a backup
              description: The cluster has run for two days without a successful backup. The registry is at risk if a majority of the nodes is lost.
              runbook_url: docs/runbooks/BackupNeverMade.md

  - name: BackupFailing  # b failed once and made it then
    interval: 1m
    input_series:
      - series: 'assetmanager_backup_failures_total{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '0 0 0 1x9 2x9 3x9 4x9 5x9 6x9 7x9 8x9 9x9 10x9 11x9'
      - series: 'assetmanager_backup_failures_total{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '0 0 0 1x120'
    alert_rule_test:
      - eval_time: 50m
        alertname: BackupFailing
        exp_alerts: []
      - eval_time: 90m
        alertname: BackupFailing
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: warning}
            exp_annotations:
              summary: Backups of a are failing
              description: For the last hour, backups could not be written or have failed verification.
              runbook_url: docs/runbooks/BackupFailing.md

  - name: BackupFileMissing  # b1 no longer leads
    interval: 1m
    input_series:
      - series: 'assetmanager_backup_files_missing{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '1x30'
      - series: 'assetmanager_raft_leader{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '1x30'
      - series: 'assetmanager_backup_files_missing{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '1x30'
      - series: 'assetmanager_raft_leader{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 10m
        alertname: BackupFileMissing
        exp_alerts: []
      - eval_time: 20m
        alertname: BackupFileMissing
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: warning}
            exp_annotations:
              summary: Backup files of a are missing
              description: 'Retained backups whose files cannot be found: 1.'
              runbook_url: docs/runbooks/BackupFileMissing.md
