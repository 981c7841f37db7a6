// Package offsetstopic has the name and settings of the topic that stores consumer groups and their offsets. A broker
// creates the topic, and the operator adapts it to the size of the cluster.
package offsetstopic

const (
	// Name is the same as in Kafka.
	Name = "__consumer_offsets"
	// Partitions is Kafka's default. It can never change, because a group's partition follows from its id.
	Partitions = 50
	// ReplicationFactor is lowered to the number of registered brokers. The operator raises it as brokers are added.
	ReplicationFactor = 3
	// MinISR applies with the full replication factor, unless a min ISR is configured. With 1, a single disk fault can
	// lose acknowledged commits; with fewer replicas, 2 would stop commits whenever a broker restarts. A broker sets it
	// when it creates the topic, and the operator when it raises the factor.
	MinISR = "2"
	// SegmentBytes bounds the records that are not compacted: what a failover reads, and what 50 partitions take of a
	// small volume. Kafka uses 100 MiB.
	SegmentBytes = 4 << 20
)
