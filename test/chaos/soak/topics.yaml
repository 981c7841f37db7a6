# The soak test writes to every topic in this file, and derives what may be removed from the committed configs.
#
# orders has size retention, and is read by the consumer groups.
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata:
  name: orders
spec:
  replicaSetRef:
    name: logs
  replicationFactor: 3
  retention:
    size: 128Ki
  config:
    segment.ms: 5000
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
# Time retention.
apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata:
  name: events
spec:
  replicaSetRef:
    name: logs
  partitions: 2
  replicationFactor: 3
  retention:
    time: 30s
  config:
    segment.ms: 5000
---
# Only max.compaction.lag.ms rolls its segments.
apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata:
  name: table
spec:
  replicaSetRef:
    name: logs
  partitions: 2
  replicationFactor: 3
  config:
    cleanup.policy: compact
    delete.retention.ms: 3000
    max.compaction.lag.ms: 10000
---
# Compaction competes with both kinds of retention, and with the flush journal.
apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata:
  name: sessions
spec:
  replicaSetRef:
    name: logs
  partitions: 2
  replicationFactor: 3
  retention:
    time: 2m
    size: 96Ki
  config:
    cleanup.policy: compact,delete
    delete.retention.ms: 3000
    flush.messages: 1
    min.cleanable.dirty.ratio: "0.1"
    segment.ms: 3000
---
# Retention and DeleteRecords act on records that only the bucket has.
apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata:
  name: archive
spec:
  replicaSetRef:
    name: logs
  partitions: 2
  replicationFactor: 3
  retention:
    time: 1m
  tiering:
    localRetention:
      time: 1s
  config:
    segment.ms: 3000
