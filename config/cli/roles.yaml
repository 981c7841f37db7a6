# Reads the objects. With this role alone, status and partition show what the operator reports.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: highwater-cli-view
rules:
  - apiGroups: [replication.highwater.dev]
    resources: [hwreplicasets, topics, partitions, hwusers]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [pods, persistentvolumeclaims]
    verbs: [get, list]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [list]
---
# Reaches the nodes. This is not read-only: it opens every port of every pod in the namespace, including Kafka's
# produce and admin APIs.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: highwater-cli-connect
rules:
  - apiGroups: [""]
    resources: [pods/portforward]
    verbs: [get, create]
---
# Changes specs, for restart and rebalance. The server-side dry runs of plan -f need the same verbs as an apply.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: highwater-cli-operate
rules:
  - apiGroups: [replication.highwater.dev]
    resources: [hwreplicasets, topics, partitions]
    verbs: [create, patch]
  - apiGroups: [""]
    resources: [services, configmaps]
    verbs: [get]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get]
