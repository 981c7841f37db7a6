# Topic orders, four partitions, under all of the load; and topic small, whose whole history is checked for one order.
# Both are tiered, so a reader that begins at offset 0 gets all but the last few seconds from the bucket.
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: orders
spec:
  replicaSetRef:
    name: logs
  replicationFactor: 3
  minInSyncReplicas: 2
  tiering:
    localRetention:
      time: 1s
  config:
    segment.ms: 3000
---
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: orders-1
spec:
  replicaSetRef:
    name: logs
  topic: orders
  index: 1
---
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: orders-2
spec:
  replicaSetRef:
    name: logs
  topic: orders
  index: 2
---
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: orders-3
spec:
  replicaSetRef:
    name: logs
  topic: orders
  index: 3
---
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: small
spec:
  replicaSetRef:
    name: logs
  replicationFactor: 3
  minInSyncReplicas: 2
  tiering:
    localRetention:
      time: 1s
  config:
    segment.ms: 3000
