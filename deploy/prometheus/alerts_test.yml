# Tests for alerts.yml. In each, the rule fires for the instance "bad" and not for "good".
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'holdfast_alert{name="disk_low",instance="bad"}', values: 1x10}
      - {series: 'holdfast_alert{name="disk_low",instance="good"}', values: _x10}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastPeerAlert",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'holdfast_raft_leader_known{instance="bad"}', values: 0x10}
      - {series: 'holdfast_raft_leader_known{instance="good"}', values: 1x10}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastNoLeader",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'holdfast_raft_leader_changes_total{instance="bad"}', values: 0+1x20}
      - {series: 'holdfast_raft_leader_changes_total{instance="good"}', values: 1x20}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastLeaderChangesOften",alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'holdfast_raft_commit_index{instance="bad"}', values: 20000x10}
      - {series: 'holdfast_raft_commit_index{instance="good"}', values: 20000x10}
      - {series: 'holdfast_raft_applied_index{instance="bad"}', values: 100x10}
      - {series: 'holdfast_raft_applied_index{instance="good"}', values: 19990x10}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastPeerFarBehind",alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'holdfast_apply_duration_seconds_bucket{le="1",instance="bad"}', values: 0x20}
      - {series: 'holdfast_apply_duration_seconds_bucket{le="1",instance="good"}', values: 0+10x20}
      - {series: 'holdfast_apply_duration_seconds_bucket{le="5",instance="bad"}', values: 0+10x20}
      - {series: 'holdfast_apply_duration_seconds_bucket{le="5",instance="good"}', values: 0+10x20}
      - {series: 'holdfast_apply_duration_seconds_bucket{le="+Inf",instance="bad"}', values: 0+10x20}
      - {series: 'holdfast_apply_duration_seconds_bucket{le="+Inf",instance="good"}', values: 0+10x20}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastApplySlow",alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'holdfast_tracker_pins{status="pin_error",instance="bad"}', values: 3x370}
      - {series: 'holdfast_tracker_pins{status="pin_error",instance="good"}', values: 0x370}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastPinsFail",alertstate="firing"})
        eval_time: 365m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'holdfast_tracker_queue_length{instance="bad"}', values: 7x130}
      - {series: 'holdfast_tracker_queue_length{instance="good"}', values: 7x130}
      - {series: 'holdfast_tracker_attempts_total{result="pinned",instance="bad"}', values: 5x130}
      - {series: 'holdfast_tracker_attempts_total{result="pinned",instance="good"}', values: 5+1x130}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastQueueStands",alertstate="firing"})
        eval_time: 125m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'holdfast_repair_lost_replicas{instance="bad"}', values: 9x40}
      - {series: 'holdfast_repair_lost_replicas{instance="good"}', values: 100-1x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastReplicasLost",alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'holdfast_node_announce_late_seconds{instance="bad"}', values: 50000x70}
      - {series: 'holdfast_node_announce_late_seconds{instance="good"}', values: 60x70}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastAnnouncesLate",alertstate="firing"})
        eval_time: 65m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'holdfast_node_free_bytes{instance="bad"}', values: 1000-1x70}
      - {series: 'holdfast_node_free_bytes{instance="good"}', values: 1000x70}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastDiskFills",alertstate="firing"})
        eval_time: 65m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'holdfast_node_damage_found_total{instance="bad"}', values: 0 0 1x5}
      - {series: 'holdfast_node_damage_found_total{instance="good"}', values: 0x7}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastBlocksDamaged",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'holdfast_http_requests_total{listener="restapi",code="503",instance="bad"}', values: 0+120x20}
      - {series: 'holdfast_http_requests_total{listener="restapi",code="503",instance="good"}', values: 0+6x20}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastErrors",alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'holdfast_http_refused_total{listener="restapi",reason="throttle",instance="bad"}', values: 0+1x10}
      - {series: 'holdfast_http_refused_total{listener="restapi",reason="throttle",instance="good"}', values: 4x10}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastWrongPasswords",alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  # On the instance "tenants" all failures are those of tenants, and on "bad" only some.
  - interval: 1m
    input_series:
      - {series: 'holdfast_alert{name="stuck",instance="bad"}', values: 1x370}
      - {series: 'holdfast_tracker_pins{status="pin_error",instance="bad"}', values: 3x370}
      - {series: 'holdfast_tracker_queue_length{instance="bad"}', values: 3x370}
      - {series: 'holdfast_tracker_tenant_failing_pins{status="pin_error",instance="bad"}', values: 2x370}
      - {series: 'holdfast_tracker_tenant_failing_pins{status="pinning",instance="bad"}', values: 2x370}
      - {series: 'holdfast_alert{name="stuck",instance="tenants"}', values: 1x370}
      - {series: 'holdfast_tracker_pins{status="pin_error",instance="tenants"}', values: 3x370}
      - {series: 'holdfast_tracker_queue_length{instance="tenants"}', values: 3x370}
      - {series: 'holdfast_tracker_tenant_failing_pins{status="pin_error",instance="tenants"}', values: 3x370}
      - {series: 'holdfast_tracker_tenant_failing_pins{status="pinning",instance="tenants"}', values: 3x370}
      - {series: 'holdfast_tenant_alert{name="stuck",instance="tenants"}', values: 1x370}
      - {series: 'holdfast_webhooks{state="failing",instance="tenants"}', values: 1x370}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastPeerAlert",alertstate="firing"})
        eval_time: 365m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
      - expr: count by (instance) (ALERTS{alertname="HoldfastPinsFail",alertstate="firing"})
        eval_time: 365m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
      - expr: count by (instance) (ALERTS{alertname="HoldfastQueueStands",alertstate="firing"})
        eval_time: 365m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
      - expr: count by (instance) (ALERTS{alertname="HoldfastTenantAlert",alertstate="firing"})
        eval_time: 365m
        exp_samples: [{labels: '{instance="tenants"}', value: 1}]
      - expr: count by (instance) (ALERTS{alertname="HoldfastTenantPinsFail",alertstate="firing"})
        eval_time: 365m
        exp_samples: [{labels: '{instance="bad"}', value: 1}, {labels: '{instance="tenants"}', value: 1}]
      - expr: count by (instance) (ALERTS{alertname="HoldfastWebhooksFail",alertstate="firing"})
        eval_time: 365m
        exp_samples: [{labels: '{instance="tenants"}', value: 1}]
  - name: settings that keep differing, and ones that differ during a rolling restart
    interval: 1m
    input_series:
      - {series: 'holdfast_notice{name="settings_differ",instance="bad"}', values: 1x40}
      - {series: 'holdfast_notice{name="settings_differ",instance="good"}', values: _x25 1x15}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastNotice",alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
  - name: a worker that keeps failing, and one that failed once and has had no work since
    interval: 1m
    input_series:
      - {series: 'holdfast_worker_failing{worker="backups",instance="bad"}', values: 1x40}
      - {series: 'holdfast_worker_rounds_total{worker="backups",result="failed",instance="bad"}', values: 0+1x40}
      - {series: 'holdfast_worker_failing{worker="scrub",instance="good"}', values: 1x40}
      - {series: 'holdfast_worker_rounds_total{worker="scrub",result="failed",instance="good"}', values: 0 1x39}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HoldfastWorkerFails",alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]
