data:
  node.yaml: |
    clusterId: wQAAAAAAAAAAAAAAAAAAAA
    defaults:
      flush: Always
      minInSyncReplicas: 2
      replicaLagTimeMax: 4s
      replicationFactor: 3
      slowLeaderDetection: Disabled
    snapshots:
      maxInterval: 10m
      maxNewBytes: 1048576
      retentionAge: 24h
      retentionBytes: 8388608
    voters:
    - directoryId: 0QAAAAAAAAAAAAAAAAAD6A
      host: logs-1000.logs-nodes.team.svc
      id: 1000
      port: 9093
    - directoryId: 0QAAAAAAAAAAAAAAAAAD6Q
      host: logs-1001.logs-nodes.team.svc
      id: 1001
      port: 9093
    - directoryId: 0QAAAAAAAAAAAAAAAAAD6g
      host: logs-1002.logs-nodes.team.svc
      id: 1002
      port: 9093
metadata:
  labels:
    app.kubernetes.io/instance: logs
    app.kubernetes.io/managed-by: highwater-operator
    app.kubernetes.io/name: highwater
    replication.highwater.dev/replicaset: logs
  name: logs-nodes
  namespace: team
  ownerReferences:
  - apiVersion: replication.highwater.dev/v1alpha1
    blockOwnerDeletion: true
    controller: true
    kind: ReplicaSet
    name: logs
    uid: 0b7b7d2c-5a8e-4d3c-9a55-1f0de4f3c001
