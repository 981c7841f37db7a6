package clusterconfig

import (
	"fmt"
	"maps"
	"slices"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// CheckReset fails if removing configs from a topic would delete records under committed defaults that spec.config is
// about to replace or reset. That happens when one commit moves a retention from the topics to the ReplicaSet.
func CheckReset(rs *hwv1alpha1.ReplicaSet, committed topicconfig.Set, remove []string) error {
	if len(remove) == 0 || inForce(rs, committed.Cluster) {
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

// inForce reports whether the cluster has the configs of the spec, and none that the operator has yet to reset.
func inForce(rs *hwv1alpha1.ReplicaSet, cluster topicconfig.Get) bool {
	resolved, err := Resolve(&rs.Spec)
	managed := ptr.Deref(rs.Status.Config, hwv1alpha1.ConfigStatus{}).ManagedKeys
	for _, name := range slices.AppendSeq(slices.Clone(managed), maps.Keys(resolved.Cluster)) {
		wanted, specified := resolved.Cluster[name]
		if value, set := cluster(name); set != specified || set && value != wanted {
			return false
		}
	}
	return err == nil
}
