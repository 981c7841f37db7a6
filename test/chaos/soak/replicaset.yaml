# Three voters and five brokers, which keep little metadata so that its size can level off, with a bucket and a backup.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: bucket
spec:
  storageClassName: shared
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 10Gi
---
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata:
  name: logs
spec:
  clientAccess: Open
  replicas: 5
  quorum:
    voters: 3
    mode: Dedicated
    resources: # so that a change of spec.resources restarts only the brokers
      requests:
        cpu: 50m
    storage:
      size: 1Gi
    snapshots:
      maxNewRecordBytes: 128Ki
      retention:
        size: 512Ki
  storage:
    size: 1Gi
  defaults:
    flush: PageCache # as on separate hosts
    minInSyncReplicas: 2
    replicaLagTimeMax: 4s
  tieredStorage:
    provider: Directory
    bucket: bucket
    prefix: logs
    deletionDelay: 10s
    backup:
      interval: 5s
