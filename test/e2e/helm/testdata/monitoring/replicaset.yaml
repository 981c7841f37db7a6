apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: bucket
spec:
  storageClassName: shared
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 1Gi
---
# Frequent snapshots and a slow reassignment, so that both last for several scrapes.
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata:
  name: logs
spec:
  clientAccess: Open
  replicas: 3
  quorum:
    voters: 3
    mode: Dedicated
    storage:
      size: 1Gi
    snapshots:
      maxNewRecordBytes: 512Ki
      retention:
        size: 1Ki
  storage:
    size: 1Gi
  tieredStorage:
    provider: Directory
    bucket: bucket
    prefix: logs
    backup:
      interval: 10s
  reassignment:
    maxBytesPerSecond: 512Ki
  defaults:
    minInSyncReplicas: 2
    replicaLagTimeMax: 4s
