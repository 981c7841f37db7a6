{{/*
The parts that both hooks share. Each takes a dict with root (the chart's context), component (the hook's name),
events (the value of helm.sh/hook), rules (its RBAC permissions) and args.
*/}}

{{- define "highwater.hook.name" -}}
{{- printf "%s-%s" (include "highwater.fullname" .root | trunc 52 | trimSuffix "-") .component -}}
{{- end -}}

{{/* The component differs from the operator's, so that its Service and PodMonitor do not select a hook's pod. */}}
{{- define "highwater.hook.labels" -}}
{{- set (include "highwater.labels" .root | fromYaml) "app.kubernetes.io/component" .component | toYaml -}}
{{- end -}}

{{/* Also takes namespace, weight and deletePolicy. */}}
{{- define "highwater.hook.metadata" -}}
name: {{ include "highwater.hook.name" . }}
namespace: {{ .namespace | quote }}
labels:
  {{- include "highwater.hook.labels" . | nindent 2 }}
annotations:
  {{- with .root.Values.commonAnnotations }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  helm.sh/hook: {{ .events }}
  helm.sh/hook-weight: {{ .weight | quote }}
  helm.sh/hook-delete-policy: {{ .deletePolicy }}
  helm.sh/hook-output-log-policy: hook-failed
{{- end -}}

{{/* A ServiceAccount and its permissions, which exist only while the hook runs. */}}
{{- define "highwater.hook.rbac" -}}
{{- if .root.Values.rbac.create }}
{{- $name := include "highwater.hook.name" . }}
{{- $own := merge (dict "namespace" .root.Release.Namespace "weight" "-1" "deletePolicy" "before-hook-creation,hook-succeeded") . }}
{{- $target := merge (dict "namespace" (include "highwater.clusterNamespace" .root)) $own }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "highwater.hook.metadata" $own | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "highwater.hook.metadata" $target | nindent 2 }}
rules:
{{ toYaml .rules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "highwater.hook.metadata" $target | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
- kind: ServiceAccount
  name: {{ $name }}
  namespace: {{ .root.Release.Namespace | quote }}
{{- end }}
{{- end -}}

{{- define "highwater.hook.serviceAccount" -}}
{{- .root.Values.rbac.create | ternary (include "highwater.hook.name" .) (include "highwater.serviceAccount" .root) -}}
{{- end -}}

{{/* With an audience, the pod gets a token for the brokers. */}}
{{- define "highwater.hook.podSpec" -}}
{{- $values := .root.Values -}}
restartPolicy: Never
serviceAccountName: {{ include "highwater.hook.serviceAccount" . }}
securityContext:
  {{- toYaml $values.podSecurityContext | nindent 2 }}
containers:
- name: {{ .component }}
  image: {{ include "highwater.image" .root | quote }}
  imagePullPolicy: {{ $values.image.pullPolicy }}
  command: [/highwater-operator, hook]
  args:
    {{- toYaml .args | nindent 2 }}
  terminationMessagePolicy: FallbackToLogsOnError
  {{- with $values.resources }}
  resources:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext:
    {{- toYaml $values.securityContext | nindent 4 }}
{{- with .audience }}
  volumeMounts:
  - {name: token, mountPath: /var/run/secrets/highwater, readOnly: true}
volumes:
- name: token
  projected:
    sources:
    - serviceAccountToken: {path: token, audience: {{ quote . }}, expirationSeconds: 600}
{{- end }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $values $key }}
{{ $key }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end -}}
