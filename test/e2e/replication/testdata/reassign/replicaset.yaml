# Three voters and four data nodes, so that all replicas of a partition can be elsewhere.
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata:
  name: logs
spec:
  clientAccess: Open
  replicas: 4
  quorum:
    voters: 3
    mode: Dedicated
    storage:
      size: 1Gi
  storage:
    size: 1Gi
  defaults:
    minInSyncReplicas: 1 # The specs stop one of 2 replicas.
    replicaLagTimeMax: 4s
