# The cluster of cluster/replicaset.yaml, with an S3 bucket and the shortest replicaLagTimeMax that allows relaying. The test
# fills in the variables.
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata:
  name: logs
spec:
  clientAccess: Open
  replicas: 5
  quorum:
    voters: 3
    mode: Dedicated
    storage:
      size: 1Gi
  storage:
    size: 1Gi
  pods:
    env:
      - {name: AWS_EC2_METADATA_DISABLED, value: "true"}
  rack:
    topologyKey: topology.kubernetes.io/zone
    clientZones:
      - {cidr: 127.0.0.0/8, zone: zone-0}
  defaults:
    flush: PageCache
    replicaLagTimeMax: ${LAG_TIME}
  tieredStorage:
    provider: S3
    endpoint: ${ENDPOINT}
    pathStyle: true
    bucket: ${BUCKET}
    prefix: ${PREFIX}
    credentialsSecretRef:
      name: ${SECRET}
    deletionDelay: 10s
    backup:
      interval: 5s
