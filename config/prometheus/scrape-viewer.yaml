# Scrapes the brokers of the ReplicaSet logs in the namespace kafka with the viewer's certificate, which adds the metrics
# of topics and groups. Mount the Secret logs-viewer-tls at /etc/prometheus/logs, and repeat the job for each ReplicaSet.
#
# So that no broker is scraped twice, also add this to the relabel_configs of highwater-nodes in scrape.yaml:
#   - {source_labels: [__meta_kubernetes_pod_label_replication_highwater_dev_restricted_metrics], regex: "true", action: drop}
scrape_configs:
  - job_name: highwater-kafka-logs
    scheme: https
    tls_config:
      server_name: logs-bootstrap.kafka.svc
      ca_file: /etc/prometheus/logs/ca.crt
      cert_file: /etc/prometheus/logs/tls.crt
      key_file: /etc/prometheus/logs/tls.key
    kubernetes_sd_configs:
      - role: pod
        namespaces: {names: [kafka]}
        selectors: [{role: pod, label: "replication.highwater.dev/replicaset=logs,replication.highwater.dev/restricted-metrics=true"}]
    relabel_configs:
      - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: http, action: keep}
      - {target_label: job, replacement: highwater-nodes}
      - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
      - {source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_instance], target_label: replicaset}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
