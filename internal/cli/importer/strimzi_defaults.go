package importer

import (
	"cmp"
	"maps"
	"math"
	"strconv"
	"time"

	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// strimziClusters are the Kafka resources in the input.
type strimziClusters []strimziCluster

// applyDefaults completes s with the broker configuration of its cluster, from the input or else from the flags.
func (clusters strimziClusters) applyDefaults(s *source, to target, r *report) {
	var config map[string]string
	found, converted := false, false
	for _, o := range clusters {
		if !o.hosts(s.cluster, s.namespace) {
			continue
		}
		next, _ := o.brokerConfig()
		if found && !maps.Equal(config, next) {
			r.add(warning, s.subject, "several Kafka resources named %q have different configs, so none is used for defaults; pass only one", s.cluster)
			found, converted = false, false
			break
		}
		config, found, converted = next, true, o.replicaSet != nil
	}
	if !found && to.brokerConfig == nil {
		s.unknownDefaults = true
		r.add(note, s.subject, "broker defaults were not compared; to compare them, add the Kafka resource to the input")
		return
	}
	if !found { // The flags need not be complete, so the counts have no default.
		config = map[string]string{"num.partitions": "", "default.replication.factor": ""}
		maps.Copy(config, to.brokerConfig)
	}
	brokers := map[string]string{"num.partitions": "1", "default.replication.factor": "1"}
	maps.Copy(brokers, config)
	// An unreadable default is 0, which convert reports as unknown.
	partitions, _ := count(brokers["num.partitions"])
	replicationFactor, _ := count(brokers["default.replication.factor"])
	s.partitions, s.replicationFactor = cmp.Or(s.partitions, partitions), cmp.Or(s.replicationFactor, replicationFactor)
	if !converted || to.keepBrokerDefaults { // The ReplicaSet has the same defaults.
		s.inherited = topicDefaults(brokers)
	}
}

// configTexts returns the broker configs of a Kafka resource that have a readable value.
func configTexts(config map[string]any) map[string]string {
	texts := map[string]string{}
	for key, value := range config {
		if text, err := valueText(value); err == nil {
			texts[key] = text
		}
	}
	return texts
}

// coarseSynonyms are the broker configs that set a default in a larger unit, in order of precedence.
var coarseSynonyms = []struct {
	name, key string
	unit      time.Duration
}{
	{"log.retention.minutes", topicconfig.RetentionMs, time.Minute},
	{"log.retention.hours", topicconfig.RetentionMs, time.Hour},
	{"log.roll.hours", topicconfig.SegmentMs, time.Hour},
	{"log.roll.jitter.hours", topicconfig.SegmentJitterMs, time.Hour},
}

// topicDefaults translates broker configs to the topic configs whose defaults they set.
func topicDefaults(brokers map[string]string) map[string]string {
	defaults := map[string]string{}
	for _, key := range topicconfig.Keys() {
		if value, ok := brokers[key.Synonym]; ok && key.Synonym != "" {
			defaults[key.Name] = value
		}
	}
	for _, synonym := range coarseSynonyms {
		n, ok := number(brokers[synonym.name])
		if _, set := defaults[synonym.key]; ok && !set {
			// These configs are 32-bit, and any negative retention means no limit.
			defaults[synonym.key] = strconv.FormatInt(max(min(max(n, -1), math.MaxInt32)*synonym.unit.Milliseconds(), -1), 10)
		}
	}
	return defaults
}
