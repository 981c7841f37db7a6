# A cluster with 3 brokers and 3 dedicated voters (KRaft controllers). The Secret logs-admin has the first credentials.
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata:
  name: logs
spec:
  replicas: 3
  quorum:
    voters: 3
  storage:
    # Segments scale to this size. Set retention.size on Topics to keep the volume from filling.
    size: 1Gi
  rebalance:
    # Move replicas to new brokers when replicas is increased.
    afterScaleUp: true
  defaults:
    # Shortened so that ISR changes are easy to observe. Use the default of 30s in production.
    replicaLagTimeMax: 4s
    # Kafka clients create a topic by using it. Omit this to require explicit creation.
    autoCreateTopics: true
