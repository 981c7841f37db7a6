# Three voters and five data nodes.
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
    storage:
      size: 1Gi
  storage:
    size: 1Gi
  defaults:
    flush: PageCache # as on separate hosts
    replicaLagTimeMax: 4s
