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
spec:
  clusterIP: None
  ports:
  - name: controller
    port: 9093
    protocol: TCP
    targetPort: 9093
  - name: internal
    port: 9094
    protocol: TCP
    targetPort: 9094
  - name: external
    port: 9092
    protocol: TCP
    targetPort: 9092
  - appProtocol: tcp
    name: http
    port: 9095
    protocol: TCP
    targetPort: 9095
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: highwater
    replication.highwater.dev/replicaset: logs
status:
  loadBalancer: {}
