# A production cluster: 3 brokers and 3 dedicated voters, mutual TLS among them, and clients that must authenticate.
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
    mode: Dedicated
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
  defaults:
    # With 1, a single disk failure can lose acknowledged writes.
    minInSyncReplicas: 2
  # The operator issues and renews the certificates.
  tls: {}
  # A client may do only what the ACLs of its User allow.
  authorization: {}
  listeners:
    - name: tls
      port: 9096
      tls: true
      authentication: [ScramSHA512]
  # Only the nodes and the operator reach the ports for replication and the quorum.
  networkPolicy: {}
