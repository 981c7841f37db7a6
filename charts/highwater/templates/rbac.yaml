{{- /* The rules are those of config/rbac, which are made from the operator's code; files/rbac is a copy. */ -}}
{{- if .Values.rbac.create }}
{{- $name := include "highwater.operator" . }}
{{- $rules := list }}
{{- range $rule := (.Files.Get "files/rbac/role.yaml" | fromYaml).rules }}
{{- if or (dig "routes" true $.Values.rbac) (without $rule.apiGroups "gateway.networking.k8s.io" "route.openshift.io") }}
{{- $rules = append $rules $rule }}
{{- end }}
{{- end }}
{{- $leaseRules := (.Files.Get "files/rbac/leader_election_role.yaml" | fromYaml).rules }}
{{- if .Values.watchNamespaces }}
{{- /* A Role cannot grant access to Nodes, but its installer would still need the permission. */ -}}
{{- $namespacedRules := list }}
{{- range $rule := $rules }}
{{- with without $rule.resources "nodes" }}
{{- $namespacedRules = append $namespacedRules (set (deepCopy $rule) "resources" .) }}
{{- end }}
{{- end }}
{{- range $namespace := .Values.watchNamespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ $namespace }}
  {{- include "highwater.metadata" $ | nindent 2 }}
rules:
{{ toYaml $namespacedRules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ $namespace }}
  {{- include "highwater.metadata" $ | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
- kind: ServiceAccount
  name: {{ include "highwater.serviceAccount" $ }}
  namespace: {{ $.Release.Namespace }}
{{- end }}
{{- else }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  {{- include "highwater.metadata" . | nindent 2 }}
rules:
{{ toYaml $rules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  {{- include "highwater.metadata" . | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}
subjects:
- kind: ServiceAccount
  name: {{ include "highwater.serviceAccount" . }}
  namespace: {{ .Release.Namespace }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-leader-election
  namespace: {{ .Release.Namespace }}
  {{- include "highwater.metadata" . | nindent 2 }}
rules:
{{ toYaml $leaseRules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-leader-election
  namespace: {{ .Release.Namespace }}
  {{- include "highwater.metadata" . | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-leader-election
subjects:
- kind: ServiceAccount
  name: {{ include "highwater.serviceAccount" . }}
  namespace: {{ .Release.Namespace }}
{{- end }}
