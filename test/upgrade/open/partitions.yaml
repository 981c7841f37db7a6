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
