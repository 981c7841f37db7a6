package topicplan

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// CommittedConfigs returns the configs that are set on a topic, without its mirror link.
func CommittedConfigs(image *metadata.Image, topic string) map[string]string {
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
func (o Owner) manages(link mirrorlink.Link, key string) bool {
	return o.managesAll() && !hasOtherWriter(link, key) || slices.Contains(o.ManagedKeys, key)
}

// managesAll is false while an object keeps the configs that an earlier release left alone; see allConfigs.
func (o Owner) managesAll() bool {
	return o.Origin == hwv1alpha1.OriginCreated || slices.Contains(o.ManagedKeys, allConfigs)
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
func (d Desired) omittedConfigs(image *metadata.Image) (o omissions) {
	var omitted []string
	committed, link := CommittedConfigs(image, d.Name), mirrorlink.Of(image, d.Name)
	undone := d.undoneOverrides(image)
	for _, key := range slices.Sorted(maps.Keys(committed)) {
		value := committed[key]
		_, specified := d.Configs[key]
		switch managed := d.Owner.manages(link, key); {
		case specified, followsSource(link, key), undone[key] != "", managed && d.hasSourceValue(image, key, value):
		case managed, d.reclaims(image, key, value):
			omitted = append(omitted, key)
		case topicconfig.IsThrottle(key), hasOtherWriter(link, key) && repeatsDefault(image, key, value):
		case hasOtherWriter(link, key):
			o.copied = append(o.copied, key+"="+value)
		default:
			o.undecided = append(o.undecided, key+"="+value)
		}
	}
	o.TopicChange = omission.TopicConfigs(d.replicaSet(), topicconfig.In(image, d.Name), d.Configs, omitted)
	return o
}

// reclaims reports whether a config that the object does not manage counts as omitted anyway.
func (d Desired) reclaims(image *metadata.Image, key, value string) bool {
	switch {
	case d.Owner.managesAll() && repeatsDefault(image, key, value):
		return true // A Mirror also copies its source's defaults, which must not detach the topic from those of the ReplicaSet.
	case slices.Contains(d.Owner.ManagedKeys, allConfigs) && d.departsFromSource(image, key, value):
		return true // Only an adopted topic can have the configs of an earlier object.
	}
	return enforcesDurability(image, key, value)
}

// enforcesDurability reports whether a config is the min ISR or unclean election, and its default is at least as durable.
// Only the spec may weaken those, on any topic.
func enforcesDurability(image *metadata.Image, key, value string) bool {
	defaults := image.Config(metadata.ResourceBroker, metadata.ClusterDefault)
	switch key {
	case topicconfig.UncleanLeaderElectionEnable:
		byDefault, _ := defaults.Get(key)
		return topicconfig.IsTrue(value) || !topicconfig.IsTrue(byDefault)
	case topicconfig.MinInsyncReplicas:
		// A value equal to the default stays, because a restored ReplicaSet may be about to lower the default.
		minISR, err := strconv.Atoi(strings.TrimSpace(value))
		return err == nil && (minISR == 1 || minISR < topicconfig.Defaults{}.MinISR(topicconfig.Set{Cluster: defaults.Get}))
	}
	return false
}

func (d Desired) replicaSet() *resolved.ReplicaSet { return cmp.Or(d.Set, &resolved.ReplicaSet{}) }

// repeatsDefault reports whether a topic would inherit the same value, for the configs that a Mirror sets on every topic.
// The defaults of some others depend on the node, which the image does not show.
func repeatsDefault(image *metadata.Image, name, value string) bool {
	if !slices.Contains(mirrorlink.FollowedConfigs(), name) {
		return false
	}
	key, _ := topicconfig.Lookup(name)
	defaults := image.Config(metadata.ResourceBroker, metadata.ClusterDefault)
	inherited, _ := topicconfig.Defaults{}.Value(key, topicconfig.Set{Cluster: defaults.Get})
	return SameValue(value, inherited)
}

// configChange returns the change that brings the topic's configs in line with d, or nil if they are.
func (d Desired) configChange(image *metadata.Image, omitted omissions) *ConfigChange {
	committed := CommittedConfigs(image, d.Name)
	change := ConfigChange{Set: map[string]string{}, Remove: omitted.Reset}
	maps.Copy(change.Set, d.Configs)
	maps.Copy(change.Set, omitted.Set)
	maps.DeleteFunc(change.Set, func(key, value string) bool { return committed[key] == value })
	maps.Copy(change.Set, d.undoneOverrides(image))
	if len(change.Set) == 0 && len(change.Remove) == 0 {
		return nil
	}
	return &change
}

func (d Desired) planConfigs(image *metadata.Image) Request {
	switch {
	case d.Configs == nil:
		return Request{}
	case d.Copy:
		return Request{Alter: &ConfigChange{Set: d.Configs}}
	}
	change := d.configChange(image, d.omittedConfigs(image))
	switch {
	case change == nil:
		return Request{}
	case !d.Owner.permits(change, mirrorlink.Of(image, d.Name)):
		return Request{Wait: true}
	case d.deletesRemoteData(change, image):
		return Request{Impossible: errUntiering}
	}
	// The change must not leave the topic to defaults that the ReplicaSet has yet to replace.
	if err := omission.CheckInherited(d.replicaSet(), topicconfig.In(image, d.Name), change.Set, change.Remove); err != nil {
		return Request{Impossible: err}
	}
	return Request{Alter: change}
}

// permits reports whether the status has recorded the topic and the keys of a change. A key is recorded before it is set, so
// that a crash in between cannot leave it unmanaged.
func (o Owner) permits(change *ConfigChange, link mirrorlink.Link) bool {
	for key := range change.Set {
		if !o.manages(link, key) {
			return false
		}
	}
	return o.TopicID != ""
}

var errUntiering = errors.New("the topic is tiered, and this spec would delete the records that are only in the bucket: " +
	"set spec.tiering to {} to keep it tiered, or its mode to ReadOnly to stop uploads, or to DeleteRemoteData to delete them")

// deletesRemoteData reports whether a change sets remote.storage.enable=false without the spec's consent to the deletion.
// The controller would also accept a consent that another client has left on the topic.
func (d Desired) deletesRemoteData(change *ConfigChange, image *metadata.Image) bool {
	value, sets := change.Set[topicconfig.RemoteStorageEnable]
	return sets && !topicconfig.IsTrue(value) && apiview.Tiered(image, d.Name) &&
		!topicconfig.IsTrue(d.Configs[topicconfig.RemoteLogDeleteOnDisable])
}
