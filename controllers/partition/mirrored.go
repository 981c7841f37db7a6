package partition

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// setCaughtUp shows the verdict of the Mirror reconciler. partition is nil if none is committed, or the metadata has not been
// read yet.
func setCaughtUp(c *report.Conditions, f facts, partition *metadata.Partition) {
	const condition = hwv1alpha1.PartitionCaughtUp
	c.Omit(condition)
	if f.state.Image == nil && f.verdict.reason != hwv1alpha1.ReasonReplicaSetNotFound {
		c.Keep(condition)
	}
	if partition == nil || !mirrorlink.Of(f.state.Image, f.family.topic).ReadOnly() {
		return
	}
	switch verdict, known := f.told.Mirrored(cluster.PartitionRef{Topic: f.family.topic, Index: f.p.Spec.Index}); {
	case known && verdict.Reason == "":
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonCaughtUp, "the partition is read-only, and follows its source")
	case known:
		c.SetReported(condition, verdict.Reason, verdict.Message)
	case !c.Keep(condition):
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonPending, "the partition is read-only, and its leader has not reported its progress")
	}
}

// standalone reports whether p manages its partition together with the other Partitions of the Kafka topic.
func standalone(p *hwv1alpha1.Partition) bool {
	return p.OwningTopic() == nil && p.OwningMirror() == nil && !p.IsView()
}

// yields reports whether p is a Mirror's, and another object names its topic. The Mirror is then about to delete it.
func (f family) yields(p *hwv1alpha1.Partition) bool {
	return p.OwningMirror() != nil && slices.ContainsFunc(f.members, func(other *hwv1alpha1.Partition) bool { return other.OwningMirror() == nil })
}

// copiedByMirror reports whether a Mirror takes a config from its source.
func copiedByMirror(key string) bool {
	return slices.Contains(mirrorlink.FollowedConfigs(), key) || slices.Contains(mirrorlink.TieringConfigs(), key) ||
		key == topicconfig.DeadLetterQueueEnable
}

// followsSource reports whether a Mirror decides a config that the spec omits.
func followsSource(link mirrorlink.Link, key string) bool {
	return link.ReadOnly() && copiedByMirror(key)
}

// recallsSource reports whether a removed override still returns to the source's value. That lasts until retention starts,
// because the operator can see a promotion before an edit that was applied with it.
func (f family) recallsSource(link mirrorlink.Link) bool {
	return link.ReadOnly() || f.now.UnixMilli() < link.RetentionStartsAtMs()
}

// undoneOverrides returns the source's values of the overrides that have left the spec of a promoted topic. Before the
// promotion, the Mirror sets them.
func (f family) undoneOverrides(status *hwv1alpha1.PartitionStatus, image *metadata.Image) map[string]string {
	link := mirrorlink.Of(image, f.topic)
	if link.ReadOnly() || !f.recallsSource(link) {
		return nil
	}
	topic, committed := f.withSpec(image), committedConfig(image, f.topic)
	omitted := func(key string) bool {
		_, wanted := f.settings.configs[key]
		return !wanted
	}
	policyRemoved := committed[topicconfig.CleanupPolicy] != "" && omitted(topicconfig.CleanupPolicy) && manages(status, link, topicconfig.CleanupPolicy)
	// The retention of a source that only compacts goes with its policy.
	unlimited := link.Retention.Unlimited(topic)
	undone := link.UndoOverrides(topic, func(key string) bool {
		return omitted(key) && (manages(status, link, key) || policyRemoved && unlimited[key] != "")
	})
	if startsToDelete(link, topic, undone) {
		delete(undone, topicconfig.CleanupPolicy)
	}
	return undone
}

// startsToDelete reports whether an undone policy would newly compact the records that the topic has accepted since its
// promotion, or expire them sooner than the source would.
func startsToDelete(link mirrorlink.Link, topic topicconfig.Set, undone map[string]string) bool {
	own, _ := topicconfig.Defaults{}.Values(topic) // An invalid value counts as unset.
	staysShorter := func(o mirrorlink.Override) bool {
		return (o.Name == topicconfig.RetentionMs || o.Name == topicconfig.RetentionBytes) && undone[o.Name] == ""
	}
	return !own.Compact || !own.Delete && slices.ContainsFunc(link.Overrides(topic), staysShorter)
}

// withSpec returns the topic's configs as they are once those of the spec are committed.
func (f family) withSpec(image *metadata.Image) topicconfig.Set {
	topic := topicconfig.In(image, f.topic)
	committed := topic.Topic
	topic.Topic = func(key string) (string, bool) {
		if value, wanted := f.settings.configs[key]; wanted {
			return value, true
		}
		return committed(key)
	}
	return topic
}

// departsFromSource reports whether a config of a promoted topic is known not to be the one that its Mirror has copied.
// An object that is gone may have set it.
func (f family) departsFromSource(image *metadata.Image, key, value string) bool {
	link := mirrorlink.Of(image, f.topic)
	if link.State == "" || f.recallsSource(link) {
		return false
	}
	source, known := link.SourceConfigs(f.withSpec(image))[key]
	return known && source != value
}

// hasSourceValue reports whether a config is the source's again, and so no longer the spec's to reset.
func (f family) hasSourceValue(image *metadata.Image, key, value string) bool {
	link := mirrorlink.Of(image, f.topic)
	if !f.recallsSource(link) {
		return false
	}
	source, known := link.SourceConfigs(f.withSpec(image))[key]
	return known && source == value
}
