# The topic payments with 6 partitions. Writes with acks=all require 2 of a partition's 3 replicas to be in sync.
apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata:
  name: payments
spec:
  replicaSetRef:
    name: logs
  partitions: 6
  replicationFactor: 3
  retention:
    time: 7d
