package mirrorlink

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// FollowedConfigs returns the topic configs that a mirrored topic takes from its source, even if they are defaults there. They
// decide which records it keeps and accepts. Those for durability and storage are left to this cluster.
func FollowedConfigs() []string {
	return []string{
		topicconfig.CleanupPolicy, topicconfig.CompressionType, topicconfig.DeleteRetentionMs, topicconfig.MaxCompactionLagMs,
		topicconfig.MaxMessageBytes, topicconfig.MessageTimestampAfterMaxMs, topicconfig.MessageTimestampBeforeMaxMs, topicconfig.MessageTimestampType,
		topicconfig.MinCleanableDirtyRatio, topicconfig.MinCompactionLagMs, topicconfig.RetentionBytes, topicconfig.RetentionMs, topicconfig.SegmentMs,
	}
}

// TieringConfigs returns the configs that the copy of a tiered topic takes from its source, unless it has its own.
func TieringConfigs() []string {
	return []string{topicconfig.RemoteStorageEnable, topicconfig.LocalRetentionBytes, topicconfig.LocalRetentionMs}
}

const maxValueBytes = 64

func valid(name, value string) bool {
	return len(value) <= maxValueBytes && topicconfig.Validate(name, value) == nil
}

// Translate returns the followed configs among those of a source, with values that are valid here, alone and together.
// Other implementations accept more values. Where the result is not equivalent, it keeps and accepts at least the records
// that the source does, and replaced has the config's name.
func Translate(source map[string]string) (configs map[string]string, replaced []string) {
	configs = map[string]string{}
	for _, name := range FollowedConfigs() {
		value, set := effective(source, name)
		if !set {
			continue
		}
		if name == topicconfig.CleanupPolicy && !valid(name, value) { // Kafka accepts repeated members.
			value = strings.Join(slices.Compact(slices.Sorted(slices.Values(topicconfig.SplitList(value)))), ",")
		}
		configs[name] = value
		if valid(name, value) {
			continue
		}
		configs[name] = mostLenient(name)
		if n, err := strconv.ParseInt(value, 10, 64); err != nil || n >= 0 { // A negative number means no limit.
			replaced = append(replaced, name)
		}
	}
	if slices.Contains(replaced, topicconfig.CleanupPolicy) { // An empty policy removes nothing.
		configs[topicconfig.RetentionMs], configs[topicconfig.RetentionBytes] = "-1", "-1"
	}
	if topicconfig.Defaults(configs).ValidateTogether(topicconfig.Set{}) != nil {
		configs[topicconfig.MaxCompactionLagMs] = configs[topicconfig.MinCompactionLagMs]
		replaced = append(replaced, topicconfig.MaxCompactionLagMs)
	}
	if topicconfig.IsTrue(source[topicconfig.DeadLetterQueueEnable]) { // The copied share groups name the topic.
		configs[topicconfig.DeadLetterQueueEnable] = "true"
	}
	return configs, replaced
}

// TimestampDifferenceConfig limits timestamps in both directions in Kafka 3.
const TimestampDifferenceConfig = "message.timestamp.difference.max.ms"

// effective returns the value that the source applies. Kafka 3 falls back on TimestampDifferenceConfig for a limit that
// is at its default, or that it does not know yet.
func effective(source map[string]string, name string) (value string, set bool) {
	value, set = source[name]
	difference, known := source[TimestampDifferenceConfig]
	isLimit := name == topicconfig.MessageTimestampAfterMaxMs || name == topicconfig.MessageTimestampBeforeMaxMs
	if isLimit && known && (!set || value == mostLenient(name)) {
		return difference, true
	}
	return value, set
}

// mostLenient returns the value of a followed config that sets no limit, or the default if the config is not a limit.
func mostLenient(name string) string {
	switch name {
	case topicconfig.RetentionMs, topicconfig.RetentionBytes:
		return "-1"
	case topicconfig.MaxMessageBytes:
		return strconv.Itoa(math.MaxInt32)
	case topicconfig.DeleteRetentionMs, topicconfig.MaxCompactionLagMs, topicconfig.SegmentMs,
		topicconfig.MessageTimestampAfterMaxMs, topicconfig.MessageTimestampBeforeMaxMs:
		return strconv.FormatInt(math.MaxInt64, 10)
	}
	key, _ := topicconfig.Lookup(name)
	return key.Default
}

// TieringOf returns the valid tiering configs of a source that are not defaults, or nil if its topic is not tiered.
func TieringOf(source map[string]string) map[string]string {
	if !topicconfig.IsTrue(source[topicconfig.RemoteStorageEnable]) {
		return nil
	}
	configs := map[string]string{}
	for _, name := range TieringConfigs() {
		if key, _ := topicconfig.Lookup(name); valid(name, source[name]) && source[name] != key.Default {
			configs[name] = source[name]
		}
	}
	return configs
}
