# A secured cluster in 3 zones, with topics of its own and a tenant.
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata: {name: logs}
spec:
  replicas: 3
  quorum: {voters: 3}
  storage: {size: 1Gi}
  rack:
    topologyKey: topology.kubernetes.io/zone
    clientZones: [{cidr: 127.0.0.0/8, zone: zone-0}]
  tenants:
    - {namespace: shop, prefix: shop., topics: {maxPartitions: 100}, users: {maxUsers: 10}}
---
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata: {name: orders}
spec: {replicaSetRef: {name: logs}, assignment: [1, 0, 2]}
---
apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata: {name: payments}
spec: {replicaSetRef: {name: logs}, partitions: 6, replicationFactor: 3}
---
apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata: {name: clicks}
spec: {replicaSetRef: {name: logs}, partitions: 18, replicationFactor: 2, minInSyncReplicas: 1}
---
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata: {name: shop.carts, namespace: shop}
spec: {replicaSetRef: {name: logs, namespace: default}, partitions: 4, replicationFactor: 3}
---
apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata: {name: shop.checkout, namespace: shop}
spec:
  replicaSetRef: {name: logs, namespace: default}
  authentication: {type: Password}
  acls:
    - resource: {type: Topic, name: shop., patternType: Prefixed}
      operations: [Read, Write]
    - resource: {type: Group, name: shop., patternType: Prefixed}
      operations: [Read]
---
# The Kubernetes user shopper may use the tenant's credentials and find the cluster, but may not read its viewer certificate.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: find-cluster}
rules:
  - {apiGroups: [replication.highwater.dev, ""], resources: [hwreplicasets, pods, configmaps], verbs: [get, list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: shopper}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: find-cluster}
subjects: [{kind: User, name: shopper}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: shopper, namespace: shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: User, name: shopper}]
