// Package brokerconfig defines what Kafka's broker and group configs mean in Highwater: which a ReplicaSet's spec may
// have, which the metadata log stores for one broker, the cluster (KIP-226) or a group (KIP-848), and how DescribeConfigs
// reports them.
package brokerconfig
