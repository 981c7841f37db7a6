package partition

import (
	"maps"
	"slices"
	"strconv"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// settings are what belongs to the topic, as the Partition with index 0 says it.
type settings struct {
	replicationFactor int32
	policy            hwv1alpha1.DeletionPolicy
	configs           map[string]string
}

func settingsOf(authority *hwv1alpha1.Partition) settings {
	return settings{
		replicationFactor: authority.WantedReplicationFactor(),
		policy:            policyOf(authority),
		configs:           configsOf(authority),
	}
}

func policyOf(p *hwv1alpha1.Partition) hwv1alpha1.DeletionPolicy {
	if p.Spec.DeletionPolicy == nil {
		return hwv1alpha1.DeletionRetain
	}
	return *p.Spec.DeletionPolicy
}

// SpecifiedConfigs returns the Kafka topic configs that a spec sets explicitly.
func SpecifiedConfigs(spec hwv1alpha1.PartitionSpec) map[string]string {
	return configsOf(&hwv1alpha1.Partition{Spec: spec})
}

// configsOf converts a spec to Kafka topic configs. It omits retention fields that validateSpec rejects.
func configsOf(p *hwv1alpha1.Partition) map[string]string {
	configs := map[string]string{}
	for key, value := range p.Spec.Config {
		configs[key] = string(value)
	}
	if n := p.Spec.MinInSyncReplicas; n != nil {
		configs[topicconfig.MinInsyncReplicas] = strconv.Itoa(int(*n))
	}
	if unclean := p.Spec.UncleanLeaderElection; unclean != nil {
		configs[topicconfig.UncleanLeaderElectionEnable] = strconv.FormatBool(*unclean)
	}
	if r := p.Spec.Retention; r != nil {
		if r.Time != nil {
			if d, err := r.Time.Parse(); err == nil {
				configs[topicconfig.RetentionMs] = strconv.FormatInt(d.Milliseconds(), 10)
			}
		}
		if r.Size != nil && validRetentionSize(*r.Size) {
			configs[topicconfig.RetentionBytes] = strconv.FormatInt(r.Size.Value(), 10)
		}
	}
	maps.Copy(configs, tieringConfigs(p.Spec.Tiering))
	return configs
}

// disagreement names the first field in which a sibling says otherwise. What it leaves unset it inherits.
func (s settings) disagreement(sibling *hwv1alpha1.Partition) (field string, differs bool) {
	if wanted := sibling.WantedReplicationFactor(); wanted != 0 && wanted != s.replicationFactor {
		return "the replication factor", true
	}
	if policy := sibling.Spec.DeletionPolicy; policy != nil && *policy != s.policy {
		return "spec.deletionPolicy", true
	}
	own := configsOf(sibling)
	for _, key := range slices.Sorted(maps.Keys(own)) {
		if sameValue(own[key], s.configs[key]) {
			continue
		}
		if _, inConfig := sibling.Spec.Config[key]; inConfig {
			return "spec.config[" + key + "]", true
		}
		return fieldOf(key), true
	}
	return "", false
}

// fieldOf names the field of a spec that a topic key comes from.
func fieldOf(key string) string {
	switch key {
	case topicconfig.MinInsyncReplicas:
		return "spec.minInSyncReplicas"
	case topicconfig.UncleanLeaderElectionEnable:
		return "spec.uncleanLeaderElection"
	case topicconfig.RetentionMs, topicconfig.RetentionBytes:
		return "spec.retention"
	case topicconfig.RemoteStorageEnable, topicconfig.RemoteLogCopyDisable, topicconfig.RemoteLogDeleteOnDisable, topicconfig.LocalRetentionMs, topicconfig.LocalRetentionBytes:
		return "spec.tiering"
	default:
		return "spec.config[" + key + "]"
	}
}

// effectiveMinISR is min.insync.replicas as the leader uses it.
func effectiveMinISR(image *metadata.Image, topic string, byDefault int32, partition *metadata.Partition) int32 {
	defaults := topicconfig.Defaults{topicconfig.MinInsyncReplicas: strconv.Itoa(int(byDefault))}
	set := defaults.MinISR(topicconfig.In(image, topic))
	return int32(partition.EffectiveMinISR(set)) //nolint:gosec // at most the number of replicas
}

// effectiveFlush is the policy that the nodes act by.
func effectiveFlush(image *metadata.Image, topic string, byDefault hwv1alpha1.FlushPolicy) hwv1alpha1.FlushPolicy {
	defaults := topicconfig.Defaults{}
	if byDefault == hwv1alpha1.FlushAlways {
		defaults[topicconfig.FlushMessages] = "1"
	}
	// A value that can't be read counts as not set; the nodes report it.
	values, _ := defaults.Values(topicconfig.In(image, topic))
	if values.FlushMessages == 1 {
		return hwv1alpha1.FlushAlways
	}
	return hwv1alpha1.FlushPageCache
}
