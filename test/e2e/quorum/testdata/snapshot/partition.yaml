# One replicated log: topic orders, index 0. A write with acks=all needs two of its three replicas in sync.
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: orders
spec:
  replicaSetRef:
    name: logs
  replicationFactor: 3
  minInSyncReplicas: 2
