# The status checker compares MinISRSatisfied with acks=all writes to these partitions.
#
# Any broker's fault stops the writes to probe-all, so its replicas flap for most of the run.
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: probe-all
spec:
  replicaSetRef:
    name: logs
  replicationFactor: 5
  minInSyncReplicas: 5
  retention:
    time: 30s
  config:
    segment.ms: 15000
---
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: probe-majority
spec:
  replicaSetRef:
    name: logs
  replicationFactor: 3
  retention:
    time: 30s
  config:
    segment.ms: 15000
