# Every append is flushed, so that the flush panels have data.
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: orders
spec:
  replicaSetRef:
    name: logs
  assignment: [0, 1, 2]
  minInSyncReplicas: 2
  config:
    flush.messages: 1
---
# Goes offline with broker 2.
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: archive
spec:
  replicaSetRef:
    name: logs
  assignment: [2]
  minInSyncReplicas: 1
