# What the single-value panels show. "check" makes panels.yml from the dashboards, with only the instance n3 selected.
rule_files: [panels.yml]
tests:
  - name: a healthy cluster is green, also with certificates that live for an hour
    interval: 1m
    input_series:
      - {series: 'up{cluster="c", job="j", instance="n1"}', values: 1 1}
      - {series: 'up{cluster="c", job="j", instance="n2"}', values: 1 1}
      - {series: 'up{cluster="c", job="j", instance="n3"}', values: 1 1}
      - {series: 'assetmanager_raft_leader{cluster="c", job="j", instance="n1"}', values: 1 1}
      - {series: 'assetmanager_raft_members{cluster="c", job="j", instance="n1"}', values: 3 3}
      - {series: 'assetmanager_raft_members_reachable{cluster="c", job="j", instance="n1"}', values: 3 3}
      - {series: 'assetmanager_replica_check_differing{cluster="c", job="j", instance="n1"}', values: 0 0}
      - {series: 'assetmanager_tls_certificate_expiry_timestamp_seconds{cluster="c", job="j", instance="n1"}', values: 2460 2460}
      - {series: 'assetmanager_tls_certificate_lifetime_seconds{cluster="c", job="j", instance="n1"}', values: 3600 3600}
      - {series: 'assetmanager_build_info{cluster="c", job="j", instance="n1", version="1"}', values: 1 1}
    promql_expr_test:
      - expr: max by (panel, color) (shown)
        eval_time: 1m
        exp_samples:
          - {labels: '{panel="Leaders", color="green"}', value: 1}
          - {labels: '{panel="Voters that answer", color="green"}', value: 1}
          - {labels: '{panel="Nodes that are down", color="green"}', value: 0}
          - {labels: '{panel="Replicas that differ", color="green"}', value: 0}
          - {labels: '{panel="Certificates end in", color="green"}', value: 2400}
          - {labels: '{panel="Versions", color="text"}', value: 1}

  - name: a dead voter, a replica that differs and a certificate that is due stand out
    interval: 1m
    input_series:
      - {series: 'up{cluster="c", job="j", instance="n1"}', values: 1 1}
      - {series: 'up{cluster="c", job="j", instance="n2"}', values: 1 1}
      - {series: 'up{cluster="c", job="j", instance="n3"}', values: 1 1}
      - {series: 'up{cluster="c", job="j", instance="n4"}', values: 1 1}
      - {series: 'up{cluster="c", job="j", instance="n5"}', values: 1 0}
      - {series: 'assetmanager_raft_leader{cluster="c", job="j", instance="n1"}', values: 1 1}
      - {series: 'assetmanager_raft_members{cluster="c", job="j", instance="n1"}', values: 5 5}
      - {series: 'assetmanager_raft_members_reachable{cluster="c", job="j", instance="n1"}', values: 4 4}
      - {series: 'assetmanager_replica_check_differing{cluster="c", job="j", instance="n1"}', values: 1 1}
      - {series: 'assetmanager_tls_certificate_expiry_timestamp_seconds{cluster="c", job="j", instance="n1"}', values: 86460 86460}
      - {series: 'assetmanager_tls_certificate_lifetime_seconds{cluster="c", job="j", instance="n1"}', values: 31536000 31536000}
      - {series: 'assetmanager_tls_certificate_expiry_timestamp_seconds{cluster="c", job="j", instance="n2"}', values: 2460 2460}
      - {series: 'assetmanager_tls_certificate_lifetime_seconds{cluster="c", job="j", instance="n2"}', values: 3600 3600}
    promql_expr_test:
      - expr: max by (panel, color) (shown)
        eval_time: 1m
        exp_samples:
          - {labels: '{panel="Leaders", color="green"}', value: 1}
          - {labels: '{panel="Voters that answer", color="orange"}', value: 0.8}
          - {labels: '{panel="Nodes that are down", color="orange"}', value: 1}
          - {labels: '{panel="Replicas that differ", color="red"}', value: 1}
          - {labels: '{panel="Certificates end in", color="orange"}', value: 86400}

  - name: the leader and another voter of three die
    interval: 1m
    input_series:
      - {series: 'up{cluster="c", job="j", instance="n1"}', values: 1 0}
      - {series: 'up{cluster="c", job="j", instance="n2"}', values: 1 0}
      - {series: 'up{cluster="c", job="j", instance="n3"}', values: 1 1}
      - {series: 'assetmanager_raft_leader{cluster="c", job="j", instance="n1"}', values: 1 stale}
      - {series: 'assetmanager_raft_members{cluster="c", job="j", instance="n1"}', values: 3 stale}
      - {series: 'assetmanager_raft_members_reachable{cluster="c", job="j", instance="n1"}', values: 3 stale}
      - {series: 'assetmanager_replica_check_differing{cluster="c", job="j", instance="n1"}', values: 0 stale}
      - {series: 'assetmanager_raft_leader{cluster="c", job="j", instance="n3"}', values: 0 0}
      - {series: 'assetmanager_raft_members{cluster="c", job="j", instance="n3"}', values: 3 3}
      - {series: 'assetmanager_raft_role{cluster="c", job="j", instance="n3", role="candidate"}', values: 0 1}
    promql_expr_test:
      - expr: max by (panel, color) (shown)
        eval_time: 1m
        exp_samples:
          - {labels: '{panel="Leaders", color="red"}', value: 0}
          - {labels: '{panel="Voters that answer", color="red"}', value: 0.3333333333333333}
          - {labels: '{panel="Nodes that are down", color="orange"}', value: 2}

  - name: all nodes die
    interval: 1m
    input_series:
      - {series: 'up{cluster="c", job="j", instance="n1"}', values: 1 0}
      - {series: 'up{cluster="c", job="j", instance="n2"}', values: 1 0}
      - {series: 'up{cluster="c", job="j", instance="n3"}', values: 1 0}
      - {series: 'assetmanager_raft_leader{cluster="c", job="j", instance="n1"}', values: 1 stale}
      - {series: 'assetmanager_raft_members{cluster="c", job="j", instance="n1"}', values: 3 stale}
      - {series: 'assetmanager_raft_members_reachable{cluster="c", job="j", instance="n1"}', values: 3 stale}
      - {series: 'assetmanager_replica_check_differing{cluster="c", job="j", instance="n1"}', values: 0 stale}
    promql_expr_test:
      - expr: max by (panel, color) (shown)
        eval_time: 1m
        exp_samples:
          - {labels: '{panel="Leaders", color="red"}', value: 0}
          - {labels: '{panel="Voters that answer", color="red"}', value: 0}
          - {labels: '{panel="Nodes that are down", color="orange"}', value: 3}

  - name: two leaders, half of the voters and an expired certificate are red
    interval: 1m
    input_series:
      - {series: 'up{cluster="c", job="j", instance="n1"}', values: 1 1}
      - {series: 'up{cluster="c", job="j", instance="n2"}', values: 1 1}
      - {series: 'assetmanager_raft_leader{cluster="c", job="j", instance="n1"}', values: 1 1}
      - {series: 'assetmanager_raft_members{cluster="c", job="j", instance="n1"}', values: 4 4}
      - {series: 'assetmanager_raft_members_reachable{cluster="c", job="j", instance="n1"}', values: 2 2}
      - {series: 'assetmanager_replica_check_differing{cluster="c", job="j", instance="n1"}', values: 0 0}
      - {series: 'assetmanager_raft_leader{cluster="c", job="j", instance="n2"}', values: 1 1}
      - {series: 'assetmanager_tls_certificate_expiry_timestamp_seconds{cluster="c", job="j", instance="n1"}', values: 30 30}
      - {series: 'assetmanager_tls_certificate_lifetime_seconds{cluster="c", job="j", instance="n1"}', values: 3600 3600}
    promql_expr_test:
      - expr: max by (panel, color) (shown)
        eval_time: 1m
        exp_samples:
          - {labels: '{panel="Leaders", color="red"}', value: 2}
          - {labels: '{panel="Voters that answer", color="red"}', value: 0.5}
          - {labels: '{panel="Nodes that are down", color="green"}', value: 0}
          - {labels: '{panel="Replicas that differ", color="green"}', value: 0}
          - {labels: '{panel="Certificates end in", color="red"}', value: -30}
