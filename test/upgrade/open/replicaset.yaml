# A cluster that came from 0.4.0: it admits anonymous clients, and that upgrade was never finalized.
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata:
  name: logs
spec:
  clientAccess: Open
  formatVersion: 4
  replicas: 3
  quorum:
    voters: 3
    mode: Dedicated
    storage:
      size: 1Gi
    # Frequent snapshots, so that upgraded nodes start from one that the baseline wrote.
    snapshots:
      maxInterval: 5s
  storage:
    size: 1Gi
  defaults:
    replicaLagTimeMax: 10s
