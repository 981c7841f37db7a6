apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: highwater-view
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups: [replication.highwater.dev]
  resources: [hwreplicasets, hwusers, mirrors, partitions, topics]
  verbs: [get, list, watch]
- apiGroups: [replication.highwater.dev]
  resources: [hwreplicasets/scale, hwreplicasets/status, hwusers/status, mirrors/status, partitions/status, topics/status]
  verbs: [get]
