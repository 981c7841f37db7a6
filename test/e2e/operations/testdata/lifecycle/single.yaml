# The smallest ReplicaSet: 1 voter and 1 broker.
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata: {name: logs}
spec:
  clientAccess: Open
  replicas: 1
  quorum: {voters: 1, mode: Dedicated, storage: {size: 1Gi}}
  storage: {size: 1Gi}
  resources: {requests: {cpu: 50m, memory: 64Mi}}
---
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata: {name: orders}
spec: {replicaSetRef: {name: logs}, replicationFactor: 1}
