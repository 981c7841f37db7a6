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
)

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

// setting is a config that the metadata log can store, other than a topic default.
type setting struct {
	valueType
	doc string
}

// brokerSettings can differ between brokers. Their defaults come from the node's configuration.
var brokerSettings = map[string]setting{
	CleanerBackoff:       {longFrom(0), "The interval between searches for logs to compact. It is at least 100 ms and at most 1 hour."},
	CleanerRate:          {valueType{kind: kmsg.ConfigTypeDouble, min: 1}, "Bytes per second that compaction reads and writes. It is at least 64 KiB."},
	ProducerIDExpiration: {intFrom(1), "How long a partition remembers an idle producer."},
	FollowerRate:         {longFrom(0), "Bytes per second that a broker fetches for the lagging replicas in follower.replication.throttled.replicas."},
	LeaderRate:           {longFrom(0), "Bytes per second that a broker sends to lagging followers of the replicas in leader.replication.throttled.replicas."},
}

// groupSettings exist only as cluster defaults, because a group moves between brokers. Kafka needs a restart to change them.
var groupSettings = map[string]struct {
	setting
	byDefault int64
}{
	OffsetsRetention:      {setting{intFrom(1), "How long unused offsets are kept."}, 10_080},
	offsetsRetentionCheck: {setting{valueType{kmsg.ConfigTypeLong, 100, math.MaxInt32}, "The interval between checks for expired offsets."}, 600_000},
	initialRebalanceDelay: {setting{intFrom(0), "How long an empty classic group waits for more members."}, 3000},
	minClassicSession:     {setting{intFrom(0), "The shortest session timeout of a classic member."}, 6000},
	maxClassicSession:     {setting{intFrom(1), "The longest session timeout of a classic member."}, 1_800_000},
	consumerSession:       {setting{intFrom(1), "The session timeout of the consumer protocol."}, 45_000},
	minConsumerSession:    {setting{intFrom(1), "The lowest consumer.session.timeout.ms of a group."}, 45_000},
	maxConsumerSession:    {setting{intFrom(1), "The highest consumer.session.timeout.ms of a group."}, 60_000},
	consumerHeartbeat:     {setting{intFrom(1), "The heartbeat interval of the consumer protocol."}, 5000},
	minConsumerHeartbeat:  {setting{intFrom(1), "The lowest consumer.heartbeat.interval.ms of a group."}, 5000},
	maxConsumerHeartbeat:  {setting{intFrom(1), "The highest consumer.heartbeat.interval.ms of a group."}, 15_000},
}

// lookupSetting includes the configs that are stored without effect.
func lookupSetting(name string) (setting, bool) {
	if s, ok := brokerSettings[name]; ok {
		return s, true
	}
	if s, ok := groupSettings[name]; ok {
		return s.setting, true
	}
	if t, ok := dynamicWithoutEffect[name]; ok {
		return setting{t, "Has no effect: " + whyWithoutEffect(name) + "."}, true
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

// Duration returns CleanerBackoff or ProducerIDExpiration of a broker: its own, else the cluster default, else fallback.
func Duration(image *metadata.Image, id ident.NodeID, name string, fallback time.Duration) time.Duration {
	broker, cluster := dynamic(image, id)
	value, set := stored(name, broker.Get, cluster.Get)
	if !set {
		return fallback
	}
	ms, _ := parseNumber(value)
	return time.Duration(min(ms, math.MaxInt32)) * time.Millisecond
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
