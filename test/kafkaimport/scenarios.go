package main

import "fmt"

// scenario is one run of the command and its expected result.
type scenario struct {
	name, listener, properties string
	stdout, stderr             string // stderr is a part of the output
	code                       int
}

const (
	auditLog = `---
apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata:
  name: audit-log-43dfe72b74
spec:
  partitions: 1
  replicaSetRef:
    name: logs
  replicationFactor: 1
  retention:
    time: 30d
  topic: Audit_Log
`
	orders = `---
apiVersion: replication.highwater.dev/v1alpha1
kind: Topic
metadata:
  name: orders
spec:
  config:
    compression.type: zstd
  partitions: 12
  replicaSetRef:
    name: logs
  replicationFactor: 1
  retention:
    time: 1d
`
	users = `---
apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata:
  name: admin
spec:
  authentication:
    passwordSecretRef:
      name: admin-password
    type: Password
  replicaSetRef:
    name: logs
---
apiVersion: replication.highwater.dev/v1alpha1
kind: User
metadata:
  name: viewer
spec:
  acls:
  - operations:
    - Describe
    resource:
      name: '*'
      type: Topic
  - operations:
    - DescribeConfigs
    resource:
      name: orders
      type: Topic
  - operations:
    - Write
    resource:
      name: flink-
      patternType: Prefixed
      type: TransactionalID
  authentication:
    type: External
  replicaSetRef:
    name: logs
`
	findings = `note: topic __strimzi_store_topic: skipped: the topic is internal to the source cluster
note: cluster: records and committed offsets are not copied; create a Mirror for them
note: topic Audit_Log: the name is not a valid and unique object name, so the Topic has a derived name and sets spec.topic
note: User:admin: it has no ACLs; with spec.authorization, the ReplicaSet allows it nothing unless it is one of the superUsers
warning: cluster: the source brokers have auto.create.topics.enable=true, and Highwater defaults to false; set it in the ReplicaSet's spec.config
warning: cluster: the source brokers have transaction.max.timeout.ms=3600000; set the ReplicaSet's spec.transactions.maxTimeout to 1h
warning: client-id=batch: the quota is not imported, because it is not that of one user; set it with kafka-configs
warning: User:admin: Kafka does not disclose passwords; create the Secret admin-password with this user's password under the key "password" and the label replication.highwater.dev/password-source=true, or pass --generate-passwords
warning: User:viewer: the User has the type External, so it needs credentials: a certificate from a listener's clientCA, a password from kafka-configs, or another type before you apply it
Converted 2 topics and 2 users with 5 warnings.
`
)

func mutualTLS(format string) string {
	return fmt.Sprintf("security.protocol=SSL\nssl.truststore.location=ca.%[1]s\nssl.truststore.password=%[2]s\nssl.keystore.location=key.%[1]s\nssl.keystore.password=%[2]s\n", format, password)
}

func saslOverTLS(mechanism, user, password string) string {
	return fmt.Sprintf("security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location=ca.pem\nsasl.mechanism=%s\nsasl.jaas.config=LoginModule required username=%q password=%q;\n", mechanism, user, password)
}

var scenarios = []scenario{
	{"plaintext", "PLAINTEXT", "", auditLog + orders + users, findings, 4},
	{"mutual TLS with PKCS12", "SSL", mutualTLS("p12"), auditLog + orders + users, findings, 4},
	{"mutual TLS with JKS", "SSL", mutualTLS("jks"), auditLog + orders + users, findings, 4},
	{"PLAIN", "SASL_SSL", saslOverTLS("PLAIN", "admin", password), auditLog + orders + users, findings, 4},
	{"SCRAM-SHA-256", "SASL_SSL", saslOverTLS("SCRAM-SHA-256", "admin", password), auditLog + orders + users, findings, 4},
	{"SCRAM-SHA-512", "SASL_SSL", saslOverTLS("SCRAM-SHA-512", "admin", password), auditLog + orders + users, findings, 4},
	{"missing permission", "SASL_SSL", saslOverTLS("PLAIN", "viewer", password), orders, "topic Audit_Log: skipped: not authorized to read its configs", 4},
	{"wrong password", "SASL_SSL", saslOverTLS("SCRAM-SHA-512", "admin", password+"2"), "", "Check the user name, the password", 1},
	{"unknown CA", "SSL", "security.protocol=SSL", "", "has the cluster's CA certificate", 1},
	{"plaintext to a TLS listener", "SSL", "", "", "If the listener needs TLS or SASL", 1},
	{"TLS to a plaintext listener", "PLAINTEXT", mutualTLS("p12"), "", "a matching security.protocol", 1},
	{"no SASL on a SASL listener", "SASL_SSL", mutualTLS("p12"), "", "a matching security.protocol", 1},
}
