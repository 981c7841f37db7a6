package brokerconfig

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// The configs of a broker's background work.
const (
	CleanerBackoff       = "log.cleaner.backoff.ms"
	CleanerRate          = "log.cleaner.io.max.bytes.per.second"
	ProducerIDExpiration = "producer.id.expiration.ms"
	trafficWindow        = "highwater.traffic.window.ms"
)

// DeletionGrace is how long the deletion of a topic can be undone.
const DeletionGrace = "highwater.topic.deletion.grace.ms"

// The configs of the group coordinator.
const (
	OffsetsRetention      = "offsets.retention.minutes"
	offsetsRetentionCheck = "offsets.retention.check.interval.ms"
	initialRebalanceDelay = "group.initial.rebalance.delay.ms"
	minClassicSession     = "group.min.session.timeout.ms"
	maxClassicSession     = "group.max.session.timeout.ms"
	consumerSession       = "group.consumer.session.timeout.ms"
	minConsumerSession    = "group.consumer.min.session.timeout.ms"
	maxConsumerSession    = "group.consumer.max.session.timeout.ms"
	consumerHeartbeat     = "group.consumer.heartbeat.interval.ms"
	minConsumerHeartbeat  = "group.consumer.min.heartbeat.interval.ms"
	maxConsumerHeartbeat  = "group.consumer.max.heartbeat.interval.ms"
)

// scope is where a setting can be set, and when DescribeConfigs lists it.
type scope int

const (
	// brokerScope settings can be set for the cluster and for one broker.
	brokerScope scope = iota + 1
	// hiddenScope is brokerScope for a setting that DescribeConfigs lists only while it is set.
	hiddenScope
	// groupScope settings can be set only for the cluster, because a coordinator moves between brokers. Kafka needs a
	// restart to change them.
	groupScope
)

// setting is a config that the metadata log can store, other than a topic default.
type setting struct {
	valueType
	scope     scope
	byDefault int64
	doc       string
}

// settings has a row for each live setting. With a row, spec.config and Kafka's tools can set it, DescribeConfigs
// reports it, a restore keeps it, and Number reads it.
var settings = withShareSettings(map[string]setting{
	CleanerBackoff: {
		longFrom(0), brokerScope, 15_000,
		"The interval between searches for logs to compact. It is at least 100 ms and at most 1 hour.",
	},
	CleanerRate: {
		valueType{kind: kmsg.ConfigTypeDouble, min: 1}, brokerScope, Unlimited,
		"Bytes per second that compaction reads and writes. It is at least 64 KiB.",
	},
	ProducerIDExpiration: {
		intFrom(1), brokerScope, 86_400_000,
		"How long a partition remembers an idle producer.",
	},
	FollowerRate: {
		longFrom(0), hiddenScope, Unlimited,
		"Bytes per second that a broker fetches for the lagging replicas in follower.replication.throttled.replicas.",
	},
	LeaderRate: {
		longFrom(0), hiddenScope, Unlimited,
		"Bytes per second that a broker sends to lagging followers of the replicas in " +
			"leader.replication.throttled.replicas.",
	},
	trafficWindow: {
		valueType{kmsg.ConfigTypeLong, 10_000, 86_400_000}, hiddenScope, 1_800_000,
		"The window over which brokers measure traffic for rebalancing. Only the cluster's value applies.",
	},
	DeletionGrace: {
		valueType{kmsg.ConfigTypeLong, 0, 365 * 86_400_000}, hiddenScope, 86_400_000,
		"How long brokers keep the replicas of a deleted topic, including those deleted earlier. 0 keeps none. " +
			"Only the cluster's value applies.",
	},
	ClientZones: {
		text, hiddenScope, 0,
		"The zones of clients by their addresses, such as 10.0.0.0/19=us-east-1a,10.0.32.0/19=us-east-1b. Only the cluster's value applies.",
	},
	OffsetsRetention: {
		intFrom(1), groupScope, 10_080,
		"How long unused offsets are kept.",
	},
	offsetsRetentionCheck: {
		valueType{kmsg.ConfigTypeLong, 100, math.MaxInt32}, groupScope, 600_000,
		"The interval between checks for expired offsets.",
	},
	initialRebalanceDelay: {
		intFrom(0), groupScope, 3000,
		"How long an empty classic group waits for more members.",
	},
	minClassicSession: {
		intFrom(0), groupScope, 6000,
		"The shortest session timeout of a classic member.",
	},
	maxClassicSession: {
		intFrom(1), groupScope, 1_800_000,
		"The longest session timeout of a classic member.",
	},
	consumerSession: {
		intFrom(1), groupScope, 45_000,
		"The session timeout of the consumer protocol.",
	},
	minConsumerSession: {
		intFrom(1), groupScope, 45_000,
		"The lowest consumer.session.timeout.ms of a group.",
	},
	maxConsumerSession: {
		intFrom(1), groupScope, 60_000,
		"The highest consumer.session.timeout.ms of a group.",
	},
	consumerHeartbeat: {
		intFrom(1), groupScope, 5000,
		"The heartbeat interval of the consumer protocol.",
	},
	minConsumerHeartbeat: {
		intFrom(1), groupScope, 5000,
		"The lowest consumer.heartbeat.interval.ms of a group.",
	},
	maxConsumerHeartbeat: {
		intFrom(1), groupScope, 15_000,
		"The highest consumer.heartbeat.interval.ms of a group.",
	},
})

// lookupSetting includes the configs that are stored without effect.
func lookupSetting(name string) (setting, bool) {
	if s, ok := settings[name]; ok {
		return s, true
	}
	if t, ok := dynamicWithoutEffect[name]; ok {
		return setting{valueType: t, scope: hiddenScope, doc: "Has no effect: " + whyWithoutEffect(name) + "."}, true
	}
	return setting{}, false
}

// stored returns the first valid value of a setting. Another program may have written an invalid one.
func stored(name string, sources ...topicconfig.Get) (string, bool) {
	s, _ := lookupSetting(name)
	for _, get := range sources {
		if value, set := get(name); set && s.check(name, value) == nil {
			return strings.TrimSpace(value), true
		}
	}
	return "", false
}

// Number returns an integer setting of a broker: its own value, else the cluster's, else the default of its row.
func Number(image *metadata.Image, id ident.NodeID, name string) int64 {
	broker, cluster := dynamic(image, id)
	if IsGroupSetting(name) {
		return number(name, cluster.Get)
	}
	return number(name, broker.Get, cluster.Get)
}

// ClusterNumber is Number for a broker without a value of its own.
func ClusterNumber(cluster topicconfig.Get, name string) int64 { return number(name, cluster) }

func number(name string, sources ...topicconfig.Get) int64 {
	if value, set := stored(name, sources...); set {
		n, _ := parseNumber(value)
		return n
	}
	return settings[name].byDefault
}

// Duration is Number for a setting in milliseconds whose default, fallback, comes from the node's configuration.
func Duration(image *metadata.Image, id ident.NodeID, name string, fallback time.Duration) time.Duration {
	broker, cluster := dynamic(image, id)
	value, set := stored(name, broker.Get, cluster.Get)
	if !set {
		return fallback
	}
	ms, _ := parseNumber(value)
	return time.Duration(min(ms, math.MaxInt32)) * time.Millisecond
}

// TrafficWindowOf returns the window over which all brokers measure traffic.
func TrafficWindowOf(image *metadata.Image) time.Duration {
	return time.Duration(Number(image, ident.NoNode, trafficWindow)) * time.Millisecond
}

// DeletionGraceOf returns the cluster's DeletionGrace.
func DeletionGraceOf(image *metadata.Image) time.Duration {
	return time.Duration(Number(image, ident.NoNode, DeletionGrace)) * time.Millisecond
}

// minCleanerRate keeps a wait for one batch short, so that a corrected rate soon applies.
const minCleanerRate = 64 << 10

// CleanerBytesPerSecond returns CleanerRate in the same way.
func CleanerBytesPerSecond(image *metadata.Image, id ident.NodeID, fallback float64) float64 {
	broker, cluster := dynamic(image, id)
	value, set := stored(CleanerRate, broker.Get, cluster.Get)
	if !set {
		return fallback
	}
	rate, _ := strconv.ParseFloat(value, 64)
	return max(rate, minCleanerRate)
}
