package clusterconfig

import (
	"errors"
	"maps"
	"slices"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// CheckInherited fails if a change of a topic's configs would delete records under committed defaults that spec.config is
// about to replace or reset. That happens when one commit moves a retention from the topics to the ReplicaSet.
func CheckInherited(rs *hwv1alpha1.ReplicaSet, committed topicconfig.Set, set map[string]string, remove []string) error {
	if inForce(rs, committed.Cluster) {
		return nil
	}
	next := committed
	next.Topic = func(name string) (string, bool) {
		if value, isSet := set[name]; isSet || slices.Contains(remove, name) {
			return value, isSet
		}
		return committed.Topic(name)
	}
	inherits := func(name string) bool {
		_, own := next.Topic(name)
		return !own
	}
	was, _ := topicconfig.Defaults{}.Values(committed) // Brokers also ignore an invalid value.
	is, _ := topicconfig.Defaults{}.Values(next)
	lowered := func(name string, from, to int64) bool {
		byDefault := inherits(name) || !was.Delete && inherits(topicconfig.CleanupPolicy)
		return byDefault && is.Delete && to >= 0 && (!was.Delete || from < 0 || to < from)
	}
	if lowered(topicconfig.RetentionMs, was.RetentionMs, is.RetentionMs) || lowered(topicconfig.RetentionBytes, was.RetentionBytes, is.RetentionBytes) ||
		inherits(topicconfig.CleanupPolicy) && is.Compact && !was.Compact {
		return errors.New("the new configs wait until the ReplicaSet's spec.config is in force, because the current defaults would delete records; see its Progressing condition")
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
