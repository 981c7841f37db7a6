package kafkaapi

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// staticConfigs lists the broker configs of Kafka that have an equivalent in the node's configuration. In each entry, the
// value in effect precedes Kafka's default.
func (h *configHandler) staticConfigs(image *metadata.Image) []brokerconfig.Static {
	return slices.Concat(h.identityConfigs(), h.topicHandlingConfigs(), h.replicationConfigs(), h.requestConfigs(), coordinatorConfigs(image), h.transactionConfigs(image))
}

func (h *configHandler) identityConfigs() []brokerconfig.Static {
	roles, dir := "broker", h.cfg.DataDir
	if h.cfg.Voter {
		roles += ",controller"
	}
	if absolute, err := filepath.Abs(dir); err == nil {
		dir = absolute
	}
	listeners := h.advertisedListeners()
	return []brokerconfig.Static{
		brokerconfig.Int("node.id", h.cfg.NodeID, -1, "The id of this node."),
		brokerconfig.Int("broker.id", h.cfg.NodeID, -1, "The same as node.id."),
		brokerconfig.String("broker.rack", h.cfg.Rack, "", "The rack of this broker."),
		brokerconfig.String("process.roles", roles, "", "The roles of this node.").As(kmsg.ConfigTypeList),
		brokerconfig.String("log.dirs", dir, "", "The data directory."),
		brokerconfig.String("advertised.listeners", listeners, "", "The addresses at which brokers and clients reach this broker."),
		brokerconfig.String("inter.broker.listener.name", string(wire.Internal), "", "The listener for replication."),
		brokerconfig.String("controller.listener.names", string(wire.Controller), "", "The listener of the metadata quorum."),
	}
}

func (h *configHandler) topicHandlingConfigs() []brokerconfig.Static {
	live := h.settings.Current()
	return []brokerconfig.Static{
		brokerconfig.Bool("auto.create.topics.enable", live.AutoCreateTopics, true, "Whether a Metadata request can create the topics that it names."),
		brokerconfig.Int("num.partitions", cmp.Or(live.DefaultPartitions, h.cfg.DefaultPartitions), 1, "The default partition count of new topics."),
		brokerconfig.Int("default.replication.factor", cmp.Or(live.DefaultReplicationFactor, h.cfg.DefaultReplicationFactor), 1, "The default replication factor of new topics."),
		brokerconfig.Bool("delete.topic.enable", true, true, "Whether clients can delete topics."),
		brokerconfig.Bool("log.cleaner.enable", true, true, "Whether logs can be compacted."),
		brokerconfig.NodeDefault(brokerconfig.CleanerRate, cmp.Or(h.cfg.CleanerIOBytes, brokerconfig.Unlimited)),
		brokerconfig.NodeDefault(brokerconfig.CleanerBackoff, h.cfg.Timing.CleanerInterval.Milliseconds()),
		brokerconfig.Int("log.retention.hours", 168, 168, "The built-in default of log.retention.ms, which takes precedence."),
		brokerconfig.Int("log.roll.hours", 168, 168, "The built-in default of log.roll.ms, which takes precedence."),
		brokerconfig.Long("log.retention.check.interval.ms", replicas.RetentionInterval.Milliseconds(), 300_000, "The interval between retention checks."),
		brokerconfig.NodeDefault(brokerconfig.ProducerIDExpiration, cmp.Or(h.cfg.ProducerIDExpiration, config.DefaultProducerIDExpiration).Milliseconds()),
		brokerconfig.Bool("remote.log.storage.system.enable", h.cfg.TieredStorage, false, "Whether tiered storage is available."),
	}
}

func (h *configHandler) replicationConfigs() []brokerconfig.Static {
	timing := h.cfg.Timing
	return []brokerconfig.Static{
		brokerconfig.Bool("auto.leader.rebalance.enable", h.cfg.BalanceInterval >= 0, true, "Whether leadership returns to preferred replicas automatically."),
		brokerconfig.Bool("controlled.shutdown.enable", true, true, "Whether a broker hands over its leaderships before it stops."),
		brokerconfig.Int("broker.heartbeat.interval.ms", timing.HeartbeatInterval.Milliseconds(), 2000, "The interval between heartbeats to the controller."),
		brokerconfig.Int("broker.session.timeout.ms", timing.SessionTimeout.Milliseconds(), 9000, "How long a broker can be silent before it is fenced."),
		brokerconfig.Long("replica.lag.time.max.ms", h.cfg.ReplicaLagTimeMax.Milliseconds(), 30_000, "How long a follower can lag before it leaves the ISR."),
		brokerconfig.Int("replica.fetch.wait.max.ms", timing.FetchMaxWait.Milliseconds(), 500, "How long a leader can delay an empty replica fetch."),
		brokerconfig.Int("num.recovery.threads.per.data.dir", max(h.cfg.RecoveryThreads, 1), 2, "How many logs are opened concurrently, except new and small ones."),
	}
}

func (h *configHandler) requestConfigs() []brokerconfig.Static {
	return []brokerconfig.Static{
		brokerconfig.Int("socket.request.max.bytes", min(wire.DefaultMaxRequestBytes, h.memory.Clients.Bodies.Largest()), 100<<20, "The largest Produce request."),
		brokerconfig.Long("connections.max.idle.ms", wire.DefaultIdleTimeout.Milliseconds(), 600_000, "How long an idle connection stays open."),
		brokerconfig.Int("fetch.max.bytes", fetchMaxBytes, 55<<20, "The most record bytes in a Fetch response."),
		brokerconfig.Int("max.incremental.fetch.session.cache.slots", replication.DefaultSessionSlots, 1000, "The most fetch sessions."),
		brokerconfig.Int("max.request.partition.size.limit", maxDescribedPartitions, 2000, "The most partitions in a DescribeTopicPartitions response."),
	}
}
