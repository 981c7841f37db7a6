package importer

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/highwater-io/highwater/internal/cli/importer/kafkaspec"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const (
	minSegmentBytes = 1 << 20
	// timestampDifference was split into a limit before and a limit after the broker's clock by KIP-937.
	timestampDifference = "message.timestamp.difference.max.ms"
)

var timestampLimits = []string{topicconfig.MessageTimestampAfterMaxMs, topicconfig.MessageTimestampBeforeMaxMs}

// obsolete has the configs that Kafka 4.0 removed with the message formats before v2.
var obsolete = []string{"message.format.version", "message.downconversion.enable"}

// layout has the configs that only arrange a log's files.
var layout = []string{
	topicconfig.SegmentBytes, topicconfig.SegmentIndexBytes, topicconfig.SegmentJitterMs, topicconfig.IndexIntervalBytes,
}

// protective has the configs whose default can delete or lose records that the source keeps. A topic with an invalid
// value for one of them is skipped rather than imported without it.
var protective = []string{
	topicconfig.CleanupPolicy, topicconfig.RetentionMs, topicconfig.RetentionBytes, topicconfig.DeleteRetentionMs,
	topicconfig.MinCompactionLagMs, topicconfig.MinInsyncReplicas, topicconfig.FlushMessages, topicconfig.FlushMs,
}

// convertConfigs returns the configs of s that Highwater accepts. An error means that the topic must be skipped.
func convertConfigs(s source, keepBrokerDefaults bool, r *report) (map[string]string, error) {
	configs := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(s.config)) {
		key, known := topicconfig.Lookup(name)
		switch {
		case slices.Contains(obsolete, name):
			r.add(note, s.subject, "dropped %s, which Kafka 4.0 removed", name)
		case name == timestampDifference:
			splitTimestampDifference(s, configs, r)
		case !known:
			r.add(warning, s.subject, "dropped %.100q, which is not a topic config of Apache Kafka 4.4", name)
		case topicconfig.IsThrottle(name):
			r.add(note, s.subject, "dropped %s, which refers to the brokers of the source cluster", name)
		default:
			value := nearestSupported(s.subject, name, canonical(key, s.config[name]), r)
			if err := topicconfig.Validate(name, value); err == nil {
				configs[name] = value
			} else if slices.Contains(protective, name) {
				return nil, err
			} else {
				r.add(warning, s.subject, "dropped a config: %v", err)
			}
		}
	}
	compareDefaults(s, configs, keepBrokerDefaults, r)
	if topicconfig.IsTrue(configs[topicconfig.RemoteStorageEnable]) {
		r.add(warning, s.subject, "kept %s=true, so the topic is not created until the ReplicaSet has spec.tieredStorage", topicconfig.RemoteStorageEnable)
	}
	return configs, topicconfig.Defaults(configs).ValidateTogether(topicconfig.Set{})
}

func splitTimestampDifference(s source, configs map[string]string, r *report) {
	for _, name := range timestampLimits {
		if own, set := s.config[name]; set && own != kafkaspec.NoLimit {
			r.add(note, s.subject, "%s takes precedence over %s, which Kafka 4.0 removed", name, timestampDifference)
			continue
		}
		key, _ := topicconfig.Lookup(name)
		value := canonical(key, s.config[timestampDifference])
		if err := topicconfig.Validate(name, value); err != nil {
			r.add(warning, s.subject, "dropped %s: %v", timestampDifference, err)
			return
		}
		configs[name] = value
		r.add(note, s.subject, "set %s from %s, which Kafka 4.0 removed", name, timestampDifference)
	}
}

// nearestSupported replaces a value that some Kafka versions accept and Highwater does not.
func nearestSupported(subject, name, value string, r *report) string {
	switch n, isNumber := number(value); {
	case isNumber && n < -1 && (name == topicconfig.RetentionBytes || name == topicconfig.RetentionMs):
		r.add(note, subject, "wrote %s=%d as -1, which also means no limit", name, n)
		return "-1"
	case isNumber && n > 0 && n < minSegmentBytes && name == topicconfig.SegmentBytes:
		r.add(warning, subject, "raised %s from %d to %d, the minimum since Kafka 4.0", name, n, minSegmentBytes)
		return strconv.Itoa(minSegmentBytes)
	}
	return value
}

// compareDefaults reports the configs that s inherits from its brokers and that have another default in Highwater.
// With keep, it adds them to configs instead.
func compareDefaults(s source, configs map[string]string, keep bool, r *report) {
	for _, key := range topicconfig.Keys() {
		value, inherited := s.inherited[key.Name]
		if difference, kafka3 := s.inherited[timestampDifference]; kafka3 && slices.Contains(timestampLimits, key.Name) {
			value, inherited = kafkaspec.TimestampLimit(value, difference), true
		}
		_, own := s.config[key.Name]
		_, converted := configs[key.Name]
		if !inherited || own || converted || topicconfig.IsThrottle(key.Name) {
			continue
		}
		if value = canonical(key, value); value == key.Default {
			continue
		}
		if keep {
			value = nearestSupported(s.subject, key.Name, value, r)
		}
		level, difference := warning, fmt.Sprintf("the source brokers default to %s=%.64s, Highwater to %s", key.Name, value, key.Default)
		if effect := effectOfDefault(key, value); effect != "" {
			difference += ": " + effect
		} else if key.NoEffect != "" || slices.Contains(layout, key.Name) {
			level = note
		}
		if !keep {
			r.add(level, s.subject, "%s; --keep-broker-defaults sets it on the Topic", difference)
		} else if err := topicconfig.Validate(key.Name, value); err != nil {
			r.add(warning, s.subject, "dropped a broker default: %v", err)
		} else {
			configs[key.Name] = value
		}
	}
}

// effectOfDefault describes the harm in replacing an inherited value with the key's default, or returns "".
func effectOfDefault(key topicconfig.Key, inherited string) string {
	theirs, _ := number(inherited)
	ours, _ := number(key.Default)
	switch name := key.Name; {
	case name == topicconfig.RetentionMs && (theirs < 0 || theirs > ours):
		return "records would be deleted sooner"
	case name == topicconfig.RetentionMs, name == topicconfig.RetentionBytes && theirs >= 0:
		return "the topic would use more disk space"
	case name == topicconfig.CleanupPolicy:
		return "records would expire instead of being compacted"
	case name == topicconfig.DeleteRetentionMs && theirs > ours:
		return "tombstones would be deleted sooner"
	case name == topicconfig.MinCompactionLagMs:
		return "records would be compacted sooner"
	case name == topicconfig.MinInsyncReplicas:
		return "fewer replicas would have to acknowledge a write, unless the ReplicaSet sets defaults.minInSyncReplicas"
	case name == topicconfig.FlushMessages, name == topicconfig.FlushMs:
		return "records would be flushed to disk later"
	case name == topicconfig.MaxMessageBytes && theirs > ours:
		return "large batches would be rejected"
	case name == topicconfig.LocalRetentionMs, name == topicconfig.LocalRetentionBytes:
		return "brokers would keep the whole retention of a tiered topic"
	case name == topicconfig.MessageTimestampAfterMaxMs && theirs > ours:
		return "records with timestamps further ahead would be rejected"
	case name == topicconfig.MessageTimestampType:
		return "producers would set the timestamps that retention uses"
	}
	return ""
}
