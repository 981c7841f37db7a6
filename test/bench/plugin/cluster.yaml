apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata: {name: logs}
spec: {replicas: 3, quorum: {voters: 3}, storage: {size: 10Gi}}
