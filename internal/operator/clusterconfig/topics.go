package clusterconfig

import (
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// CheckReset fails if removing configs from a topic would delete records under committed defaults that spec.config is
// about to replace. That happens when one commit moves a retention from the topics to the ReplicaSet.
func CheckReset(spec *hwv1alpha1.ReplicaSetSpec, committed topicconfig.Set, remove []string) error {
	if len(spec.Config) == 0 || inForce(spec, committed.Cluster) {
		return nil
	}
	reset := committed
	reset.Topic = func(name string) (string, bool) {
		if slices.Contains(remove, name) {
			return "", false
		}
		return committed.Topic(name)
	}
	was, _ := topicconfig.Defaults{}.Values(committed) // Brokers also ignore an invalid value.
	is, _ := topicconfig.Defaults{}.Values(reset)
	lower := func(from, to int64) bool { return is.Delete && to >= 0 && (!was.Delete || from < 0 || to < from) }
	if lower(was.RetentionMs, is.RetentionMs) || lower(was.RetentionBytes, is.RetentionBytes) || is.Compact && !was.Compact {
		return fmt.Errorf("resetting %v waits until the ReplicaSet's spec.config is in force, because the current defaults would delete records; see its Progressing condition", remove)
	}
	return nil
}

func inForce(spec *hwv1alpha1.ReplicaSetSpec, cluster topicconfig.Get) bool {
	resolved, err := Resolve(spec)
	for name, wanted := range resolved.Cluster {
		if value, _ := cluster(name); value != wanted {
			return false
		}
	}
	return err == nil
}
