{{/* Name of everything: the release's, or release-chart where the release is not named after the chart. */}}
{{- define "highwater.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 63 | trimSuffix "-" -}}
{{- else -}}
{{- $name := default .Chart.Name .Values.nameOverride -}}
{{- if contains $name .Release.Name -}}
{{- .Release.Name | trunc 63 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 63 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "highwater.operator" -}}
{{- printf "%s-operator" (include "highwater.fullname" . | trunc 54 | trimSuffix "-") -}}
{{- end -}}

{{- define "highwater.serviceAccount" -}}
{{- if .Values.serviceAccount.create -}}
{{- default (include "highwater.operator" .) .Values.serviceAccount.name -}}
{{- else -}}
{{- required "serviceAccount.name is required when serviceAccount.create is false" .Values.serviceAccount.name -}}
{{- end -}}
{{- end -}}

{{/* What the operator's pod is selected by. Never changed: a Deployment's selector can't be. */}}
{{- define "highwater.selector" -}}
app.kubernetes.io/name: {{ default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/component: operator
{{- end -}}

{{- define "highwater.labels" -}}
{{ include "highwater.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-" }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* labels and, where there are any, annotations of an object's metadata. */}}
{{- define "highwater.metadata" -}}
labels:
  {{- include "highwater.labels" . | nindent 2 }}
{{- with .Values.commonAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "highwater.image" -}}
{{- $image := .Values.image -}}
{{- if $image.digest -}}
{{- printf "%s@%s" $image.repository $image.digest -}}
{{- else -}}
{{- printf "%s:%s" $image.repository (default .Chart.AppVersion $image.tag) -}}
{{- end -}}
{{- end -}}

{{/* The watched namespace in which the chart's ReplicaSet and the objects of helm test are created. */}}
{{- define "highwater.clusterNamespace" -}}
{{- $watched := .Values.watchNamespaces -}}
{{- $chosen := (.Values.replicaSet).namespace -}}
{{- if and $chosen $watched (not (has $chosen $watched)) -}}
{{- fail (printf "replicaSet.namespace %s is not in watchNamespaces, so the operator would ignore it" $chosen) -}}
{{- else if $chosen -}}
{{- $chosen -}}
{{- else if or (not $watched) (has .Release.Namespace $watched) -}}
{{- .Release.Namespace -}}
{{- else -}}
{{- first $watched -}}
{{- end -}}
{{- end -}}

{{/* The name of the chart's ReplicaSet, or nothing. --reuse-values from an older chart leaves replicaSet undefined. */}}
{{- define "highwater.replicaSet" -}}
{{- if (.Values.replicaSet).enabled -}}
{{- if not (and .Values.replicaSet.name .Values.replicaSet.spec) -}}
{{- fail "replicaSet.enabled requires replicaSet.name and replicaSet.spec; use --reset-then-reuse-values to get their defaults" -}}
{{- end -}}
{{- .Values.replicaSet.name -}}
{{- end -}}
{{- end -}}

{{/* The settings of a PodMonitor's endpoint. Takes a list of monitoring.podMonitor and the endpoint's own relabelings. */}}
{{- define "highwater.scrapeSettings" -}}
{{- $values := first . }}
{{- $settings := dict "relabelings" (concat (last .) (default (list) $values.relabelings)) }}
{{- range $key := list "interval" "metricRelabelings" }}
{{- with get $values $key }}
{{- $_ := set $settings $key . }}
{{- end }}
{{- end }}
{{- toYaml $settings }}
{{- end -}}
