# Jobs for Prometheus' configuration that find the nodes of all ReplicaSets, and the operator, with the labels that
# rules.yaml and the dashboard want.
scrape_configs:
  - job_name: highwater-nodes
    kubernetes_sd_configs:
      - role: pod
        selectors: [{role: pod, label: replication.highwater.dev/node-id}]
    relabel_configs:
      - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: http, action: keep}
      - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
      - {source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_instance], target_label: replicaset}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
  - job_name: highwater-operator
    honor_labels: true # namespace is that of a ReplicaSet, not the operator's
    kubernetes_sd_configs:
      - role: pod
        selectors: [{role: pod, label: "app.kubernetes.io/name=highwater,app.kubernetes.io/component=operator"}]
    relabel_configs:
      - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: metrics, action: keep}
