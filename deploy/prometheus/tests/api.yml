# Several clusters are in one Prometheus here, named by the first letter of their nodes. What is expected is all that fires:
# the others are the cases in which an alert has to be silent. Minutes before the first alert are the time that `for` gives.
rule_files:
  - ../assetmanagerd.rules.yml

evaluation_interval: 1m

tests:
  - name: ApiErrorsHigh  # in b callers are to blame; c has one error in a quiet hour
    interval: 1m
    input_series:
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="a", job="assetmanagerd", instance="a1", method="GetAsset", code="ok"}'
        values: '0+540x30'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="a", job="assetmanagerd", instance="a1", method="AcquireAsset", code="unavailable"}'
        values: '0+60x30'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="b", job="assetmanagerd", instance="b1", method="GetAsset", code="ok"}'
        values: '0+540x30'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="b", job="assetmanagerd", instance="b1", method="GetAsset", code="not_found"}'
        values: '0+300x30'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="b", job="assetmanagerd", instance="b1", method="GetAsset", code="internal"}'
        values: '0x30'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="b", job="assetmanagerd", instance="b1", method="ListMembers", code="unavailable"}'
        values: '0+300x30'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="c", job="assetmanagerd", instance="c1", method="GetAsset", code="ok"}'
        values: '0+1x30'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="c", job="assetmanagerd", instance="c1", method="GetAsset", code="internal"}'
        values: '0x12 1x18'
    alert_rule_test:
      - eval_time: 8m
        alertname: ApiErrorsHigh
        exp_alerts: []
      - eval_time: 15m
        alertname: ApiErrorsHigh
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: critical}
            exp_annotations:
              summary: Calls to a are failing
              description: 10% of calls are failing with a server error.
              runbook_url: docs/runbooks/ApiErrorsHigh.md

  - name: WritesTimingOut  # in b one caller in ten gives too little time; in c those that wait for a build do
    interval: 1m
    input_series:
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="a", job="assetmanagerd", instance="a1", method="GetAsset", code="ok"}'
        values: '0+540x30'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="a", job="assetmanagerd", instance="a1", method="KeepSession", code="ok"}'
        values: '0+60x10 600x20'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="a", job="assetmanagerd", instance="a1", method="KeepSession", code="deadline_exceeded"}'
        values: '0x10 0+6x20'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="b", job="assetmanagerd", instance="b1", method="AcquireAsset", code="ok"}'
        values: '0+540x30'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="b", job="assetmanagerd", instance="b1", method="AcquireAsset", code="deadline_exceeded"}'
        values: '0+60x30'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="c", job="assetmanagerd", instance="c1", method="QueryAssets", code="deadline_exceeded"}'
        values: '0+60x30'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="c", job="assetmanagerd", instance="c1", method="ReleaseAsset", code="ok"}'
        values: '0+60x30'
    alert_rule_test:
      - eval_time: 15m
        alertname: WritesTimingOut
        exp_alerts: []
      - eval_time: 29m
        alertname: WritesTimingOut
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: critical}
            exp_annotations:
              summary: Writes to a are timing out
              description: 100% of write calls exceeded their deadline.
              runbook_url: docs/runbooks/WritesTimingOut.md
      - eval_time: 29m
        alertname: ApiErrorsHigh
        exp_alerts: []

  - name: PrepareFallbackToCopy
    interval: 1m
    input_series:
      - series: 'assetmanager_prepare_files_total{cluster="a", job="assetmanagerd", instance="a1", method="copied"}'
        values: '0+1x120'
      - series: 'assetmanager_prepare_files_total{cluster="a", job="assetmanagerd", instance="a1", method="linked"}'
        values: '0+1x120'
      - series: 'assetmanager_prepare_files_total{cluster="b", job="assetmanagerd", instance="b1", method="copied"}'
        values: '0x120'
      - series: 'assetmanager_prepare_files_total{cluster="b", job="assetmanagerd", instance="b1", method="linked"}'
        values: '0+1x120'
      - series: 'assetmanager_prepare_files_total{cluster="b", job="assetmanagerd", instance="b2", method="copied"}'
        values: '0x120'
    alert_rule_test:
      - eval_time: 20m
        alertname: PrepareFallbackToCopy
        exp_alerts: []
      - eval_time: 100m
        alertname: PrepareFallbackToCopy
        exp_alerts:
          - exp_labels: {cluster: a, instance: a1, job: assetmanagerd, severity: info}
            exp_annotations:
              summary: a1 is copying files into VM directories
              description: 50% of the files prepared in the last hour were copied instead of hard-linked or reflinked.
              runbook_url: docs/runbooks/PrepareFallbackToCopy.md

  - name: BuildStuck  # all nodes of a say the same
    interval: 1m
    input_series:
      - series: 'assetmanager_builds_oldest_running_seconds{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '0+60x80'
      - series: 'assetmanager_builds_oldest_running_seconds{cluster="a", job="assetmanagerd", instance="a2"}'
        values: '0+60x80'
      - series: 'assetmanager_builds_oldest_running_seconds{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '0+60x20 0x60'
    alert_rule_test:
      - eval_time: 45m
        alertname: BuildStuck
        exp_alerts: []
      - eval_time: 60m
        alertname: BuildStuck
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: warning}
            exp_annotations:
              summary: A build in a is stuck
              description: The build has been running for 1h 0m 0s. Queries for its image are waiting or failing.
              runbook_url: docs/runbooks/BuildStuck.md

  - name: UploadSessionsLeaking  # b has many at times
    interval: 1m
    input_series:
      - series: 'assetmanager_uploads_open{cluster="a", job="assetmanagerd", instance="a1"}'
        values: '150+1x600'
      - series: 'assetmanager_uploads_open{cluster="b", job="assetmanagerd", instance="b1"}'
        values: '150x100 20x50 150x450'
    alert_rule_test:
      - eval_time: 30m
        alertname: UploadSessionsLeaking
        exp_alerts: []
      - eval_time: 420m
        alertname: UploadSessionsLeaking
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: warning}
            exp_annotations:
              summary: Unfinished uploads are accumulating in a
              description: At least 210 uploads have been open throughout the last 6 hours. Each uses space in the store and counts against quotas.
              runbook_url: docs/runbooks/UploadSessionsLeaking.md
