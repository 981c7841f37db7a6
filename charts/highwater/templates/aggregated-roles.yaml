{{- if and .Values.rbac.create .Values.rbac.aggregate (not .Values.watchNamespaces) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "highwater.fullname" . }}-view
  labels:
    {{- include "highwater.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
  {{- with .Values.commonAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
rules:
- apiGroups: [replication.highwater.dev]
  resources: [hwreplicasets, hwusers, mirrors, partitions, topics]
  verbs: [get, list, watch]
- apiGroups: [replication.highwater.dev]
  resources: [hwreplicasets/scale, hwreplicasets/status, hwusers/status, mirrors/status, partitions/status, topics/status]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "highwater.fullname" . }}-edit
  labels:
    {{- include "highwater.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
  {{- with .Values.commonAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
rules:
- apiGroups: [replication.highwater.dev]
  resources: [hwreplicasets, hwusers, mirrors, partitions, topics]
  verbs: [get, list, watch, create, update, patch, delete, deletecollection]
- apiGroups: [replication.highwater.dev]
  resources: [hwreplicasets/scale]
  verbs: [get, update, patch]
{{- end }}
