package importer

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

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
	if s.unknownDefaults {
		if err := checkOwnRetention(configs); err != nil {
			return nil, err
		}
	}
	if err := compareDefaults(s, configs, keepBrokerDefaults, r); err != nil {
		return nil, err
	}
	if topicconfig.IsTrue(configs[topicconfig.RemoteStorageEnable]) {
		r.add(warning, s.subject, "kept %s=true, so the topic is not created until the ReplicaSet has spec.tieredStorage", topicconfig.RemoteStorageEnable)
	}
	return configs, topicconfig.Defaults(configs).ValidateTogether(topicconfig.Set{})
}

// checkOwnRetention fails if the topic leaves it to its brokers when records are deleted. An inherited retention.bytes
// does not matter, because Highwater's default has no limit.
func checkOwnRetention(configs map[string]string) error {
	var unset []string
	policy, own := configs[topicconfig.CleanupPolicy]
	if !own {
		unset = append(unset, topicconfig.CleanupPolicy)
	}
	if _, set := configs[topicconfig.RetentionMs]; !set && (!own || slices.Contains(topicconfig.SplitList(policy), "delete")) {
		unset = append(unset, topicconfig.RetentionMs)
	}
	if len(unset) == 0 {
		return nil
	}
	return fmt.Errorf("it inherits %s from brokers whose configs are unknown, and a guess could delete records; "+
		"add the Kafka resource to the input, or pass their configs as in --broker-config log.retention.hours=168", strings.Join(unset, " and "))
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

// compareDefaults handles the configs that s inherits from its brokers and that have another default in Highwater. It
// adds those that protect records to configs, and with keepAll also the others, which it otherwise reports.
func compareDefaults(s source, configs map[string]string, keepAll bool, r *report) error {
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
		// A min ISR of 1 is Kafka's default, and only lowers durability.
		if value = canonical(key, value); value == key.Default || key.Name == topicconfig.MinInsyncReplicas && value == "1" {
			continue
		}
		// Retention goes by the timestamps, so their type decides when records expire.
		protects := slices.Contains(protective, key.Name) || key.Name == topicconfig.MessageTimestampType
		if key.Name == topicconfig.FlushMessages {
			protects = value == "1" // Any other value also turns off the flushes that a single replica gets by default.
		}
		if !keepAll && !protects {
			reportDefault(s.subject, key, value, r)
			continue
		}
		value = nearestSupported(s.subject, key.Name, value, r)
		switch err := topicconfig.Validate(key.Name, value); {
		case err == nil:
			configs[key.Name] = value
		case protects:
			return fmt.Errorf("it inherits an invalid broker default: %w", err)
		default:
			r.add(warning, s.subject, "dropped a broker default: %v", err)
		}
	}
	return nil
}

func reportDefault(subject string, key topicconfig.Key, inherited string, r *report) {
	level, difference := warning, fmt.Sprintf("the source brokers default to %s=%.64s, Highwater to %s", key.Name, inherited, key.Default)
	if effect := effectOfDefault(key, inherited); effect != "" {
		difference += ": " + effect
	} else if key.NoEffect != "" || slices.Contains(layout, key.Name) {
		level = note
	}
	r.add(level, subject, "%s; --keep-broker-defaults sets it on the Topic", difference)
}

// effectOfDefault describes the harm in replacing an inherited value with the key's default, or returns "".
func effectOfDefault(key topicconfig.Key, inherited string) string {
	theirs, _ := number(inherited)
	ours, _ := number(key.Default)
	switch name := key.Name; {
	case name == topicconfig.MaxMessageBytes && theirs > ours:
		return "large batches would be rejected"
	case name == topicconfig.LocalRetentionMs, name == topicconfig.LocalRetentionBytes:
		return "brokers would keep the whole retention of a tiered topic"
	case name == topicconfig.MessageTimestampAfterMaxMs && theirs > ours:
		return "records with timestamps further ahead would be rejected"
	}
	return ""
}
