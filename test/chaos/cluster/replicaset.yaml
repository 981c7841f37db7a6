# Three voters and five data nodes, with a bucket and a backup.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: bucket
spec:
  storageClassName: shared
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 10Gi
---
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
  rack:
    topologyKey: topology.kubernetes.io/zone
    clientZones: # so that the consumers, which set no rack, read from followers
      - {cidr: 127.0.0.0/8, zone: zone-0}
  defaults:
    flush: PageCache # as on separate hosts
    replicaLagTimeMax: 4s
  tieredStorage:
    provider: Directory
    bucket: bucket
    prefix: logs
    deletionDelay: 10s
    backup:
      interval: 5s
