# Its replication factor changes; the nodes are the operator's choice.
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: orders
spec:
  replicaSetRef:
    name: logs
  replicationFactor: 2
