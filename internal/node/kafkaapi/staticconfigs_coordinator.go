package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// coordinatorConfigs lists the read-only broker configs of the group coordinator.
func coordinatorConfigs(image *metadata.Image) []brokerconfig.Static {
	return []brokerconfig.Static{
		brokerconfig.String("group.coordinator.rebalance.protocols", "classic,consumer", "classic,consumer,streams", "The supported group protocols.").As(kmsg.ConfigTypeList),
		brokerconfig.Int("group.max.size", group.MaxMembers, 1<<31-1, "The most members of a classic group."),
		brokerconfig.Int("group.consumer.max.size", group.MaxMembers, 1<<31-1, "The most members of a group that uses the consumer protocol."),
		brokerconfig.String("group.consumer.assignors", "uniform,range", "uniform,range", "The server-side assignors; the first is the default.").As(kmsg.ConfigTypeList),
		brokerconfig.Int("offset.metadata.max.bytes", group.MaxOffsetMetadataBytes, 4096, "The largest metadata of a committed offset."),
		brokerconfig.Int("offsets.topic.num.partitions", coordinatortopic.Partitions, 50, "The partition count with which __consumer_offsets is created."),
		brokerconfig.Int("offsets.topic.segment.bytes", coordinatortopic.SegmentBytes, 100<<20, "The segment size with which __consumer_offsets is created."),
		brokerconfig.Int("offsets.topic.replication.factor", coordinatorFactor(image), 3, "The target replication factor of __consumer_offsets: the number of brokers, up to 3.").As(kmsg.ConfigTypeShort),
	}
}

func coordinatorFactor(image *metadata.Image) int {
	return min(max(image.NumBrokers(), 1), coordinatortopic.ReplicationFactor)
}

// transactionConfigs lists the read-only broker configs of the transaction coordinator.
func (h *configHandler) transactionConfigs(image *metadata.Image) []brokerconfig.Static {
	limits := h.settings.Transactions()
	return []brokerconfig.Static{
		brokerconfig.Int(brokerconfig.TransactionMaxTimeout, limits.MaxTimeout.Milliseconds(),
			brokerconfig.DefaultTransactionMaxTimeout.Milliseconds(),
			"The longest timeout that a producer may set for its transactions."),
		brokerconfig.Int(brokerconfig.TransactionalIDExpiration, limits.IDExpiration.Milliseconds(),
			brokerconfig.DefaultTransactionalIDExpiration.Milliseconds(),
			"How long an unused transactional id is kept."),
		brokerconfig.Bool("transaction.partition.verification.enable", true, true, "A leader has the coordinator confirm a transaction before it appends its first batch."),
		brokerconfig.Int("transaction.state.log.num.partitions", coordinatortopic.Partitions, 50, "The partition count with which __transaction_state is created."),
		brokerconfig.Int("transaction.state.log.segment.bytes", coordinatortopic.SegmentBytes, 100<<20, "The segment size with which __transaction_state is created."),
		brokerconfig.Int("transaction.state.log.replication.factor", coordinatorFactor(image), 3, "The target replication factor of __transaction_state: the number of brokers, up to 3.").As(kmsg.ConfigTypeShort),
	}
}
