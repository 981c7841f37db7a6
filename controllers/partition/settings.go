package partition

import (
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/topicplan"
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
		configs:           topicplan.Configs(&authority.Spec),
	}
}

func policyOf(p *hwv1alpha1.Partition) hwv1alpha1.DeletionPolicy {
	if p.Spec.DeletionPolicy == nil {
		return hwv1alpha1.DeletionRetain
	}
	return *p.Spec.DeletionPolicy
}

// disagreement names the first field in which a sibling says otherwise. What it leaves unset it inherits.
func (s settings) disagreement(sibling *hwv1alpha1.Partition) (field string, differs bool) {
	if wanted := sibling.WantedReplicationFactor(); wanted != 0 && wanted != s.replicationFactor {
		return "the replication factor", true
	}
	if policy := sibling.Spec.DeletionPolicy; policy != nil && *policy != s.policy {
		return "spec.deletionPolicy", true
	}
	own := topicplan.Configs(&sibling.Spec)
	for _, key := range slices.Sorted(maps.Keys(own)) {
		if topicplan.SameValue(own[key], s.configs[key]) {
			continue
		}
		if _, inConfig := sibling.Spec.Config[key]; inConfig {
			return "spec.config[" + key + "]", true
		}
		return topicplan.FieldOf(key), true
	}
	return "", false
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
