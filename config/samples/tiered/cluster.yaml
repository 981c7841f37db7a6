# A cluster with tiered storage and a backup, for highwater dev. In production, replace the PVC and the provider Directory with
# a bucket:
#   tieredStorage:
#     provider: S3
#     bucket: acme-kafka
#     prefix: prod/logs
#     region: eu-west-1
#     credentialsSecretRef: {name: bucket}   # or a workload identity through pods.serviceAccountName
#
# To restore the cluster, apply this file in another namespace with a new prefix and `restore: {from: {prefix: logs}}`.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: bucket
spec:
  # In highwater dev, all PVCs of this class that have the same name share one directory, which outlives their namespaces.
  storageClassName: shared
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 100Gi
---
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata:
  name: logs
spec:
  replicas: 3
  quorum:
    voters: 3
    mode: Combined
  storage:
    size: 1Gi
  tieredStorage:
    provider: Directory
    bucket: bucket
    prefix: logs
    backup:
      # Shortened so that the recovery point is easy to observe. The default is 5m.
      interval: 30s
---
apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata:
  name: events
spec:
  replicaSetRef:
    name: logs
  partitions: 3
  replicationFactor: 3
  retention:
    time: 365d
  tiering:
    localRetention:
      size: 16Mi
  config:
    # Only closed segments leave the volume.
    segment.bytes: 4194304
