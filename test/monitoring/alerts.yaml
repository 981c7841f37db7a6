# For promtool test rules: make alerts-test.
rule_files: [../../config/prometheus/rules.yaml]
tests:
  - name: one of 3 ReplicaSets in a namespace has no running voter
    interval: 1m
    input_series:
      - {series: 'up{namespace="n", replicaset="a", job="highwater-nodes"}', values: 1+0x5}
      - {series: 'up{namespace="n", replicaset="b", job="highwater-nodes"}', values: 1+0x5}
      - {series: 'up{namespace="n", replicaset="c", job="highwater-nodes"}', values: 0+0x5}
      - {series: 'highwater_controller_active{namespace="n", replicaset="a"}', values: 1+0x5}
      - {series: 'highwater_controller_active{namespace="n", replicaset="b"}', values: 1+0x5}
    promql_expr_test:
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterNoActiveController", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{replicaset="c"}', value: 1}]
  - name: only a snapshot download without progress is stalled
    interval: 1m
    input_series:
      - {series: 'highwater_metadata_snapshot_installing{namespace="n", replicaset="a", pod="stuck"}', values: 1+0x5}
      - {series: 'highwater_metadata_snapshot_received_bytes_total{namespace="n", replicaset="a", pod="stuck"}', values: 0+0x5}
      - {series: 'highwater_metadata_snapshot_install_bytes{namespace="n", replicaset="a", pod="stuck"}', values: 0+0x5}
      - {series: 'highwater_metadata_snapshot_install_size_bytes{namespace="n", replicaset="a", pod="stuck"}', values: 0+0x5}
      - {series: 'highwater_metadata_snapshot_installing{namespace="n", replicaset="a", pod="slow"}', values: 1+0x5}
      - {series: 'highwater_metadata_snapshot_received_bytes_total{namespace="n", replicaset="a", pod="slow"}', values: 1+1x5}
      - {series: 'highwater_metadata_snapshot_install_bytes{namespace="n", replicaset="a", pod="slow"}', values: 1+1x5}
      - {series: 'highwater_metadata_snapshot_install_size_bytes{namespace="n", replicaset="a", pod="slow"}', values: 9+0x5}
      - {series: 'highwater_metadata_snapshot_installing{namespace="n", replicaset="a", pod="applying"}', values: 1+0x5}
      - {series: 'highwater_metadata_snapshot_received_bytes_total{namespace="n", replicaset="a", pod="applying"}', values: 9+0x5}
      - {series: 'highwater_metadata_snapshot_install_bytes{namespace="n", replicaset="a", pod="applying"}', values: 9+0x5}
      - {series: 'highwater_metadata_snapshot_install_size_bytes{namespace="n", replicaset="a", pod="applying"}', values: 9+0x5}
    promql_expr_test:
      - expr: count by (pod) (ALERTS{alertname="HighwaterSnapshotInstallStalled", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{pod="stuck"}', value: 1}]
  - name: an unclean election before the first scrape
    interval: 1m
    input_series:
      - {series: 'highwater_controller_leader_elections_total{namespace="n", replicaset="a", from="last_known"}', values: 2+0x30}
    promql_expr_test:
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterUncleanElection", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{replicaset="a"}', value: 1}]
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterUncleanElection", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: an unclean election after the first scrape
    interval: 1m
    input_series:
      - {series: 'highwater_controller_leader_elections_total{namespace="n", replicaset="a", from="last_known"}', values: 0+0x30 1+0x30}
    promql_expr_test:
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterUncleanElection", alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterUncleanElection", alertstate="firing"})
        eval_time: 33m
        exp_samples: [{labels: '{replicaset="a"}', value: 1}]
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterUncleanElection", alertstate="firing"})
        eval_time: 50m
        exp_samples: []
  - name: lag alerts only while it grows in a group with members, also across a change of coordinator
    interval: 1m
    input_series:
      - {series: 'highwater_group_lag_records{namespace="n", replicaset="a", pod="a-0", group="slow", topic="t"}', values: 2000+100x20 stale}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="slow"}', values: 2+0x20 stale}
      - {series: 'highwater_group_lag_records{namespace="n", replicaset="a", pod="a-1", group="slow", topic="t"}', values: _x20 4000+100x20}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-1", group="slow"}', values: _x20 2+0x20}
      - {series: 'highwater_group_lag_records{namespace="n", replicaset="a", pod="a-0", group="steady", topic="t"}', values: 50000+0x40}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="steady"}', values: 2+0x40}
      - {series: 'highwater_group_lag_records{namespace="n", replicaset="a", pod="a-0", group="recovering", topic="t"}', values: 50000-100x40}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="recovering"}', values: 2+0x40}
      - {series: 'highwater_group_lag_records{namespace="n", replicaset="a", pod="a-0", group="small", topic="t"}', values: 0+10x40}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="small"}', values: 2+0x40}
      - {series: 'highwater_group_lag_records{namespace="n", replicaset="a", pod="a-0", group="abandoned", topic="t"}', values: 2000+100x40}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="abandoned"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (group) (ALERTS{alertname="HighwaterConsumerLagGrowing", alertstate="firing"})
        eval_time: 25m
        exp_samples: []
      - expr: count by (group) (ALERTS{alertname="HighwaterConsumerLagGrowing", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: '{group="slow"}', value: 1}]
  - name: old records alert only in a group with members, also if their age is briefly unknown or a lower bound
    interval: 1m
    input_series:
      - {series: 'highwater_group_lag_seconds{namespace="n", replicaset="a", pod="a-0", group="late", topic="t"}', values: 1000+0x3 5 1000+0x2 stale 1000+0x11}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="late"}', values: 1+0x20}
      - {series: 'highwater_group_lag_seconds{namespace="n", replicaset="a", pod="a-0", group="current", topic="t"}', values: 5+0x20}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="current"}', values: 1+0x20}
      - {series: 'highwater_group_lag_seconds{namespace="n", replicaset="a", pod="a-0", group="recovered", topic="t"}', values: 1000+0x10 0+0x9}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="recovered"}', values: 1+0x20}
      - {series: 'highwater_group_lag_seconds{namespace="n", replicaset="a", pod="a-0", group="abandoned", topic="t"}', values: 1000+60x20}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="abandoned"}', values: 0+0x20}
    promql_expr_test:
      - expr: count by (group) (ALERTS{alertname="HighwaterConsumerLagOld", alertstate="firing"})
        eval_time: 14m
        exp_samples: []
      - expr: count by (group) (ALERTS{alertname="HighwaterConsumerLagOld", alertstate="firing"})
        eval_time: 18m
        exp_samples: [{labels: '{group="late"}', value: 1}]
  - name: stalls and deleted records alert only in a group with members
    interval: 1m
    input_series:
      - {series: 'highwater_group_stalled_seconds{namespace="n", replicaset="a", pod="a-0", group="stuck", topic="t"}', values: 0+60x20}
      - {series: 'highwater_group_deleted_unread_records{namespace="n", replicaset="a", pod="a-0", group="stuck", topic="t"}', values: 0+0x10 5+5x9}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="stuck"}', values: 1+0x20}
      - {series: 'highwater_group_stalled_seconds{namespace="n", replicaset="a", pod="a-0", group="busy", topic="t"}', values: 10+0x20}
      - {series: 'highwater_group_deleted_unread_records{namespace="n", replicaset="a", pod="a-0", group="busy", topic="t"}', values: 0+0x20}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="busy"}', values: 1+0x20}
      - {series: 'highwater_group_stalled_seconds{namespace="n", replicaset="a", pod="a-0", group="abandoned", topic="t"}', values: 0+60x20}
      - {series: 'highwater_group_deleted_unread_records{namespace="n", replicaset="a", pod="a-0", group="abandoned", topic="t"}', values: 5+5x20}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="abandoned"}', values: 0+0x20}
    promql_expr_test:
      - expr: count by (group) (ALERTS{alertname="HighwaterConsumerStalled", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (group) (ALERTS{alertname="HighwaterConsumerStalled", alertstate="firing"})
        eval_time: 18m
        exp_samples: [{labels: '{group="stuck"}', value: 1}]
      - expr: count by (group) (ALERTS{alertname="HighwaterConsumerMissedRecords", alertstate="firing"})
        eval_time: 18m
        exp_samples: [{labels: '{group="stuck"}', value: 1}]
  - name: a scrape without the viewer's certificate alerts once for its ReplicaSet
    interval: 1m
    input_series:
      - {series: 'highwater_metrics_withheld{namespace="n", replicaset="a", pod="a-0"}', values: 1+0x20}
      - {series: 'highwater_metrics_withheld{namespace="n", replicaset="a", pod="a-1"}', values: 1+0x20}
    promql_expr_test:
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterMetricsWithheld", alertstate="firing"})
        eval_time: 18m
        exp_samples: [{labels: '{replicaset="a"}', value: 1}]
  - name: a group that loses its members alerts for an hour, unless it ran only briefly or has no lag
    interval: 1m
    input_series:
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="crashed"}', values: 3+0x70 0+0x80}
      - {series: 'highwater_group_lag_records{namespace="n", replicaset="a", pod="a-0", group="crashed", topic="t"}', values: 0+0x70 10+10x80}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="done"}', values: 3+0x70 0+0x80}
      - {series: 'highwater_group_lag_records{namespace="n", replicaset="a", pod="a-0", group="done", topic="t"}', values: 0+0x150}
      - {series: 'highwater_group_members{namespace="n", replicaset="a", pod="a-0", group="console"}', values: _x25 1+0x4 0+0x120}
      - {series: 'highwater_group_lag_records{namespace="n", replicaset="a", pod="a-0", group="console", topic="t"}', values: _x25 10+10x125}
    promql_expr_test:
      - expr: count by (group) (ALERTS{alertname="HighwaterConsumersGone", alertstate="firing"})
        eval_time: 80m
        exp_samples: []
      - expr: count by (group) (ALERTS{alertname="HighwaterConsumersGone", alertstate="firing"})
        eval_time: 89m
        exp_samples: [{labels: '{group="crashed"}', value: 1}]
      - expr: count by (group) (ALERTS{alertname="HighwaterConsumersGone", alertstate="firing"})
        eval_time: 140m
        exp_samples: []
  - name: coordinator problems alert when they last
    interval: 1m
    input_series:
      - {series: 'highwater_group_lag_unknown_partitions{namespace="n", replicaset="a", pod="a-0", group="g", topic="t"}', values: 2+0x20}
      - {series: 'highwater_group_lag_unknown_partitions{namespace="n", replicaset="a", pod="a-1", group="h", topic="t"}', values: 0+0x12 2 2 0+0x5}
      - {series: 'highwater_group_partitions_loading{namespace="n", replicaset="a", pod="a-0"}', values: 3+0x20}
      - {series: 'highwater_group_partitions_loading{namespace="n", replicaset="a", pod="a-1"}', values: 0+0x13 17 0+0x5}
      - {series: 'highwater_group_limit_rejections_total{namespace="n", replicaset="a", pod="a-0"}', values: 0+5x20}
      - {series: 'highwater_group_limit_rejections_total{namespace="n", replicaset="a", pod="a-1"}', values: 0+0x12 9+0x7}
    promql_expr_test:
      - expr: count by (pod) (ALERTS{alertname="HighwaterConsumerLagUnknown", alertstate="firing"})
        eval_time: 14m
        exp_samples: [{labels: '{pod="a-0"}', value: 1}]
      - expr: count by (pod) (ALERTS{alertname="HighwaterGroupsUnavailable", alertstate="firing"})
        eval_time: 14m
        exp_samples: [{labels: '{pod="a-0"}', value: 1}]
      - expr: count by (pod) (ALERTS{alertname="HighwaterGroupRequestsRejected", alertstate="firing"})
        eval_time: 14m
        exp_samples: [{labels: '{pod="a-0"}', value: 1}]
  - name: a voter without a scrape target alerts, and a restart does not
    interval: 1m
    input_series:
      - {series: 'highwater_quorum_voters{namespace="n", replicaset="a", pod="a-1000"}', values: 2+0x20}
      - {series: 'highwater_controller_active{namespace="n", replicaset="a", pod="a-1000"}', values: 1+0x20}
      - {series: 'highwater_controller_active{namespace="n", replicaset="a", pod="a-1001"}', values: 0 0 stale}
      - {series: 'highwater_quorum_voters{namespace="n", replicaset="b", pod="b-1000"}', values: 2+0x20}
      - {series: 'highwater_controller_active{namespace="n", replicaset="b", pod="b-1000"}', values: 1+0x20}
      - {series: 'highwater_controller_active{namespace="n", replicaset="b", pod="b-1001"}', values: 0+0x12 stale _ _ 0+0x4}
    promql_expr_test:
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterVotersMissing", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{replicaset="a"}', value: 1}]
  - name: a full volume raises one alert, that of the node's role
    interval: 1m
    input_series:
      - {series: 'highwater_metadata_dir_free_bytes{namespace="n", replicaset="a", pod="a-1000"}', values: 50+0x10}
      - {series: 'highwater_metadata_dir_total_bytes{namespace="n", replicaset="a", pod="a-1000"}', values: 1000+0x10}
      - {series: 'highwater_metadata_dir_free_bytes{namespace="n", replicaset="a", pod="a-1001"}', values: 500+0x10}
      - {series: 'highwater_metadata_dir_total_bytes{namespace="n", replicaset="a", pod="a-1001"}', values: 1000+0x10}
      - {series: 'highwater_metadata_dir_free_bytes{namespace="n", replicaset="a", pod="a-0"}', values: 60+0x10}
      - {series: 'highwater_metadata_dir_total_bytes{namespace="n", replicaset="a", pod="a-0"}', values: 1000+0x10}
      - {series: 'highwater_log_dir_free_bytes{namespace="n", replicaset="a", pod="a-0"}', values: 60+0x10}
      - {series: 'highwater_log_dir_min_free_bytes{namespace="n", replicaset="a", pod="a-0"}', values: 50+0x10}
    promql_expr_test:
      - expr: count by (alertname, pod) (ALERTS{alertname=~".*DiskFills", alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="HighwaterVoterDiskFills", pod="a-1000"}', value: 1}
          - {labels: '{alertname="HighwaterDiskFills", pod="a-0"}', value: 1}
  - name: a volume alerts if it is both mostly full and filling
    interval: 1m
    input_series:
      - {series: 'highwater_log_dir_free_bytes{namespace="n", replicaset="a", pod="filling"}', values: 240-1x60}
      - {series: 'highwater_log_dir_total_bytes{namespace="n", replicaset="a", pod="filling"}', values: 1000+0x60}
      - {series: 'highwater_log_dir_free_bytes{namespace="n", replicaset="a", pod="steady"}', values: 200+0x60}
      - {series: 'highwater_log_dir_total_bytes{namespace="n", replicaset="a", pod="steady"}', values: 1000+0x60}
      - {series: 'highwater_log_dir_free_bytes{namespace="n", replicaset="a", pod="new"}', values: 1000-5x60}
      - {series: 'highwater_log_dir_total_bytes{namespace="n", replicaset="a", pod="new"}', values: 1000+0x60}
    promql_expr_test:
      - expr: count by (pod) (ALERTS{alertname="HighwaterDiskWillFill", alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{pod="filling"}', value: 1}]
  - name: the operator alerts only once no pod is up
    interval: 1m
    input_series:
      - {series: 'up{job="highwater-operator", pod="a"}', values: 0+0x40}
      - {series: 'up{job="highwater-operator", pod="b"}', values: 1+0x20 stale}
    promql_expr_test:
      - expr: count(ALERTS{alertname="HighwaterOperatorDown", alertstate="firing"})
        eval_time: 25m
        exp_samples: []
      - expr: count(ALERTS{alertname="HighwaterOperatorDown", alertstate="firing"})
        eval_time: 33m
        exp_samples: [{labels: '{}', value: 1}]
  - name: a certificate alerts when its renewal is overdue, also without the operator
    interval: 1m
    input_series:
      # Lifetimes of 90 days with 20 and 17 days left, and of 10 years with 31 days left.
      - {series: 'highwater_operator_certificate_expiry_timestamp_seconds{namespace="n", replicaset="a", certificate="node"}', values: 1728000+0x20}
      - {series: 'highwater_operator_certificate_lifetime_seconds{namespace="n", replicaset="a", certificate="node"}', values: 7776000+0x20}
      - {series: 'highwater_operator_certificate_expiry_timestamp_seconds{namespace="n", replicaset="a", certificate="viewer"}', values: 1468800+0x20}
      - {series: 'highwater_operator_certificate_lifetime_seconds{namespace="n", replicaset="a", certificate="viewer"}', values: 7776000+0x20}
      - {series: 'highwater_operator_certificate_expiry_timestamp_seconds{namespace="n", replicaset="a", certificate="cluster-ca"}', values: 2678400+0x20}
      - {series: 'highwater_operator_certificate_lifetime_seconds{namespace="n", replicaset="a", certificate="cluster-ca"}', values: 315360000+0x20}
      # A lifetime of 1 day that has just begun.
      - {series: 'highwater_operator_certificate_expiry_timestamp_seconds{namespace="n", replicaset="short", certificate="node"}', values: 86400+0x20}
      - {series: 'highwater_operator_certificate_lifetime_seconds{namespace="n", replicaset="short", certificate="node"}', values: 86400+0x20}
      - {series: 'highwater_certificate_expiry_timestamp_seconds{namespace="n", replicaset="short", pod="short-0", use="node"}', values: 86400+0x20}
      - {series: 'highwater_certificate_expiry_timestamp_seconds{namespace="n", replicaset="alone", pod="alone-0", use="node"}', values: 600+0x20}
    promql_expr_test:
      - expr: count by (alertname, replicaset, certificate) (ALERTS{alertname=~"HighwaterCertificate.*", alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="HighwaterCertificateExpiring", replicaset="a", certificate="viewer"}', value: 1}
          - {labels: '{alertname="HighwaterCertificateExpiring", replicaset="alone", certificate="node"}', value: 1}
      - expr: count by (alertname) (ALERTS{replicaset="alone", alertstate="firing"})
        eval_time: 13m
        exp_samples: [{labels: '{alertname="HighwaterCertificateExpired"}', value: 1}]
  - name: only a node that keeps its old certificate alerts after a renewal
    interval: 1m
    input_series:
      - {series: 'highwater_operator_certificate_expiry_timestamp_seconds{namespace="n", replicaset="a", certificate="node"}', values: 7776000+0x20}
      - {series: 'highwater_certificate_expiry_timestamp_seconds{namespace="n", replicaset="a", pod="a-0", use="node"}', values: 2592000+0x2 7776000+0x17}
      - {series: 'highwater_certificate_expiry_timestamp_seconds{namespace="n", replicaset="a", pod="a-1", use="node"}', values: 2592000+0x20}
    promql_expr_test:
      - expr: count by (alertname, pod) (ALERTS{alertname=~"HighwaterCertificate.*", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{alertname="HighwaterCertificateNotLoaded", pod="a-1"}', value: 1}]
  - name: a stalled ReplicaSet alerts once for all operator pods, unless it is soon corrected
    interval: 1m
    input_series:
      - {series: 'highwater_operator_replicaset_stalled{namespace="n", replicaset="a", pod="operator-0", reason="InvalidSpec"}', values: 1+0x20}
      - {series: 'highwater_operator_replicaset_stalled{namespace="n", replicaset="a", pod="operator-1", reason="InvalidSpec"}', values: 1+0x20}
      - {series: 'highwater_operator_replicaset_stalled{namespace="n", replicaset="b", pod="operator-0", reason="InvalidSpec"}', values: 1+0x10 stale}
    promql_expr_test:
      - expr: count by (replicaset, reason) (ALERTS{alertname="HighwaterReplicaSetStalled", alertstate="firing"})
        eval_time: 16m
        exp_samples: [{labels: '{replicaset="a", reason="InvalidSpec"}', value: 1}]
  - name: an unreachable route alerts once for all operator pods, unless it soon works again
    interval: 1m
    input_series:
      - {series: 'highwater_operator_route_unreachable{namespace="n", replicaset="a", pod="operator-0", listener="outside"}', values: 1+0x10}
      - {series: 'highwater_operator_route_unreachable{namespace="n", replicaset="a", pod="operator-1", listener="outside"}', values: 1+0x10}
      - {series: 'highwater_operator_route_unreachable{namespace="n", replicaset="b", pod="operator-0", listener="outside"}', values: 1+0x3 stale}
    promql_expr_test:
      - expr: count by (replicaset, listener) (ALERTS{alertname="HighwaterRouteUnreachable", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{replicaset="a", listener="outside"}', value: 1}]
  - name: an unusable bucket alerts once, and silences the uploads that it holds back
    interval: 1m
    input_series:
      - {series: 'highwater_tiered_bucket_usable{namespace="n", replicaset="outage", pod="outage-0"}', values: 0+0x20}
      - {series: 'highwater_tiered_bucket_usable{namespace="n", replicaset="outage", pod="outage-1"}', values: 1+0x20}
      - {series: 'highwater_tiered_partitions_behind{namespace="n", replicaset="outage", pod="outage-0", reason="StoreUnreachable"}', values: 4+0x20}
      - {series: 'highwater_tiered_bucket_usable{namespace="n", replicaset="old", pod="old-0"}', values: 0+0x20}
      - {series: 'highwater_tiered_bucket_ahead{namespace="n", replicaset="old", pod="old-0"}', values: 1+0x20}
      - {series: 'highwater_tiered_bucket_usable{namespace="n", replicaset="slow", pod="slow-0"}', values: 1+0x20}
      - {series: 'highwater_tiered_partitions_behind{namespace="n", replicaset="slow", pod="slow-0", reason="Backlog"}', values: 2+0x20}
      - {series: 'highwater_tiered_bucket_usable{namespace="n", replicaset="fine", pod="fine-0"}', values: 1+0x14 0 0 1+0x3}
      - {series: 'highwater_tiered_partitions_behind{namespace="n", replicaset="fine", pod="fine-0", reason="CopyDisabled"}', values: 1+0x20}
      - {series: 'highwater_tiered_partitions_behind{namespace="n", replicaset="restoring", pod="restoring-0", reason="Recovering"}', values: 9+0x20}
    promql_expr_test:
      - expr: count by (alertname, replicaset) (ALERTS{alertname=~"HighwaterBucket.*|HighwaterUploads.*", alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="HighwaterBucketAhead", replicaset="old"}', value: 1}
          - {labels: '{alertname="HighwaterBucketUnusable", replicaset="outage"}', value: 1}
          - {labels: '{alertname="HighwaterUploadsBehind", replicaset="slow"}', value: 1}
  - name: an invalid object alerts immediately, and an unavailable one does not
    interval: 1m
    input_series:
      - {series: 'highwater_tiered_read_errors_total{namespace="n", replicaset="a", pod="a-0", reason="invalid"}', values: 0+0x4 1+0x4}
      - {series: 'highwater_tiered_read_errors_total{namespace="n", replicaset="b", pod="b-0", reason="unavailable"}', values: 0+5x9}
    promql_expr_test:
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterRemoteObjectsInvalid", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{replicaset="a"}', value: 1}]
  - name: a backup that is behind alerts also when its reason changes
    interval: 1m
    input_series:
      - {series: 'highwater_operator_backup_behind{namespace="n", replicaset="a", reason="StoreUnreachable"}', values: 1+0x3 stale}
      - {series: 'highwater_operator_backup_behind{namespace="n", replicaset="a", reason="Backlog"}', values: _x4 1+0x5}
      - {series: 'highwater_operator_backup_behind{namespace="n", replicaset="b", reason="NoLeader"}', values: 1+0x2 stale}
    promql_expr_test:
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterBackupBehind", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{replicaset="a"}', value: 1}]
  - name: a wrong or unconfirmed clock alerts unless that ends soon
    interval: 1m
    input_series:
      - {series: 'highwater_clock_error_seconds{namespace="n", replicaset="a", pod="a-0"}', values: 90000+0x12}
      - {series: 'highwater_clock_error_seconds{namespace="n", replicaset="a", pod="a-1"}', values: Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf}
      - {series: 'highwater_clock_error_seconds{namespace="n", replicaset="a", pod="a-2"}', values: Inf 0+0x11}
    promql_expr_test:
      - expr: count by (pod) (ALERTS{alertname="HighwaterClockSkewed", alertstate="firing"})
        eval_time: 11m
        exp_samples: [{labels: '{pod="a-0"}', value: 1}, {labels: '{pod="a-1"}', value: 1}]
  - name: an overloaded broker alerts whatever the reason, unless it is relieved
    interval: 1m
    input_series:
      - {series: 'highwater_operator_broker_overload_ratio{namespace="n", replicaset="a", reason="BrokerOverloaded"}', values: 2+0x29 stale}
      - {series: 'highwater_operator_broker_overload_ratio{namespace="n", replicaset="a", reason="NoMoveHelps"}', values: _x30 1.5+0x40}
      - {series: 'highwater_operator_broker_overload_ratio{namespace="n", replicaset="b", reason="BrokerOverloaded"}', values: 2+0x29 stale}
    promql_expr_test:
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterBrokerOverloaded", alertstate="firing"})
        eval_time: 62m
        exp_samples:
          - {labels: '{replicaset="a"}', value: 1}
  - name: damaged restore points alert immediately, and overdue ones unless they catch up
    interval: 1m
    input_series:
      - {series: 'highwater_operator_restore_points_damaged{namespace="n", replicaset="a"}', values: 0+0x15 2+0x4}
      - {series: 'highwater_operator_restore_points_damaged{namespace="n", replicaset="b"}', values: 0+0x20}
      - {series: 'highwater_operator_restore_points_behind{namespace="n", replicaset="a", reason="RequestDelayed"}', values: 1+0x9 stale}
      - {series: 'highwater_operator_restore_points_behind{namespace="n", replicaset="b", reason="RestorePointsFailing"}', values: 1+0x3 stale}
      - {series: 'highwater_operator_restore_points_behind{namespace="n", replicaset="b", reason="RestorePointsOverdue"}', values: _x4 1+0x15}
    promql_expr_test:
      - expr: count by (alertname, replicaset) (ALERTS{alertname=~"HighwaterRestorePoint.*", alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="HighwaterRestorePointDamaged", replicaset="a"}', value: 1}
          - {labels: '{alertname="HighwaterRestorePointsOverdue", replicaset="b"}', value: 1}
  - name: an OIDC provider alerts once for all brokers, unless its outage is short
    interval: 1m
    input_series:
      - {series: 'highwater_oidc_provider_unavailable{namespace="n", replicaset="a", pod="a-0", listener="CLIENT_9093"}', values: 1+0x20}
      - {series: 'highwater_oidc_provider_unavailable{namespace="n", replicaset="a", pod="a-1", listener="CLIENT_9093"}', values: 1+0x20}
      - {series: 'highwater_oidc_provider_unavailable{namespace="n", replicaset="a", pod="a-0", listener="CLIENT_9094"}', values: 1+0x10 0+0x9}
    promql_expr_test:
      - expr: count by (alertname, listener) (ALERTS{alertname=~"HighwaterOIDC.*", alertstate="firing"})
        eval_time: 17m
        exp_samples: [{labels: '{alertname="HighwaterOIDCProviderUnavailable", listener="CLIENT_9093"}', value: 1}]
  - name: overdue compaction alerts after an hour without a break, until the broker has caught up
    interval: 1m
    input_series:
      - {series: 'highwater_log_cleaner_overdue_partitions{namespace="n", replicaset="a", pod="a-0"}', values: 3+0x70 0+0x9}
      - {series: 'highwater_log_cleaner_overdue_partitions{namespace="n", replicaset="a", pod="a-1"}', values: 1+0x40 0 1+0x38}
      - {series: 'highwater_log_cleaner_overdue_partitions{namespace="n", replicaset="a", pod="a-2"}', values: 0+0x80}
    promql_expr_test:
      - expr: count by (alertname, pod) (ALERTS{alertstate="firing", pod!=""})
        eval_time: 59m
        exp_samples: []
      - expr: count by (alertname, pod) (ALERTS{alertstate="firing", pod!=""})
        eval_time: 65m
        exp_samples: [{labels: '{alertname="HighwaterCompactionOverdue", pod="a-0"}', value: 1}]
      - expr: count by (alertname, pod) (ALERTS{alertstate="firing", pod!=""})
        eval_time: 75m
        exp_samples: []
  - name: held tombstones alert after an hour, but not during a follower's restart
    interval: 1m
    input_series:
      - {series: 'highwater_log_cleaner_tombstones_held_partitions{namespace="n", replicaset="a", pod="a-0"}', values: 1+0x70 0+0x9}
      - {series: 'highwater_log_cleaner_tombstones_held_partitions{namespace="n", replicaset="a", pod="a-1"}', values: 0+0x54 5+0x14 0+0x10}
      - {series: 'highwater_log_cleaner_tombstones_held_partitions{namespace="n", replicaset="a", pod="a-2"}', values: 0+0x80}
    promql_expr_test:
      - expr: count by (alertname, pod) (ALERTS{alertstate="firing", pod!=""})
        eval_time: 59m
        exp_samples: []
      - expr: count by (alertname, pod) (ALERTS{alertstate="firing", pod!=""})
        eval_time: 65m
        exp_samples: [{labels: '{alertname="HighwaterTombstonesHeld", pod="a-0"}', value: 1}]
      - expr: count by (alertname, pod) (ALERTS{alertstate="firing", pod!=""})
        eval_time: 75m
        exp_samples: []
  - name: a tenant's full partition alerts after 5 minutes, also across a leader change
    interval: 1m
    input_series:
      - {series: 'highwater_at_size_limit_partitions{namespace="n", replicaset="a", pod="a-0"}', values: 1+0x2 0+0x12}
      - {series: 'highwater_at_size_limit_partitions{namespace="n", replicaset="a", pod="a-1"}', values: 0+0x2 1+0x6 0+0x5}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname="HighwaterTenantPartitionsFull"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname="HighwaterTenantPartitionsFull"})
        eval_time: 7m
        exp_samples: [{labels: '{alertname="HighwaterTenantPartitionsFull"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname="HighwaterTenantPartitionsFull"})
        eval_time: 13m
        exp_samples: []
  - name: a blocked queue alerts after 5 minutes, also across a leader change, and a brief one does not
    interval: 1m
    input_series:
      - {series: 'highwater_queue_blocked_partitions{namespace="n", replicaset="a", pod="a-0", reason="DeadLetterFailing"}', values: 1+0x2 0+0x10}
      - {series: 'highwater_queue_blocked_partitions{namespace="n", replicaset="a", pod="a-1", reason="DeadLetterFailing"}', values: 0+0x3 1+0x3 0+0x5}
      - {series: 'highwater_queue_blocked_partitions{namespace="n", replicaset="a", pod="a-0", reason="RecordHeld"}', values: 1+0x1 0+0x11}
    promql_expr_test:
      - expr: count by (reason) (ALERTS{alertname="HighwaterQueueBlocked", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (reason) (ALERTS{alertname="HighwaterQueueBlocked", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{reason="DeadLetterFailing"}', value: 1}]
      - expr: count by (reason) (ALERTS{alertname="HighwaterQueueBlocked", alertstate="firing"})
        eval_time: 11m
        exp_samples: []
  - name: newly archived records alert for 1 hour or until they are redriven, and not again after a failover
    interval: 1m
    input_series:
      - {series: 'highwater_group_archived_records{namespace="n", replicaset="a", pod="a-0", group="failing", topic="t"}', values: 0+0x69 1+0x90}
      - {series: 'highwater_group_archived_records{namespace="n", replicaset="a", pod="a-0", group="redriven", topic="t"}', values: 0+0x69 3+0x9 0+0x80}
      - {series: 'highwater_group_archived_records{namespace="n", replicaset="a", pod="a-0", group="new", topic="t"}', values: _x70 2+0x90}
      - {series: 'highwater_group_archived_records{namespace="n", replicaset="a", pod="a-0", group="moved", topic="t"}', values: 4+0x69 stale}
      - {series: 'highwater_group_archived_records{namespace="n", replicaset="a", pod="a-1", group="moved", topic="t"}', values: _x71 4+0x90}
      - {series: 'highwater_group_archived_records{namespace="n", replicaset="a", pod="a-0", group="healthy", topic="t"}', values: 0+0x160}
    promql_expr_test:
      - expr: count by (group) (ALERTS{alertname="HighwaterQueueRecordsArchived", alertstate="firing"})
        eval_time: 75m
        exp_samples: [{labels: '{group="failing"}', value: 1}, {labels: '{group="new"}', value: 1}, {labels: '{group="redriven"}', value: 1}]
      - expr: count by (group) (ALERTS{alertname="HighwaterQueueRecordsArchived", alertstate="firing"})
        eval_time: 85m
        exp_samples: [{labels: '{group="failing"}', value: 1}, {labels: '{group="new"}', value: 1}]
      - expr: count by (group) (ALERTS{alertname="HighwaterQueueRecordsArchived", alertstate="firing"})
        eval_time: 135m
        exp_samples: []
  - name: records that expire in a queue alert for 15 minutes
    interval: 1m
    input_series:
      - {series: 'highwater_queue_expired_records_total{namespace="n", replicaset="a", pod="a-0"}', values: 0+0x2 40+0x20}
      - {series: 'highwater_queue_expired_records_total{namespace="n", replicaset="b", pod="b-0"}', values: 40+0x2 0+0x20}
    promql_expr_test:
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterQueueRecordsExpired", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{replicaset="a"}', value: 1}]
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterQueueRecordsExpired", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - name: an overdue transaction alerts after 5 minutes, also if its leader and its reason change
    interval: 1m
    input_series:
      - {series: 'highwater_transaction_overdue_partitions{namespace="n", replicaset="a", pod="a-0", reason="CoordinatorUnavailable"}', values: 1+0x2 0+0x9}
      - {series: 'highwater_transaction_overdue_partitions{namespace="n", replicaset="a", pod="a-1", reason="TransactionHanging"}', values: 0+0x2 1+0x5 0+0x3}
    promql_expr_test:
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterTransactionOverdue", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterTransactionOverdue", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{replicaset="a"}', value: 1}]
      - expr: count by (replicaset) (ALERTS{alertname="HighwaterTransactionOverdue", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: transaction memory alerts before ids are rejected, and a single rejection does not alert
    interval: 1m
    input_series:
      - {series: 'highwater_memory_pool_capacity_bytes{namespace="n", replicaset="a", pod="a-0", pool="transactions"}', values: 100+0x20}
      - {series: 'highwater_memory_pool_used_bytes{namespace="n", replicaset="a", pod="a-0", pool="transactions"}', values: 80+0x20}
      - {series: 'highwater_memory_pool_capacity_bytes{namespace="n", replicaset="a", pod="a-1", pool="groups"}', values: 100+0x20}
      - {series: 'highwater_memory_pool_used_bytes{namespace="n", replicaset="a", pod="a-1", pool="groups"}', values: 99+0x20}
      - {series: 'highwater_transaction_limit_rejections_total{namespace="n", replicaset="a", pod="a-1"}', values: 0+0x13 1+0x6}
      - {series: 'highwater_transaction_limit_rejections_total{namespace="n", replicaset="a", pod="a-2"}', values: 0+3x20}
    promql_expr_test:
      - expr: count by (alertname, pod) (ALERTS{alertname=~"HighwaterTransaction.*", alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="HighwaterTransactionMemoryShort", pod="a-0"}', value: 1}
          - {labels: '{alertname="HighwaterTransactionRequestsRejected", pod="a-2"}', value: 1}
  - name: a mirror that stays behind alerts once for all its topics, and a short lag does not
    interval: 1m
    input_series:
      - {series: 'highwater_mirror_lag_seconds{namespace="n", replicaset="a", pod="a-0", mirror="slow", topic="t"}', values: 90+10x15 1+0x4}
      - {series: 'highwater_mirror_lag_seconds{namespace="n", replicaset="a", pod="a-1", mirror="slow", topic="u"}', values: 90+0x15 1+0x4}
      - {series: 'highwater_mirror_lag_seconds{namespace="n", replicaset="a", pod="a-0", mirror="burst", topic="v"}', values: 1+0x4 300+0x7 1+0x7}
    promql_expr_test:
      - expr: count by (mirror) (ALERTS{alertname="HighwaterMirrorLagging", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (mirror) (ALERTS{alertname="HighwaterMirrorLagging", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{mirror="slow"}', value: 1}]
      - expr: count by (mirror) (ALERTS{alertname="HighwaterMirrorLagging", alertstate="firing"})
        eval_time: 17m
        exp_samples: []
  - name: a stopped mirror alerts after 5 minutes, also if its leader and its reason change
    interval: 1m
    input_series:
      - {series: 'highwater_mirror_stopped_partitions{namespace="n", replicaset="a", pod="a-0", mirror="m", reason="SourceUnreachable"}', values: 2+0x2 stale}
      - {series: 'highwater_mirror_stopped_partitions{namespace="n", replicaset="a", pod="a-1", mirror="m", reason="SourceTruncated"}', values: _x3 1+0x5 stale}
      - {series: 'highwater_mirror_stopped_partitions{namespace="n", replicaset="a", pod="a-0", mirror="election", reason="SourceUnreachable"}', values: _x5 1 stale}
    promql_expr_test:
      - expr: count by (mirror) (ALERTS{alertname="HighwaterMirrorStopped", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (mirror) (ALERTS{alertname="HighwaterMirrorStopped", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{mirror="m"}', value: 1}]
      - expr: count by (mirror) (ALERTS{alertname="HighwaterMirrorStopped", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: group offsets that are old or were never copied alert, but not those of a promoted mirror
    interval: 1m
    input_series:
      - {series: 'highwater_mirror_lag_seconds{namespace="n", replicaset="a", pod="a-0", mirror="healthy", topic="t"}', values: 1+0x15}
      - {series: 'highwater_mirror_group_offsets_age_seconds{namespace="n", replicaset="a", pod="a-0", mirror="healthy"}', values: 4+0x15}
      - {series: 'highwater_mirror_lag_seconds{namespace="n", replicaset="a", pod="a-0", mirror="old", topic="u"}', values: 1+0x15}
      - {series: 'highwater_mirror_group_offsets_age_seconds{namespace="n", replicaset="a", pod="a-0", mirror="old"}', values: 4+0x15}
      - {series: 'highwater_mirror_group_offsets_age_seconds{namespace="n", replicaset="a", pod="a-1", mirror="old"}', values: 70+60x15}
      - {series: 'highwater_mirror_lag_seconds{namespace="n", replicaset="a", pod="a-0", mirror="never", topic="v"}', values: 1+0x15}
      - {series: 'highwater_mirror_group_offsets_age_seconds{namespace="n", replicaset="a", pod="a-1", mirror="never"}', values: 4+0x15}
      - {series: 'highwater_mirror_group_offsets_age_seconds{namespace="n", replicaset="a", pod="a-0", mirror="promoted"}', values: 70+60x15}
    promql_expr_test:
      - expr: count by (mirror) (ALERTS{alertname="HighwaterMirrorGroupOffsetsStale", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (mirror) (ALERTS{alertname="HighwaterMirrorGroupOffsetsStale", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{mirror="old"}', value: 1}, {labels: '{mirror="never"}', value: 1}]
