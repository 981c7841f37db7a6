# Copies all topics and group offsets of another cluster into the ReplicaSet logs. See docs/mirrors.md. It needs 2 Secrets:
#   kubectl create secret generic kafka-ca --from-file=ca.crt
#   kubectl create secret generic kafka-mirror --from-file=password
#   kubectl label secret kafka-mirror replication.highwater.dev/mirror-source=true
apiVersion: replication.highwater.dev/v1alpha1
kind: Mirror
metadata:
  name: kafka
spec:
  replicaSetRef:
    name: logs
  source:
    bootstrapServers: ["kafka.example.com:9093"]
    tls:
      ca: {name: kafka-ca}
    sasl:
      mechanism: ScramSHA512
      username: mirror
      passwordSecretRef: {name: kafka-mirror}
  topics:
    include: [".*"]
