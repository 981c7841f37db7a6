apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata: {name: shop.carts, namespace: shop}
spec:
  replicaSetRef: {name: logs, namespace: default}
  partitions: 6
  replicationFactor: 3
