apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata:
  name: orders
spec:
  replicaSetRef:
    name: logs
  partitions: 6
  replicationFactor: 3
  retention:
    time: 7d
    size: 10Gi
