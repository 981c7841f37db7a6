# Three voters and three data nodes that take a snapshot of the metadata after each half a mebibyte and keep two, so that
# a node that is away for a few seconds is behind them.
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
  defaults:
    replicaLagTimeMax: 4s
