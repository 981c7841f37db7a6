# Reads the objects. With this role alone, status and partition show what the operator reports.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: highwater-cli-view
rules:
  - apiGroups: [replication.highwater.dev]
    resources: [hwreplicasets, topics, partitions, hwusers, mirrors]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [pods, persistentvolumeclaims]
    verbs: [get, list]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [list]
---
# Reaches the nodes, and reads the ConfigMap with their CA. This is not read-only: it opens every port of every pod in the
# namespace, including listeners without authentication. No role here grants access to a Secret: with spec.tls, add a Role
# for the viewer's Secret, as docs/cli.md shows.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: highwater-cli-connect
rules:
  - apiGroups: [""]
    resources: [pods/portforward]
    verbs: [get, create]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]
---
# Changes specs, for restart, rebalance, backup create and backup erase.
# The server-side dry runs of plan -f need the same verbs as an apply.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: highwater-cli-operate
rules:
  - apiGroups: [replication.highwater.dev]
    resources: [hwreplicasets, topics, partitions, hwusers, mirrors]
    verbs: [create, patch]
  - apiGroups: [""]
    resources: [services, configmaps]
    verbs: [get]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get]
