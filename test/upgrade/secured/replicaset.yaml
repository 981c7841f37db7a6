# The manifests in this directory must stay valid for 0.2.0.
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata:
  name: logs
spec:
  replicas: 3
  quorum:
    voters: 3
    mode: Dedicated
    storage:
      size: 1Gi
    # Frequent snapshots, so that each version starts from one that the other wrote.
    snapshots:
      maxInterval: 5s
  storage:
    size: 1Gi
  defaults:
    replicaLagTimeMax: 10s
  tls: {}
  authorization: {}
  listeners:
    - {name: scram, port: 9096, tls: true, authentication: [ScramSHA512]}
    - {name: mtls, port: 9097, tls: true, authentication: [Certificate]}
  networkPolicy: {}
