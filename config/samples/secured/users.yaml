# Each User gets a Secret with its name, which holds a generated password and a complete client configuration.
apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata:
  name: orders-producer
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
  name: orders-consumer
spec:
  replicaSetRef:
    name: logs
  authentication:
    type: Password
  acls:
    - resource: {type: Topic, name: orders}
      operations: [Read]
    - resource: {type: Group, name: orders-, patternType: Prefixed}
      operations: [Read]
---
# For Kafka's command-line tools and kubectl highwater. Do not give it to applications.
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
    - resource: {type: Cluster}
      operations: [Describe, Alter, DescribeConfigs, AlterConfigs]
