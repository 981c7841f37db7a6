# Partition 0 of the topic orders. Writes with acks=all require 2 of its 3 replicas to be in sync.
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: orders
spec:
  replicaSetRef:
    name: logs
  replicationFactor: 3
  minInSyncReplicas: 2
