apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata: {name: logs}
spec:
  replicas: 3
  quorum: {voters: 3}
  storage: {size: 10Gi}
  tenants: [{namespace: shop, prefix: shop., topics: {maxPartitions: 20000}, users: {maxUsers: 2}}]
---
apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata: {name: shop.app, namespace: shop}
spec:
  replicaSetRef: {name: logs, namespace: default}
  authentication: {type: Password}
  acls: [{resource: {type: Topic, name: shop., patternType: Prefixed}, operations: [Read, Write]}]
---
apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata: {name: rotated}
spec:
  replicaSetRef: {name: logs}
  authentication: {type: Password}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: team, namespace: shop}
rules:
- {apiGroups: [replication.highwater.dev], resources: [topics, hwusers], verbs: ["*"]}
- {apiGroups: ["", events.k8s.io], resources: [secrets, events], verbs: [get, list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: team, namespace: shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: team}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: team}]
