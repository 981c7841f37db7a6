# Written throughout the upgrade.
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: orders
spec:
  replicaSetRef:
    name: logs
  replicationFactor: 3
  minInSyncReplicas: 2
---
# Written before the upgrade, across several segments.
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: archive
spec:
  replicaSetRef:
    name: logs
  replicationFactor: 3
  deletionPolicy: Delete
  retention:
    time: 168h
    size: 100Mi
  config:
    segment.bytes: "1048576"
---
# Written, compacted and trimmed by each version.
apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata:
  name: balances
spec:
  replicaSetRef:
    name: logs
  partitions: 3
  replicationFactor: 3
  deletionPolicy: Delete
  config:
    cleanup.policy: compact,delete
    segment.bytes: "1048576"
    min.cleanable.dirty.ratio: "0.01"
    delete.retention.ms: "1000"
