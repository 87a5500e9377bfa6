rule_files:
  - ../assetmanagerd.rules.yml

evaluation_interval: 1m

tests:
  - name: AgentDown  # h2 restarts; n1 is a node
    interval: 1m
    input_series:
      - series: 'up{cluster="a", job="assetmanagerd-agent", instance="h1"}'
        values: '1x10 0x20'
      - series: 'up{cluster="a", job="assetmanagerd-agent", instance="h2"}'
        values: '1x10 0 0 1x20'
      - series: 'up{cluster="a", job="assetmanagerd", instance="n1"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 14m
        alertname: AgentDown
        exp_alerts: []
      - eval_time: 17m
        alertname: AgentDown
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd-agent, instance: h1, severity: critical}
            exp_annotations:
              summary: The agent at h1 is down
              description: The agent has been unreachable for 5 minutes. VMs cannot start on its host while it is down.
              runbook_url: docs/runbooks/AgentDown.md

  - name: agents that are down are no members
    interval: 1m
    input_series:
      - series: 'up{cluster="a", job="assetmanagerd-agent", instance="h1"}'
        values: '0x30'
      - series: 'up{cluster="a", job="assetmanagerd", instance="n1"}'
        values: '1x30'
    alert_rule_test:
      - eval_time: 20m
        alertname: MembersDown
        exp_alerts: []
      - eval_time: 20m
        alertname: InsufficientMembers
        exp_alerts: []

  - name: agents do not count as scraped nodes
    interval: 1m
    input_series:
      - series: 'up{cluster="a", job="assetmanagerd-agent", instance="h1"}'
        values: '1x30'
    alert_rule_test:
      - eval_time: 20m
        alertname: NotScraped
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: Prometheus is not scraping any assetmanagerd node
              description: No target has a job name that starts with assetmanagerd, apart from agents. Alerts about nodes cannot fire.
              runbook_url: docs/runbooks/NotScraped.md

  - name: the reports of agents do not hide errors
    interval: 1m
    input_series:
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="a", job="assetmanagerd", instance="n1", method="Report", code="ok"}'
        values: '0+3000x30'
      - series: 'assetmanager_rpc_duration_seconds_count{cluster="a", job="assetmanagerd", instance="n1", method="GetAsset", code="internal"}'
        values: '0+60x30'
    alert_rule_test:
      - eval_time: 20m
        alertname: ApiErrorsHigh
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd, severity: critical}
            exp_annotations:
              summary: Calls to a are failing
              description: 100% of calls are failing with a server error.
              runbook_url: docs/runbooks/ApiErrorsHigh.md

  - name: AgentDisconnected  # h2 is back within the time
    interval: 1m
    input_series:
      - series: 'assetmanager_agent_connected{cluster="a", job="assetmanagerd-agent", instance="h1"}'
        values: '1 0x20'
      - series: 'assetmanager_agent_connected{cluster="a", job="assetmanagerd-agent", instance="h2"}'
        values: '1 0 0 1x20'
    alert_rule_test:
      - eval_time: 4m
        alertname: AgentDisconnected
        exp_alerts: []
      - eval_time: 7m
        alertname: AgentDisconnected
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd-agent, instance: h1, severity: warning}
            exp_annotations:
              summary: The agent at h1 is not connected to its cluster
              description: The agent has been disconnected for 5 minutes. It is not receiving new images, rollbacks or deletions.
              runbook_url: docs/runbooks/AgentDisconnected.md

  - name: AgentIdConflict  # n2 has refused a single report
    interval: 1m
    input_series:
      - series: 'assetmanager_host_id_conflicts_total{cluster="a", instance="n1"}'
        values: '0+12x20'
      - series: 'assetmanager_host_id_conflicts_total{cluster="a", instance="n2"}'
        values: '0 1x20'
    alert_rule_test:
      - eval_time: 9m
        alertname: AgentIdConflict
        exp_alerts: []
      - eval_time: 13m
        alertname: AgentIdConflict
        exp_alerts:
          - exp_labels: {cluster: a, instance: n1, severity: warning}
            exp_annotations:
              summary: Two hosts with one HOST_ID report to n1
              description: The cluster has refused one of their agents for 10 minutes. Its host is not listed, and gets no prefetches.
              runbook_url: docs/runbooks/AgentIdConflict.md

  - name: AgentOfflineTimeLow  # h2 and h3 have OFFLINE_STARTS=0, and h3 is connected
    interval: 1m
    input_series:
      - series: 'assetmanager_agent_connected{cluster="a", job="assetmanagerd-agent", instance="h1"}'
        values: '0x60'
      - series: 'assetmanager_agent_offline_limit_seconds{cluster="a", job="assetmanagerd-agent", instance="h1"}'
        values: '3600x60'
      - series: 'assetmanager_agent_offline_remaining_seconds{cluster="a", job="assetmanagerd-agent", instance="h1"}'
        values: '3600-60x60'
      - series: 'assetmanager_agent_connected{cluster="a", job="assetmanagerd-agent", instance="h2"}'
        values: '1x44 0x15'
      - series: 'assetmanager_agent_offline_limit_seconds{cluster="a", job="assetmanagerd-agent", instance="h2"}'
        values: '0x60'
      - series: 'assetmanager_agent_offline_remaining_seconds{cluster="a", job="assetmanagerd-agent", instance="h2"}'
        values: '0x60'
      - series: 'assetmanager_agent_connected{cluster="a", job="assetmanagerd-agent", instance="h3"}'
        values: '1x60'
      - series: 'assetmanager_agent_offline_limit_seconds{cluster="a", job="assetmanagerd-agent", instance="h3"}'
        values: '0x60'
      - series: 'assetmanager_agent_offline_remaining_seconds{cluster="a", job="assetmanagerd-agent", instance="h3"}'
        values: '0x60'
    alert_rule_test:
      - eval_time: 44m
        alertname: AgentOfflineTimeLow
        exp_alerts: []
      - eval_time: 50m
        alertname: AgentOfflineTimeLow
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd-agent, instance: h1, severity: critical}
            exp_annotations:
              summary: The agent at h1 will soon stop starting VMs offline
              description: The OFFLINE_STARTS period ends in 10m 0s. After that, no VM can start on this host until the agent reconnects.
              runbook_url: docs/runbooks/AgentOfflineTimeLow.md
          - exp_labels: {cluster: a, job: assetmanagerd-agent, instance: h2, severity: critical}
            exp_annotations:
              summary: The agent at h2 will soon stop starting VMs offline
              description: The OFFLINE_STARTS period ends in 0s. After that, no VM can start on this host until the agent reconnects.
              runbook_url: docs/runbooks/AgentOfflineTimeLow.md

  - name: AgentAnswersOffline  # h2 did so long ago
    interval: 1m
    input_series:
      - series: 'assetmanager_agent_offline_answers_total{cluster="a", job="assetmanagerd-agent", instance="h1"}'
        values: '0x4 3x40'
      - series: 'assetmanager_agent_offline_answers_total{cluster="a", job="assetmanagerd-agent", instance="h2"}'
        values: '7x45'
    alert_rule_test:
      - eval_time: 6m
        alertname: AgentAnswersOffline
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd-agent, instance: h1, severity: info}
            exp_annotations:
              summary: The agent at h1 is giving offline answers
              description: The agent answered from local state in the last 15 minutes. VMs may have started from an image that was rolled back or deleted.
              runbook_url: docs/runbooks/AgentAnswersOffline.md
      - eval_time: 25m
        alertname: AgentAnswersOffline
        exp_alerts: []

  - name: AgentSnapshotPending  # h2 always has some, and uploads them
    interval: 1m
    input_series:
      - series: 'assetmanager_agent_snapshots_pending_age_seconds{cluster="a", job="assetmanagerd-agent", instance="h1"}'
        values: '0+60x20'
      - series: 'assetmanager_agent_snapshots_pending_age_seconds{cluster="a", job="assetmanagerd-agent", instance="h2"}'
        values: '30x20'
    alert_rule_test:
      - eval_time: 9m
        alertname: AgentSnapshotPending
        exp_alerts: []
      - eval_time: 14m
        alertname: AgentSnapshotPending
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd-agent, instance: h1, severity: warning}
            exp_annotations:
              summary: A save on h1 has not been uploaded
              description: The save has been pending for over 10 minutes. It will be lost if the disk of this host fails.
              runbook_url: docs/runbooks/AgentSnapshotPending.md

  - name: VmOnlyOnItsHost  # no agent is scraped
    interval: 1m
    input_series:
      - series: 'assetmanager_vm_pending_age_seconds{cluster="a", instance="n1", host="h1", vm="web"}'
        values: '0+60x25'
      - series: 'assetmanager_vm_pending_age_seconds{cluster="a", instance="n2", host="h1", vm="web"}'
        values: '0+60x25'
    alert_rule_test:
      - eval_time: 14m
        alertname: VmOnlyOnItsHost
        exp_alerts: []
      - eval_time: 19m
        alertname: VmOnlyOnItsHost
        exp_alerts:
          - exp_labels: {cluster: a, host: h1, vm: web, severity: critical}
            exp_annotations:
              summary: Only h1 has the last save of the VM web
              description: The oldest pending save on this host has waited over 15 minutes for its upload. No other host can resume the VM.
              runbook_url: docs/runbooks/VmOnlyOnItsHost.md

  - name: StoreNotOwned
    interval: 1m
    input_series:
      - series: 'assetmanager_store_owned{cluster="a", instance="n1"}'
        values: '0x10 1x10'
    alert_rule_test:
      - eval_time: 7m
        alertname: StoreNotOwned
        exp_alerts:
          - exp_labels: {cluster: a, severity: critical}
            exp_annotations:
              summary: The cluster does not own its store
              description: Resuming VMs and deleting blobs are blocked, because the store may contain newer VMs than the registry.
              runbook_url: docs/runbooks/StoreNotOwned.md
      - eval_time: 13m
        alertname: StoreNotOwned
        exp_alerts: []

  - name: AgentStateFileFailing  # h2 replaces a damaged file
    interval: 1m
    input_series:
      - series: 'assetmanager_agent_state_file_failed{cluster="a", job="assetmanagerd-agent", instance="h1"}'
        values: '1x20'
      - series: 'assetmanager_agent_state_file_failed{cluster="a", job="assetmanagerd-agent", instance="h2"}'
        values: '1 0x20'
    alert_rule_test:
      - eval_time: 3m
        alertname: AgentStateFileFailing
        exp_alerts: []
      - eval_time: 6m
        alertname: AgentStateFileFailing
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd-agent, instance: h1, severity: warning}
            exp_annotations:
              summary: The agent at h1 cannot use its state file
              description: If the agent restarts, it will be unable to start VMs while the cluster is unreachable.
              runbook_url: docs/runbooks/AgentStateFileFailing.md

  - name: AgentLeasesLost
    interval: 1m
    input_series:
      - series: 'assetmanager_agent_leases_lost_total{cluster="a", job="assetmanagerd-agent", instance="h1"}'
        values: '0 0 1x90'
    alert_rule_test:
      - eval_time: 1m
        alertname: AgentLeasesLost
        exp_alerts: []
      - eval_time: 35m
        alertname: AgentLeasesLost
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd-agent, instance: h1, severity: warning}
            exp_annotations:
              summary: The agent at h1 could not register leases that it granted offline
              description: VMs on this host are running without a lease, so their images are not protected from deletion.
              runbook_url: docs/runbooks/AgentLeasesLost.md

  - name: AgentLacksImages
    interval: 1m
    input_series:
      - series: 'assetmanager_agent_assets_missing{cluster="a", job="assetmanagerd-agent", instance="h1"}'
        values: '1x90'
    alert_rule_test:
      - eval_time: 1m
        alertname: AgentLacksImages
        exp_alerts: []
      - eval_time: 35m
        alertname: AgentLacksImages
        exp_alerts:
          - exp_labels: {cluster: a, job: assetmanagerd-agent, instance: h1, severity: warning}
            exp_annotations:
              summary: The agent at h1 is missing images that it should have cached
              description: VMs that need these images must wait for a download, and cannot start while the cluster is unreachable.
              runbook_url: docs/runbooks/AgentLacksImages.md

  - name: AgentBucketUnreachable  # h2 falls back once
    interval: 1m
    input_series:
      - series: 'assetmanager_agent_bucket_fallbacks_total{instance="h1", direction="upload"}'
        values: '0+1x60'
      - series: 'assetmanager_agent_bucket_fallbacks_total{instance="h2", direction="upload"}'
        values: '0 1x60'
    alert_rule_test:
      - eval_time: 30m
        alertname: AgentBucketUnreachable
        exp_alerts: []
      - eval_time: 50m
        alertname: AgentBucketUnreachable
        exp_alerts:
          - exp_labels: {instance: h1, severity: warning}
            exp_annotations:
              summary: The agent at h1 cannot use the bucket directly
              description: Saves and resumes on this host go through the nodes, which is slower and adds to their load.
              runbook_url: docs/runbooks/AgentBucketUnreachable.md
