# The explicit assignment makes broker 0 the leader. Small snapshots and little retention let a node fall behind quickly.
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata:
  name: logs
spec:
  clientAccess: Open
  replicas: 3
  quorum:
    voters: 3
    storage:
      size: 1Gi
    snapshots:
      maxNewRecordBytes: 512Ki
      retention:
        size: 1Ki
  storage:
    size: 1Gi
  defaults:
    minInSyncReplicas: 2
    replicaLagTimeMax: 4s
---
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: orders
spec:
  replicaSetRef:
    name: logs
  assignment: [0, 1, 2]
