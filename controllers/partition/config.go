package partition

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// committedConfig returns the configs that are set on a topic, without its mirror link.
func committedConfig(image *metadata.Image, topic string) map[string]string {
	configs := maps.Collect(image.Config(metadata.ResourceTopic, topic).All())
	delete(configs, mirrorlink.ConfigName)
	return configs
}

// manages reports whether a config follows the spec. On an adopted topic that holds only for configs that the spec has
// set, because the others were never the manifest's to omit. The same holds for replication throttles on
// every topic, because kafka-reassign-partitions sets and removes them, and for the configs that a Mirror has set.
func manages(status *hwv1alpha1.PartitionStatus, link mirrorlink.Link, key string) bool {
	return status.Origin == hwv1alpha1.OriginCreated && !hasOtherWriter(link, key) || slices.Contains(status.ManagedConfigKeys, key)
}

func hasOtherWriter(link mirrorlink.Link, key string) bool {
	return topicconfig.IsThrottle(key) || link.State != "" && copiedByMirror(key)
}

// resets reports whether a committed config that the spec omits is due to return to its default. An unmanaged one is only
// if that cannot lower durability.
func resets(status *hwv1alpha1.PartitionStatus, image *metadata.Image, link mirrorlink.Link, key, value string) bool {
	if followsSource(link, key) {
		return false
	}
	if manages(status, link, key) {
		return true
	}
	// A Mirror also copies its source's defaults, which must not detach a created topic from those of the ReplicaSet.
	if status.Origin == hwv1alpha1.OriginCreated && repeatsDefault(image, key, value) {
		return true
	}
	cluster := image.Config(metadata.ResourceBroker, metadata.ClusterDefault)
	if key == topicconfig.UncleanLeaderElectionEnable {
		byDefault, _ := cluster.Get(key)
		return topicconfig.IsTrue(value) || !topicconfig.IsTrue(byDefault)
	}
	if key != topicconfig.MinInsyncReplicas {
		return false
	}
	// A value equal to the cluster default stays, because a restored ReplicaSet may be about to lower the default.
	clusterDefault := topicconfig.Defaults{}.MinISR(topicconfig.Set{Cluster: cluster.Get})
	minISR, err := strconv.Atoi(strings.TrimSpace(value))
	return err == nil && (minISR == 1 || minISR < clusterDefault)
}

// omittedConfigs divides the committed configs that have left the spec into those to reset and those that stay in force.
func (f family) omittedConfigs(status *hwv1alpha1.PartitionStatus, image *metadata.Image) (reset []string, held []omission.Held) {
	var omitted []string
	committed, link := committedConfig(image, f.topic), mirrorlink.Of(image, f.topic)
	undone := f.undoneOverrides(status, image)
	for _, key := range slices.Sorted(maps.Keys(committed)) {
		if undone[key] != "" || manages(status, link, key) && f.hasSourceValue(image, key, committed[key]) {
			continue
		}
		if _, wanted := f.settings.configs[key]; !wanted && resets(status, image, link, key, committed[key]) {
			omitted = append(omitted, key)
		}
	}
	return omission.TopicConfigs(cmp.Or(f.set, &resolved.ReplicaSet{}), topicconfig.In(image, f.topic), f.settings.configs, omitted)
}

// heldText describes the omitted configs that stay in force, or is empty.
func (f family) heldText(status *hwv1alpha1.PartitionStatus, image *metadata.Image) string {
	_, held := f.omittedConfigs(status, image)
	return omission.Message(held)
}

// configChange returns the request that brings the topic's configs in line with index 0, or nil if they are.
func (f family) configChange(status *hwv1alpha1.PartitionStatus, image *metadata.Image) *alteration {
	change := alteration{set: map[string]string{}}
	committed := committedConfig(image, f.topic)
	for key, value := range f.settings.configs {
		if committed[key] != value {
			change.set[key] = value
		}
	}
	maps.Copy(change.set, f.undoneOverrides(status, image))
	change.remove, _ = f.omittedConfigs(status, image)
	if len(change.set) == 0 && len(change.remove) == 0 {
		return nil
	}
	return &change
}

// ownershipRecorded reports whether the stored status permits a change. Until it has the topic id, its origin is only
// an intent, and the topic may be another client's. A key is recorded before it is set, so that a crash in between
// can't leave it unmanaged.
func ownershipRecorded(status *hwv1alpha1.PartitionStatus, link mirrorlink.Link, change *alteration) bool {
	for key := range change.set {
		if !manages(status, link, key) {
			return false
		}
	}
	return status.TopicID != ""
}

// planConfig plans the config change of a Topic or a standalone index 0, whose stored status is given. It is empty if
// the configs match.
func (f family) planConfig(status *hwv1alpha1.PartitionStatus, image *metadata.Image) plan {
	change := f.configChange(status, image)
	switch {
	case change == nil:
		return plan{}
	case !ownershipRecorded(status, mirrorlink.Of(image, f.topic), change):
		return plan{unready: true}
	case f.deletesRemoteData(change, image):
		return plan{impossible: errUntiering}
	}
	// The change must not leave the topic to defaults that the ReplicaSet has yet to replace.
	if err := omission.CheckInherited(cmp.Or(f.set, &resolved.ReplicaSet{}), topicconfig.In(image, f.topic), change.set, change.remove); err != nil {
		return plan{impossible: err}
	}
	return plan{alter: change}
}

// planRetentionRepair removes a retention.bytes that an older operator derived from an invalid size, such as 1 from
// 500m. Rejecting the spec alone would leave that limit deleting records. A Topic sends nothing for an
// invalid spec, so its index 0 does this too.
func (f facts) planRetentionRepair() plan {
	r := f.p.Spec.Retention
	if f.p.Spec.Index != 0 || f.committed() == nil || r == nil || r.Size == nil || validRetentionSize(*r.Size) {
		return plan{}
	}
	if committedConfig(f.state.Image, f.family.topic)[topicconfig.RetentionBytes] != strconv.FormatInt(r.Size.Value(), 10) {
		return plan{}
	}
	return plan{alter: &alteration{remove: []string{topicconfig.RetentionBytes}}}
}

// reportConfig records the topic's configs in the status of index 0.
func reportConfig(f facts, next *hwv1alpha1.PartitionStatus) {
	if f.p.Spec.Index != 0 || f.p.IsView() {
		return
	}
	next.Config = committedConfig(f.state.Image, f.family.topic)
	switch {
	case standalone(f.p) && f.verdict.accepted():
		recordManagedKeys(f, next)
	case f.family.owns(f.p) && f.family.owner.Status.PartitionObjects != "": // Until then, the Topic imports the keys.
		// An orphan continues with them.
		next.ManagedConfigKeys = slices.Clone(f.family.owner.Status.ManagedConfigKeys)
	}
}

// recordManagedKeys updates the managed keys of a status that has the committed configs.
func recordManagedKeys(f facts, next *hwv1alpha1.PartitionStatus) {
	keys, link := next.ManagedConfigKeys, mirrorlink.Of(f.state.Image, f.family.topic)
	for key := range f.family.settings.configs {
		if next.Origin == hwv1alpha1.OriginAdopted || hasOtherWriter(link, key) {
			keys = append(keys, key)
		}
	}
	keys = slices.AppendSeq(keys, maps.Keys(f.family.undoneOverrides(next, f.state.Image)))
	slices.Sort(keys)
	// A throttle that has left both the spec and the topic is kafka-reassign-partitions' again. A config that has left
	// the spec is the Mirror's once that has changed it, so only the source's value outlasts the promotion.
	next.ManagedConfigKeys = slices.DeleteFunc(slices.Compact(keys), func(key string) bool {
		_, wanted := f.family.settings.configs[key]
		value, set := next.Config[key]
		copied := followsSource(link, key) && value != f.p.Status.Config[key] || f.family.hasSourceValue(f.state.Image, key, value)
		return !wanted && (topicconfig.IsThrottle(key) && !set || copied)
	})
}
