{{- /*
files/prometheus/rules.yaml is a copy from config/prometheus. Several releases can share a Prometheus, so each one's
alerts are restricted to its own operator and to the namespaces that it watches.
*/ -}}
{{- $values := (.Values.monitoring).prometheusRule }}
{{- if ($values).enabled }}
{{- $disabled := default (list) $values.disabledAlerts }}
{{- $known := list }}
{{- $groups := list }}
{{- range $group := (.Files.Get "files/prometheus/rules.yaml" | fromYaml).groups }}
  {{- $aboutOperator := eq $group.name "highwater-operator" }}
  {{- $rules := list }}
  {{- range $rule := $group.rules }}
    {{- $known = append $known $rule.alert }}
    {{- if $aboutOperator }}
      {{- $job := `job="highwater-operator"` }}
      {{- $_ := set $rule "expr" (replace $job (printf "%s, namespace=%q" $job $.Release.Namespace) $rule.expr) }}
      {{- $_ := set $rule.labels "namespace" $.Release.Namespace }}
    {{- else if and $.Values.watchNamespaces (eq $rule.alert "HighwaterReplicaSetStalled") }}
      {{- /* A stalled ReplicaSet may have no pods to match. */}}
      {{- $stalled := "highwater_operator_replicaset_stalled" }}
      {{- $_ := set $rule "expr" (replace $stalled (printf "%s{namespace=~%q}" $stalled (join "|" $.Values.watchNamespaces)) $rule.expr) }}
    {{- else if $.Values.watchNamespaces }}
      {{- $watched := printf `up{job="highwater-nodes", namespace=~%q}` (join "|" $.Values.watchNamespaces) }}
      {{- $_ := set $rule "expr" (printf "(%s)\nand on (namespace) %s" (trim $rule.expr) $watched) }}
    {{- end }}
    {{- $_ := merge $rule.labels (default (dict) $values.alertLabels) }}
    {{- with $values.runbookURL }}
      {{- $_ := set $rule.annotations "runbook_url" (printf "%s#%s" . (lower $rule.alert)) }}
    {{- end }}
    {{- if not (has $rule.alert $disabled) }}
      {{- $rules = append $rules $rule }}
    {{- end }}
  {{- end }}
  {{- if and $rules (or (not $aboutOperator) $.Values.metrics.port) }}
    {{- $groups = append $groups (set $group "rules" $rules) }}
  {{- end }}
{{- end }}
{{- range $disabled }}
  {{- if not (has . $known) }}
    {{- fail (printf "monitoring.prometheusRule.disabledAlerts: there is no alert %q; choose from %s" . (join ", " $known)) }}
  {{- end }}
{{- end }}
{{- $metadata := include "highwater.metadata" . | fromYaml }}
{{- $_ := mergeOverwrite $metadata.labels (default (dict) $values.labels) }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "highwater.fullname" . }}
  namespace: {{ .Release.Namespace }}
  {{- toYaml $metadata | nindent 2 }}
spec:
  {{- toYaml (dict "groups" $groups) | nindent 2 }}
{{- end }}
