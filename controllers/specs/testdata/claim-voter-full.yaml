metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
    replication.highwater.dev/cluster-id: wQAAAAAAAAAAAAAAAAAAAA
    replication.highwater.dev/directory-id: 0QAAAAAAAAAAAAAAAAAD6A
    replication.highwater.dev/explicit-storage-class: "true"
    replication.highwater.dev/first-voters: "3"
    replication.highwater.dev/namespace: team
    replication.highwater.dev/retention: Delete
  labels:
    app.kubernetes.io/component: voter
    app.kubernetes.io/instance: logs
    app.kubernetes.io/managed-by: highwater-operator
    app.kubernetes.io/name: highwater
    replication.highwater.dev/node-id: "1000"
    replication.highwater.dev/replicaset: logs
    replication.highwater.dev/replicaset-uid: 0b7b7d2c-5a8e-4d3c-9a55-1f0de4f3c001
    replication.highwater.dev/role: voter
  name: data-logs-1000
  namespace: team
spec:
  accessModes:
  - ReadWriteOnce
  resources:
    requests:
      storage: 2Gi
  storageClassName: fast
status: {}
