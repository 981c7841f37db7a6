---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: highwater-operator
rules:
- apiGroups:
  - ""
  resources:
  - configmaps
  - secrets
  - services
  verbs:
  - create
  - delete
  - get
  - list
  - update
  - watch
- apiGroups:
  - ""
  resources:
  - namespaces
  verbs:
  - get
  - watch
- apiGroups:
  - ""
  resources:
  - nodes
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - watch
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - update
  - watch
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
- apiGroups:
  - gateway.networking.k8s.io
  resources:
  - gateways
  verbs:
  - get
- apiGroups:
  - gateway.networking.k8s.io
  resources:
  - tlsroutes
  verbs:
  - create
  - delete
  - get
  - list
  - update
- apiGroups:
  - networking.k8s.io
  resources:
  - networkpolicies
  verbs:
  - create
  - delete
  - get
  - list
  - update
  - watch
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets
  verbs:
  - create
  - delete
  - get
  - list
  - update
  - watch
- apiGroups:
  - replication.highwater.dev
  resources:
  - hwreplicasets
  - topics
  verbs:
  - get
  - list
  - patch
  - watch
- apiGroups:
  - replication.highwater.dev
  resources:
  - hwreplicasets/finalizers
  - hwusers/finalizers
  - mirrors/finalizers
  - topics/finalizers
  verbs:
  - update
- apiGroups:
  - replication.highwater.dev
  resources:
  - hwreplicasets/status
  - hwusers/status
  - mirrors/status
  - partitions/status
  - topics/status
  verbs:
  - patch
- apiGroups:
  - replication.highwater.dev
  resources:
  - hwusers
  - partitions
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - watch
- apiGroups:
  - replication.highwater.dev
  resources:
  - mirrors
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - route.openshift.io
  resources:
  - routes
  verbs:
  - create
  - delete
  - get
  - list
  - update
- apiGroups:
  - route.openshift.io
  resources:
  - routes/custom-host
  verbs:
  - create
  - update
