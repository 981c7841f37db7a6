// Package coordinatortopic has the names and settings of the topics in which coordinators store their state. A broker creates
// each when a client first needs it, and the operator adapts it to the size of the cluster.
//
// Other packages read a topic's Descriptor instead of comparing its name; users_test.go checks that.
package coordinatortopic

import "github.com/highwater-io/highwater/pkg/metadata"

// The names are Kafka's.
const (
	// Offsets stores consumer groups and their offsets.
	Offsets = "__consumer_offsets"
	// Transactions stores transactional ids.
	Transactions = "__transaction_state"
)

const (
	// Partitions is Kafka's default. It can never change, because an id's partition follows from its hash.
	Partitions = 50
	// ReplicationFactor is lowered to the number of registered brokers. The operator raises it as brokers are added.
	ReplicationFactor = 3
	// SegmentBytes bounds the records that are not compacted: what a failover reads, and what 50 partitions take of a
	// small volume. Kafka uses 100 MiB.
	SegmentBytes = 4 << 20
)

// TransactionsEnabled reports whether clients may use transactions. Earlier releases would expose aborted records, so a cluster
// needs a transaction.version above 0, which those releases cannot join. One that has Kafka's transactions serves them at any
// level, or the open ones would never end.
func TransactionsEnabled(image *metadata.Image) bool {
	return Of(Transactions).Enabled(image)
}

// TransactionsFromKafka reports whether the cluster has transactions at level 0, which Highwater does not start by itself. An
// earlier release may have stored its logs.
func TransactionsFromKafka(image *metadata.Image) bool {
	_, exists := image.Topic(Transactions)
	return exists && image.Feature(metadata.FeatureTransaction) == 0
}
