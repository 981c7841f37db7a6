package partition

import (
	"cmp"
	"fmt"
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

// allConfigs in status.managedConfigKeys means that an adopted topic follows its spec as a created one does. Releases up to
// 0.5.0 left the omitted configs of an adopted topic alone, and clients may rely on them. So an object that they have
// adopted lacks this entry, and stalls on those configs, until its spec changes.
const allConfigs = "*"

// ManagedKeys returns the stored keys of an object. fresh means that it has just adopted its topic, or has a new spec.
func ManagedKeys(stored []string, origin hwv1alpha1.Origin, fresh bool) []string {
	if origin != hwv1alpha1.OriginAdopted || !fresh || slices.Contains(stored, allConfigs) {
		return stored
	}
	return append([]string{allConfigs}, stored...)
}

// manages reports whether a config follows the spec. One with another writer does only if the spec has set it:
// kafka-reassign-partitions sets and removes the replication throttles, and a Mirror copies the configs of its source.
func manages(status *hwv1alpha1.PartitionStatus, link mirrorlink.Link, key string) bool {
	all := status.Origin == hwv1alpha1.OriginCreated || slices.Contains(status.ManagedConfigKeys, allConfigs)
	return all && !hasOtherWriter(link, key) || slices.Contains(status.ManagedConfigKeys, key)
}

func hasOtherWriter(link mirrorlink.Link, key string) bool {
	return topicconfig.IsThrottle(key) || link.State != "" && copiedByMirror(key)
}

// omissions are the committed configs that the spec omits.
type omissions struct {
	omission.TopicChange
	// copied have stayed since a promotion, and undecided since an adoption; see allConfigs. Both are key=value.
	copied, undecided []string
}

// omittedConfigs decides what becomes of the committed configs that the spec omits.
func (f family) omittedConfigs(status *hwv1alpha1.PartitionStatus, image *metadata.Image) (o omissions) {
	var omitted []string
	committed, link := committedConfig(image, f.topic), mirrorlink.Of(image, f.topic)
	undone := f.undoneOverrides(status, image)
	for _, key := range slices.Sorted(maps.Keys(committed)) {
		value := committed[key]
		_, specified := f.settings.configs[key]
		switch managed := manages(status, link, key); {
		case specified, followsSource(link, key), undone[key] != "", managed && f.hasSourceValue(image, key, value):
		// A Mirror also copies its source's defaults, which must not detach the topic from those of the ReplicaSet.
		case managed, repeatsDefault(image, key, value), f.departsFromSource(image, key, value):
			omitted = append(omitted, key)
		case topicconfig.IsThrottle(key):
		case hasOtherWriter(link, key):
			o.copied = append(o.copied, key+"="+value)
		default:
			o.undecided = append(o.undecided, key+"="+value)
		}
	}
	o.TopicChange = omission.TopicConfigs(cmp.Or(f.set, &resolved.ReplicaSet{}), topicconfig.In(image, f.topic), f.settings.configs, omitted)
	return o
}

// heldText describes the omitted configs that stay in force, or is empty.
func (f family) heldText(status *hwv1alpha1.PartitionStatus, image *metadata.Image) string {
	o := f.omittedConfigs(status, image)
	if len(o.undecided) == 0 {
		return omission.Message(o.Held)
	}
	return Sentences(omission.Message(o.Held), "the topic has kept "+strings.Join(o.undecided, ", ")+
		" since its adoption; add the configs that it needs to the spec, whose next change resets the others")
}

// Sentences joins the texts that are not empty.
func Sentences(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), ". ")
}

// UnconfirmedText explains how to confirm the deletionPolicy of an object whose topic is adopted.
func UnconfirmedText(resource, namespace, name, topicID string) string {
	return fmt.Sprintf("spec.deletionPolicy is Delete, but Retain stays in force because this object did not create the whole topic; "+
		"write Retain, or confirm with: kubectl annotate --overwrite %s %s -n %s %s=%s", resource, name, namespace, hwv1alpha1.ConfirmDeleteAnnotation, topicID)
}

// configChange returns the request that brings the topic's configs in line with index 0, or nil if they are.
func (f family) configChange(status *hwv1alpha1.PartitionStatus, image *metadata.Image) *alteration {
	omitted, committed := f.omittedConfigs(status, image), committedConfig(image, f.topic)
	change := alteration{set: map[string]string{}, remove: omitted.Reset}
	maps.Copy(change.set, f.settings.configs)
	maps.Copy(change.set, omitted.Set)
	maps.DeleteFunc(change.set, func(key, value string) bool { return committed[key] == value })
	maps.Copy(change.set, f.undoneOverrides(status, image))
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
	held := f.family.omittedConfigs(next, f.state.Image).Set
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(held)), maps.Keys(f.family.settings.configs)) {
		if !manages(next, link, key) {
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
