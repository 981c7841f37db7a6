{{- /* These produce the same jobs and labels as config/prometheus/scrape.yaml, which the alerts and dashboards require. */ -}}
{{- $values := (.Values.monitoring).podMonitor }}
{{- if ($values).enabled }}
{{- $metadata := include "highwater.metadata" . | fromYaml }}
{{- $_ := mergeOverwrite $metadata.labels (default (dict) $values.labels) }}
{{- $nodeRelabelings := list
  (dict "action" "replace" "targetLabel" "job" "replacement" "highwater-nodes")
  (dict "action" "replace" "targetLabel" "replicaset" "sourceLabels" (list "__meta_kubernetes_pod_label_app_kubernetes_io_instance")) }}
{{- /*
Brokers that enforce ACLs name topics and groups only to the viewer. Each ReplicaSet has its own CA, and a PodMonitor can
use only the Secrets of its namespace, so those brokers get a PodMonitor per ReplicaSet.
*/}}
{{- $replicaSets := dict }}
{{- range $values.replicaSets }}
{{- $_ := set $replicaSets (printf "%s;%s;true" .namespace .name) . }}
{{- end }}
{{- with include "highwater.replicaSet" . }}
{{- $namespace := include "highwater.clusterNamespace" $ }}
{{- $_ := set $replicaSets (printf "%s;%s;true" $namespace .) (dict "namespace" $namespace "name" .) }}
{{- end }}
{{- $others := $nodeRelabelings }}
{{- if $replicaSets }}
{{- $prefix := "__meta_kubernetes_pod_label_replication_highwater_dev_" }}
{{- $sources := list "__meta_kubernetes_namespace" (print $prefix "replicaset") (print $prefix "restricted_metrics") }}
{{- $others = prepend $others (dict "action" "drop" "sourceLabels" $sources "regex" (keys $replicaSets | sortAlpha | join "|")) }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "highwater.fullname" . }}-nodes
  namespace: {{ .Release.Namespace }}
  {{- toYaml $metadata | nindent 2 }}
spec:
  namespaceSelector:
    {{- with .Values.watchNamespaces }}
    matchNames: {{ toJson . }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: highwater
    matchExpressions:
    - {key: replication.highwater.dev/node-id, operator: Exists}
  podMetricsEndpoints:
  - port: http
    {{- include "highwater.scrapeSettings" (list $values $others) | nindent 4 }}
{{- if .Values.metrics.port }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "highwater.operator" . }}
  namespace: {{ .Release.Namespace }}
  {{- toYaml $metadata | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "highwater.selector" . | nindent 6 }}
  podMetricsEndpoints:
  - port: metrics
    # Keep the namespace label of metrics about a ReplicaSet.
    honorLabels: true
    {{- $job := dict "action" "replace" "targetLabel" "job" "replacement" "highwater-operator" }}
    {{- include "highwater.scrapeSettings" (list $values (list $job)) | nindent 4 }}
{{- end }}
{{- range $replicaSets }}
{{- $secret := printf "%s-viewer-tls" .name }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "highwater.fullname" $ }}-{{ .name }}-brokers
  namespace: {{ .namespace | quote }}
  {{- toYaml $metadata | nindent 2 }}
spec:
  selector:
    matchLabels:
      replication.highwater.dev/replicaset: {{ .name | quote }}
      replication.highwater.dev/restricted-metrics: "true"
  podMetricsEndpoints:
  - port: http
    scheme: https
    tlsConfig:
      serverName: {{ .name }}-bootstrap.{{ .namespace }}.svc
      ca: {secret: {name: {{ $secret }}, key: ca.crt}}
      cert: {secret: {name: {{ $secret }}, key: tls.crt}}
      keySecret: {name: {{ $secret }}, key: tls.key}
    {{- include "highwater.scrapeSettings" (list $values $nodeRelabelings) | nindent 4 }}
{{- end }}
{{- end }}
