package topicplan

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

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
func (d Desired) recallsSource(link mirrorlink.Link) bool {
	return link.ReadOnly() || d.Now.UnixMilli() < link.RetentionStartsAtMs()
}

// undoneOverrides returns the source's values of the overrides that have left the spec of a promoted topic. Before the
// promotion, the Mirror sets them.
func (d Desired) undoneOverrides(image *metadata.Image) map[string]string {
	link := mirrorlink.Of(image, d.Name)
	if link.ReadOnly() || !d.recallsSource(link) {
		return nil
	}
	topic, committed := d.withSpec(image), CommittedConfigs(image, d.Name)
	omitted := func(key string) bool {
		_, wanted := d.Configs[key]
		return !wanted
	}
	policyRemoved := committed[topicconfig.CleanupPolicy] != "" && omitted(topicconfig.CleanupPolicy) && d.Owner.manages(link, topicconfig.CleanupPolicy)
	// The retention of a source that only compacts goes with its policy.
	unlimited := link.Retention.Unlimited(topic)
	undone := link.UndoOverrides(topic, func(key string) bool {
		return omitted(key) && (d.Owner.manages(link, key) || policyRemoved && unlimited[key] != "")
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
func (d Desired) withSpec(image *metadata.Image) topicconfig.Set {
	topic := topicconfig.In(image, d.Name)
	committed := topic.Topic
	topic.Topic = func(key string) (string, bool) {
		if value, wanted := d.Configs[key]; wanted {
			return value, true
		}
		return committed(key)
	}
	return topic
}

// departsFromSource reports whether a config of a promoted topic is known not to be the one that its Mirror has copied.
// An object that is gone may have set it.
func (d Desired) departsFromSource(image *metadata.Image, key, value string) bool {
	link := mirrorlink.Of(image, d.Name)
	if link.State == "" || d.recallsSource(link) {
		return false
	}
	source, known := link.SourceConfigs(d.withSpec(image))[key]
	return known && source != value
}

// hasSourceValue reports whether a config is the source's again, and so no longer the spec's to reset.
func (d Desired) hasSourceValue(image *metadata.Image, key, value string) bool {
	link := mirrorlink.Of(image, d.Name)
	if !d.recallsSource(link) {
		return false
	}
	source, known := link.SourceConfigs(d.withSpec(image))[key]
	return known && source == value
}
