apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata:
  name: producer
spec:
  replicaSetRef:
    name: logs
  authentication:
    type: Password
  acls:
    - resource: {type: Topic, name: orders}
      operations: [Write]
  quotas:
    producerByteRate: 20Mi
---
apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata:
  name: consumer
spec:
  replicaSetRef:
    name: logs
  authentication:
    type: Certificate
  acls:
    - resource: {type: Topic, name: archive}
      operations: [Read]
    - resource: {type: Group, name: "*"}
      operations: [Read]
---
apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata:
  name: admin
spec:
  replicaSetRef:
    name: logs
  authentication:
    type: Password
  acls:
    - resource: {type: Topic, name: "*"}
      operations: [All]
    - resource: {type: Group, name: "*"}
      operations: [All]
    - resource: {type: TransactionalID, name: ledger}
      operations: [Write]
    - resource: {type: Cluster}
      operations: [All]
