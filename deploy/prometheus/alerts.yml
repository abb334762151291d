# Example Prometheus alerting rules. docs/reference/metrics.md describes the metrics, and
# docs/operations/monitoring.md explains how to respond to a peer's alerts.
# Test changes with: promtool test rules alerts_test.yml
groups:
  - name: holdfast
    rules:
      - alert: HoldfastPeerAlert
        expr: holdfast_alert == 1 unless holdfast_tenant_alert
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has the alert {{ $labels.name }}; 'cluster-ctl health alerts' shows the cause and the fix"
      - alert: HoldfastNotice
        expr: holdfast_notice == 1
        for: 30m # longer than a rolling restart
        labels: {severity: info}
        annotations:
          summary: "the cluster has the notice {{ $labels.name }}; 'cluster-ctl health check' shows the cause and the fix"
      - alert: HoldfastNoLeader
        expr: holdfast_raft_leader_known == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no leader and rejects writes"
      - alert: HoldfastLeaderChangesOften
        expr: increase(holdfast_raft_leader_changes_total[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "the leader of {{ $labels.instance }} changes often: check for an overloaded machine or a slow disk or network"
      - alert: HoldfastPeerFarBehind
        expr: holdfast_raft_commit_index - holdfast_raft_applied_index > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the pinset of {{ $labels.instance }} is {{ $value }} entries behind the commit index"
      - alert: HoldfastApplySlow
        expr: histogram_quantile(0.99, rate(holdfast_apply_duration_seconds_bucket[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} takes more than a second to apply a Raft entry: check its disk"
      - alert: HoldfastPinsFail
        expr: >-
          (holdfast_tracker_pins{status="pin_error"} - holdfast_tracker_tenant_failing_pins
          or holdfast_tracker_pins{status="pin_error"}) > 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} pins are failing on {{ $labels.instance }}; 'cluster-ctl status --filter error --all-namespaces' shows why"
      - alert: HoldfastQueueStands
        expr: >-
          (holdfast_tracker_queue_length - ignoring (status) holdfast_tracker_tenant_failing_pins{status="pinning"}
          or holdfast_tracker_queue_length) > 0
          unless ignoring (result) rate(holdfast_tracker_attempts_total{result="pinned"}[1h]) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} pins are queued on {{ $labels.instance }}, and none has completed for an hour"
      - alert: HoldfastReplicasLost
        expr: holdfast_repair_lost_replicas > 0 and deriv(holdfast_repair_lost_replicas[15m]) >= 0
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas are on lost peers and are not being repaired: bring the peers back or add new ones"
      - alert: HoldfastAnnouncesLate
        expr: holdfast_node_announce_late_seconds > 12 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is over 12 hours behind with its announcements: its content will soon be undiscoverable on the public network"
      - alert: HoldfastDiskFills
        expr: predict_linear(holdfast_node_free_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} will be full within a day at the current rate"
      - alert: HoldfastBlocksDamaged
        expr: increase(holdfast_node_damage_found_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "corrupt blocks were found on {{ $labels.instance }}: check its disk"
      - alert: HoldfastWorkerFails
        expr: holdfast_worker_failing == 1 and ignoring (result) increase(holdfast_worker_rounds_total{result="failed"}[15m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "the worker {{ $labels.worker }} of {{ $labels.instance }} keeps failing; 'cluster-ctl workers --failing' shows why"
      - alert: HoldfastErrors
        expr: sum by (instance, listener) (rate(holdfast_http_requests_total{code=~"5.."}[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.listener }} of {{ $labels.instance }} returns more than one 5xx response per second"
      - alert: HoldfastWrongPasswords
        expr: increase(holdfast_http_refused_total{reason="throttle"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "a client is guessing passwords at {{ $labels.listener }} of {{ $labels.instance }}"
  # Failures that only the owners of pins, follows and webhooks can fix. The cluster stays healthy.
  - name: holdfast-tenants
    rules:
      - alert: HoldfastTenantAlert
        expr: holdfast_tenant_alert == 1
        for: 2m
        labels: {severity: info}
        annotations:
          summary: "tenants cause the alert {{ $labels.name }}; 'cluster-ctl health check' shows the cause and the fix"
      - alert: HoldfastTenantPinsFail
        expr: holdfast_tracker_tenant_failing_pins{status="pin_error"} > 0
        for: 6h
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} pins of tenants are failing on {{ $labels.instance }}; 'cluster-ctl status --filter pin_error --all-namespaces' shows why"
      - alert: HoldfastWebhooksFail
        expr: holdfast_webhooks{state="failing"} > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} webhooks are failing; 'cluster-ctl webhook ls --all-namespaces' shows why"
