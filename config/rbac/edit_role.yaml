apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: highwater-edit
  labels:
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [replication.highwater.dev]
  resources: [hwreplicasets, hwusers, mirrors, partitions, topics]
  verbs: [get, list, watch, create, update, patch, delete, deletecollection]
- apiGroups: [replication.highwater.dev]
  resources: [hwreplicasets/scale]
  verbs: [get, update, patch]
