# Operator image. It also contains the node binary.
image:
  # Image name, including the registry. The bare name highwater is in no registry: it works only if you have loaded
  # that image into the nodes. make deploy pushes an image and sets this value.
  repository: highwater
  # If empty, the chart's appVersion is used.
  tag: latest
  # Image digest (sha256:...). Overrides tag.
  digest: ""
  # IfNotPresent, Always or Never.
  pullPolicy: IfNotPresent

# Pull secrets for the operator pod, as [{name: ...}]. For node pods, set spec.pods.imagePullSecrets in the
# ReplicaSet.
imagePullSecrets: []

# Node image for ReplicaSets without spec.image. Defaults to the operator image.
nodeImage: ""

# Default user and group IDs of node pods: fixed (65532), platform (assigned by admission), or auto (platform on
# OpenShift, otherwise fixed).
podIDs: auto

# A first cluster. A hook applies it after each install and upgrade. Helm never deletes it, even on uninstall.
replicaSet:
  enabled: false
  name: logs
  # Must exist and be watched. Defaults to the release's namespace if that is watched, otherwise to the first of
  # watchNamespaces.
  namespace: ""
  # Any field of a ReplicaSet's spec. In the release's namespace, pods.imagePullSecrets defaults to imagePullSecrets.
  spec:
    replicas: 3
    quorum:
      voters: 3
    storage:
      size: 10Gi

crds:
  # Install and upgrade the CRDs with this release, and the admission policies that keep the deletion of a namespace from
  # deleting retained volumes.
  enabled: true
  # Keep the policies and the CRDs, and with them every ReplicaSet, Topic and Partition, when the release is uninstalled or
  # rolled back, or when Argo CD or Flux prunes it.
  keep: true

# Namespaces to watch, with a Role in each. If empty, the operator watches all namespaces with a ClusterRole.
watchNamespaces: []

# Number of operator pods. The elected leader is active and the others are on standby.
replicaCount: 1

logging:
  # debug, info, warn or error.
  level: info

# Additional operator flags, as --flag=value.
extraArgs: []

serviceAccount:
  create: true
  # Defaults to the name of the operator Deployment. Required if create is false.
  name: ""
  annotations: {}

rbac:
  # Create the roles and role bindings. If false, you must provide them.
  create: true
  # Extend the built-in view, edit and admin roles to the Highwater kinds. Ignored with watchNamespaces.
  aggregate: true
  # Let the operator manage TLSRoutes and OpenShift Routes, for listeners of those types.
  routes: true

metrics:
  # Port for /metrics; 0 disables it.
  port: 8080
  service:
    # Create a Service for /metrics.
    enabled: false

# Prometheus Operator objects and Grafana dashboards. See docs/monitoring.md.
monitoring:
  podMonitor:
    # Create PodMonitors for the nodes in the watched namespaces and for the operator. Requires the PodMonitor CRD.
    enabled: false
    # ReplicaSets whose brokers are scraped with the viewer's certificate, as [{namespace: ..., name: ...}]. Brokers that
    # enforce ACLs export the metrics of groups and topics only then. The chart's own ReplicaSet is always included.
    replicaSets: []
    # Additional labels, to match the podMonitorSelector of your Prometheus.
    labels: {}
    # Scrape interval, such as 30s. If empty, the default of your Prometheus applies.
    interval: ""
    # Relabelings of targets, applied after the chart's own, and of samples.
    relabelings: []
    metricRelabelings: []
  prometheusRule:
    # Create a PrometheusRule with the alerts. Requires the PrometheusRule CRD.
    enabled: false
    # Additional labels, to match the ruleSelector of your Prometheus.
    labels: {}
    # Labels to add to every alert, for routing in Alertmanager.
    alertLabels: {}
    # Names of alerts to leave out.
    disabledAlerts: []
    # Location of your copy of docs/runbooks.md. An alert's runbook_url is this value and the anchor of its section.
    runbookURL: docs/runbooks.md
  dashboards:
    # Create a ConfigMap for each dashboard, for Grafana's sidecar to load.
    enabled: false
    # Namespace of the ConfigMaps. Defaults to the release's.
    namespace: ""
    # Labels by which the sidecar finds the ConfigMaps.
    labels:
      grafana_dashboard: "1"
    # Annotations of the ConfigMaps, such as the sidecar's folder annotation.
    annotations: {}

nameOverride: ""
fullnameOverride: ""

# Labels and annotations for all objects except the CRDs (common), or for the operator pod only (pod).
commonLabels: {}
commonAnnotations: {}
podLabels: {}
podAnnotations: {}

resources:
  requests:
    cpu: 50m
    memory: 64Mi
  limits:
    memory: 256Mi

# Security contexts of the operator. The defaults meet the restricted Pod Security Standard. They set no
# user, so that the image's (65532) applies, or the one that OpenShift assigns.
podSecurityContext:
  runAsNonRoot: true
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []
priorityClassName: ""
