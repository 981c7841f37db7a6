# A cluster whose volumes Apache Kafka can read. It rejects the metadata/meta.properties of a finalized one.
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata:
  name: logs
spec:
  formatVersion: 4
  clientAccess: Open
  replicas: 3
  quorum:
    voters: 3
    mode: Dedicated
    storage:
      size: 1Gi
  storage:
    size: 1Gi
