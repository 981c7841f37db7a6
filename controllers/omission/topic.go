package omission

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

// tieringDetails stay for as long as remote.storage.enable is held, or the whole log would accumulate on the volumes.
var tieringDetails = []string{
	topicconfig.LocalRetentionBytes, topicconfig.LocalRetentionMs, topicconfig.RemoteLogCopyDisable, topicconfig.RemoteLogDeleteOnDisable,
}

// TopicChange is what becomes of a topic's omitted configs.
type TopicChange struct {
	// Reset are the configs that return to their defaults.
	Reset []string
	// Set has the values that keep a hold from deleting records. They take precedence over the spec.
	Set  map[string]string
	Held []Held
}

// TopicConfigs decides which of a topic's omitted configs can be reset. specified are the configs of its spec, and rs is
// the result of InForce.
//
// It goes by the defaults that rs specifies, so that one commit can move a setting from the topics to the ReplicaSet.
// CheckInherited delays the reset until those are in force. It ignores a suspension of the policy, on the topic or in the
// defaults, because a config that is harmless to reset during one would be missing after it.
func TopicConfigs(rs *resolved.ReplicaSet, committed topicconfig.Set, specified map[string]string, omitted []string) (change TopicChange) {
	if len(omitted) == 0 {
		return change
	}
	change.Set = map[string]string{}
	own := suspension.ResumeRetention(suspension.Topic.Resume(committed.Topic))
	next := topicconfig.Set{Cluster: specifiedDefaults(rs, suspension.Cluster.Resume(committed.Cluster)), Topic: overlay(own, specified, nil)}
	keepsTiering := false
	for _, name := range slices.SortedStableFunc(slices.Values(omitted), byDependency) {
		if keepsTiering && slices.Contains(tieringDetails, name) {
			continue
		}
		was, _ := own(name)
		without := topicconfig.Set{Cluster: next.Cluster, Topic: overlay(next.Topic, nil, []string{name})}
		effect := harm(rs, next, without)
		if effect == "" {
			change.Reset = append(change.Reset, name)
			next = without
			continue
		}
		key, _ := topicconfig.Lookup(name)
		inherited, _ := loss.NodeDefaults(rs).Value(key, without)
		keepsTiering = keepsTiering || name == topicconfig.RemoteStorageEnable
		if stored, _ := committed.Topic(name); stored != was { // The value outlasts its suspension.
			change.Set[name] = was
		}
		if name == topicconfig.CleanupPolicy && harm(rs, without, next) != "" {
			maps.Copy(change.Set, suspendCleanup(rs, next, specified))
		}
		change.Held = append(change.Held, heldConfig(name, strings.TrimSpace(was), inherited, effect))
	}
	change.Reset = slices.DeleteFunc(change.Reset, func(name string) bool { return change.Set[name] != "" })
	return change
}

// harm describes how a change of a topic's configs would delete records or lower durability, or is empty.
func harm(rs *resolved.ReplicaSet, from, to topicconfig.Set) string {
	return firstHarm(loss.Topic("the topic", loss.Effective(rs, from), loss.Effective(rs, to)))
}

// suspendCleanup returns the configs under which a topic neither compacts nor expires. Unlike the other configs,
// cleanup.policy has no safer side: compact and delete each remove records that the other keeps.
// A limit that the spec has stays.
func suspendCleanup(rs *resolved.ReplicaSet, held topicconfig.Set, specified map[string]string) map[string]string {
	values := loss.Effective(rs, held)
	if values.Compact {
		return suspension.Topic.Suspend(held.Topic)
	}
	set := map[string]string{}
	for name, limit := range map[string]int64{topicconfig.RetentionMs: values.RetentionMs, topicconfig.RetentionBytes: values.RetentionBytes} {
		if _, explicit := specified[name]; !explicit && limit >= 0 {
			set[name] = suspension.SuspendRetention(held.Topic, name)
		}
	}
	return set
}

// byDependency puts remote.storage.enable before its details. It puts cleanup.policy last, so that a compacted topic
// keeps its policy instead of a retention that never applied.
func byDependency(a, b string) int {
	rank := map[string]int{topicconfig.RemoteStorageEnable: -1, topicconfig.CleanupPolicy: 1}
	return cmp.Compare(rank[a], rank[b])
}

// heldConfig describes a config by its field in a Topic, if it has one.
func heldConfig(name, was, inherited, effect string) Held {
	h := Held{Field: "spec.config[" + name + "]", Was: was, Confirm: inherited, Effect: effect}
	switch name {
	case topicconfig.RetentionMs:
		h.Field, h.Was, h.Confirm = "spec.retention.time", retentionTime(was), retentionTime(inherited)
	case topicconfig.RetentionBytes:
		h.Field = "spec.retention.size"
	case topicconfig.MinInsyncReplicas:
		h.Field = "spec.minInSyncReplicas"
	case topicconfig.UncleanLeaderElectionEnable:
		h.Field = "spec.uncleanLeaderElection"
	case topicconfig.RemoteStorageEnable:
		h.Field, h.Was, h.Confirm = "spec.tiering", "enabled", "{mode: DeleteRemoteData}"
	}
	return h
}

// TopicFactor resolves the replication factor of a Topic that omits it. existing is the highest one of its partitions, or 0.
func TopicFactor(byDefault, existing int32) (factor int32, held []Held) {
	if existing <= byDefault {
		return byDefault, nil
	}
	return existing, []Held{{
		Field: "spec.replicationFactor", Was: strconv.Itoa(int(existing)), Confirm: strconv.Itoa(int(byDefault)), Effect: "the other replicas are deleted",
	}}
}

func retentionTime(value string) string {
	if ms, err := strconv.ParseInt(value, 10, 64); err == nil && ms >= 0 {
		return loss.Period(ms)
	}
	return "unlimited"
}

// overlay returns the configs after a change.
func overlay(base topicconfig.Get, set map[string]string, remove []string) topicconfig.Get {
	return func(name string) (string, bool) {
		if value, isSet := set[name]; isSet || slices.Contains(remove, name) {
			return value, isSet
		}
		return base(name)
	}
}

func managedDefaults(rs *resolved.ReplicaSet) []string {
	return ptr.Deref(rs.Status.Config, hwv1alpha1.ConfigStatus{}).ManagedKeys
}

// specifiedDefaults returns the cluster-wide configs as they are once the spec of rs is applied.
func specifiedDefaults(rs *resolved.ReplicaSet, committed topicconfig.Get) topicconfig.Get {
	resolved, err := clusterconfig.Resolve(rs)
	if err != nil {
		return committed
	}
	resolved.Cluster[topicconfig.MinInsyncReplicas] = strconv.Itoa(int(specs.MinInSyncReplicas(rs)))
	return overlay(committed, resolved.Cluster, managedDefaults(rs))
}

var errDefaultsPending = errors.New("the new configs wait until the ReplicaSet's spec.config and spec.defaults are in force, " +
	"because the current defaults would delete records or lower durability; see its Progressing condition")

// CheckInherited fails if a change of a topic's configs would cause a loss under committed defaults that the spec of rs is
// about to replace or reset.
func CheckInherited(rs *resolved.ReplicaSet, committed topicconfig.Set, set map[string]string, remove []string) error {
	if defaultsInForce(rs, suspension.Cluster.Resume(committed.Cluster)) {
		return nil
	}
	next := topicconfig.Set{Cluster: committed.Cluster, Topic: overlay(committed.Topic, set, remove)}
	inherits := func(name string) bool {
		_, own := next.Topic(name)
		return !own
	}
	was := loss.Effective(rs, committed)
	for _, l := range loss.Topic("", was, loss.Effective(rs, next)) {
		if inherits(l.Config) || l.Reason == loss.RecordsDeleted && !was.Delete && inherits(topicconfig.CleanupPolicy) {
			return errDefaultsPending
		}
	}
	return nil
}

// defaultsInForce reports whether the cluster has the configs of the spec, and none that the operator has yet to reset.
func defaultsInForce(rs *resolved.ReplicaSet, committed topicconfig.Get) bool {
	resolved, err := clusterconfig.Resolve(rs)
	for _, name := range slices.AppendSeq(slices.Clone(managedDefaults(rs)), maps.Keys(resolved.Cluster)) {
		wanted, specified := resolved.Cluster[name]
		if value, set := committed(name); set != specified || set && value != wanted {
			return false
		}
	}
	return err == nil && loss.NodeDefaults(rs).MinISR(topicconfig.Set{Cluster: committed}) >= int(specs.MinInSyncReplicas(rs))
}
