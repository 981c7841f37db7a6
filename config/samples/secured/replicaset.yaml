# A production cluster: 3 brokers and 3 dedicated voters, with resources and a NetworkPolicy.
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata:
  name: logs
spec:
  replicas: 3
  resources:
    requests:
      cpu: "1"
      memory: 2Gi
    limits:
      memory: 2Gi
  storage:
    size: 100Gi
  quorum:
    voters: 3
    resources:
      requests:
        cpu: 250m
        memory: 512Mi
      limits:
        memory: 512Mi
    storage:
      size: 5Gi
  rebalance:
    afterScaleUp: true
  # Only the nodes and the operator reach the ports for replication and the quorum.
  networkPolicy: {}
