# The sample cluster, open to the anonymous clients of tests.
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
      maxNewRecordBytes: 20Mi
      maxInterval: 1h
  storage:
    size: 1Gi
  rebalance:
    afterScaleUp: true
  defaults:
    minInSyncReplicas: 2
    replicaLagTimeMax: 4s
    autoCreateTopics: true
