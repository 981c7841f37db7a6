# No durability setting is specified.
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata:
  name: logs
spec:
  replicas: 3
  clientAccess: Open
  quorum:
    voters: 1
  storage:
    size: 1Gi
  defaults:
    replicaLagTimeMax: 4s
---
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: orders
spec:
  replicaSetRef:
    name: logs
  replicationFactor: 3
