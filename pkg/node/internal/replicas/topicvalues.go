package replicas

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/kafka/brokerconfig"
	"github.com/highwater-io/highwater/internal/kafka/deletedtopic"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/kafka/restoremark"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/replicas/host"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// maxCachedValues limits valuesCache to about 500 KB. A full cache starts again empty.
const maxCachedValues = 1024

type parsedValues struct {
	values  topicconfig.Values
	invalid error
	// retentionStartsAtMs is 0 unless a Mirror has promoted the topic.
	retentionStartsAtMs int64
}

// valuesCache spares each partition the parsing of its topic's configs, which every ISR change and retention check
// needs.
type valuesCache struct {
	mu      sync.Mutex // may be taken with any other lock held
	entries map[brokerconfig.TopicSources]parsedValues
}

// topicSettings resolves the topic configs that apply on this broker. It may be called with any lock held.
type topicSettings struct {
	env   *host.Env
	cache valuesCache
	// The number of replicas and the volume's size determine the default segment size.
	hosted      *hostedReplicas
	volumeBytes atomic.Int64
}

// measureVolume reads the volume's size, which an expansion changes.
func (t *topicSettings) measureVolume() { t.volumeBytes.Store(t.env.Dir.VolumeBytes()) }

// values returns the configs on which this broker acts for a topic. They differ from those that are set while a
// Mirror copies the topic, and for mirrorlink.RetentionDelay afterwards, and after a restore to an earlier time.
// applyPartition logs invalid ones.
func (t *topicSettings) values(image *metadata.Image, topic string) topicconfig.Values {
	values, _ := t.parse(image, topic)
	return values
}

// parse is values with the error of the first invalid config, whose default applies.
func (t *topicSettings) parse(image *metadata.Image, topic string) (topicconfig.Values, error) {
	entry := t.cache.get(brokerconfig.SourcesOf(image, t.env.Config.NodeID, topic), func() parsedValues {
		values, invalid := t.env.Config.TopicDefaults.Values(t.sources(image, topic))
		link := mirrorlink.Of(image, topic)
		return parsedValues{link.Effective(values), invalid, link.RetentionStartsAtMs()}
	})
	nowMs := t.env.Clock.WallMillis()
	if source := restoremark.SourceOf(image, topic); source.StartedAtMs > 0 && restoremark.WasRestored(image, topic) {
		entry.values.RetentionMs = source.Retention(entry.values.RetentionMs, nowMs)
		// Like a Mirror's copy, a restored log has other segments than its source.
		entry.retentionStartsAtMs = max(entry.retentionStartsAtMs, source.StartedAtMs+mirrorlink.RetentionDelay.Milliseconds())
	}
	if t, exists := image.Topic(topic); exists {
		if undo, undone := deletedtopic.UndoOf(image, t.ID); undone { // The records do not age while they are deleted.
			pause := restoremark.Source{AtMs: undo.DeletedAtMs, StartedAtMs: undo.AtMs}
			entry.values.RetentionMs = pause.Retention(entry.values.RetentionMs, nowMs)
		}
	}
	// The delay must not let producers fill the volume. For a tiered topic, eviction prevents that.
	if nowMs < entry.retentionStartsAtMs &&
		(entry.values.RemoteStorage || !underPressure(t.env.Dir)) {
		entry.values.RetentionMs, entry.values.RetentionBytes = -1, -1
	}
	return entry.values, entry.invalid
}

func (c *valuesCache) get(key brokerconfig.TopicSources, parse func() parsedValues) parsedValues {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry, cached := c.entries[key]
	if !cached {
		if c.entries == nil || len(c.entries) == maxCachedValues {
			c.entries = map[brokerconfig.TopicSources]parsedValues{}
		}
		entry = parse()
		c.entries[key] = entry
	}
	return entry
}

// sources returns the sources of a topic's configs on this broker.
func (t *topicSettings) sources(image *metadata.Image, topic string) topicconfig.Set {
	return brokerconfig.TopicSet(image, t.env.Config.NodeID, topic)
}

// mayDelete reports whether a topic's cleanup.policy includes delete.
func (t *topicSettings) mayDelete(topic string) bool {
	key, _ := topicconfig.Lookup(topicconfig.CleanupPolicy)
	policy, _ := t.env.Config.TopicDefaults.Value(key, t.sources(t.env.Image(), topic))
	return slices.Contains(topicconfig.SplitList(policy), "delete")
}

// TopicValues returns the configs on which this broker acts for a topic, including the overrides for a Mirror.
func (m *Manager) TopicValues(image *metadata.Image, topic string) topicconfig.Values {
	return m.topics.values(image, topic)
}
