package replicas

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

// maxCachedValues limits valuesCache to about 500 KB. A full cache starts again empty.
const maxCachedValues = 1024

type parsedValues struct {
	values  topicconfig.Values
	invalid error
	// retentionStartsAtMs is 0 unless a Mirror has promoted the topic.
	retentionStartsAtMs int64
	// sourceCompaction bounds the topic's own until then.
	sourceCompaction mirrorlink.Compaction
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
// Mirror copies the topic, and for mirrorlink.RetentionDelay afterwards, after a restore, and while compaction is suspended.
// applyPartition logs invalid ones.
func (t *topicSettings) values(image *metadata.Image, topic string) topicconfig.Values {
	values, _ := t.parse(image, topic)
	return values
}

// parse is values with the error of the first invalid config, whose default applies.
func (t *topicSettings) parse(image *metadata.Image, topic string) (topicconfig.Values, error) {
	entry := t.cache.get(brokerconfig.SourcesOf(image, t.env.Config.NodeID, topic), func() parsedValues {
		values, invalid := suspension.Values(t.env.Config.TopicDefaults, t.sources(image, topic))
		link := mirrorlink.Of(image, topic)
		return parsedValues{link.Effective(values), invalid, link.RetentionStartsAtMs(), link.Compaction}
	})
	now := t.env.Clock.Time()
	nowMs := now.PassedMs()
	// Neither a restore in progress nor the delay must let producers fill the volume. For a tiered topic, eviction
	// prevents that.
	mayWait := func() bool { return entry.values.RemoteStorage || !underPressure(t.env.Dir) }
	if nowMs < entry.retentionStartsAtMs && mayWait() {
		entry.values = entry.sourceCompaction.Bound(entry.values)
	}
	var restoringAtMs int64
	if _, restoring := marks.RestoreOf(image, topic); restoring && mayWait() {
		restoringAtMs = now.Ms
	}
	entry.values = extendAges(entry.values, marks.PausesOf(image, topic, restoringAtMs), nowMs)
	if source := marks.SourceOf(image, topic); source.StartedAtMs > 0 && marks.WasRestored(image, topic) {
		// Like a Mirror's copy, a restored log has other segments than its source.
		entry.retentionStartsAtMs = max(entry.retentionStartsAtMs, source.StartedAtMs+mirrorlink.RetentionDelay.Milliseconds())
	}
	if nowMs < entry.retentionStartsAtMs && mayWait() {
		entry.values.RetentionMs, entry.values.RetentionBytes = -1, -1
	}
	return entry.values, entry.invalid
}

// extendAges excludes a topic's pauses from each limit on the age of its records. A tiered topic's local retention
// stays, because it deletes nothing that the bucket lacks.
func extendAges(v topicconfig.Values, pauses marks.Pauses, nowMs int64) topicconfig.Values {
	v.RetentionMs = pauses.Extend(v.RetentionMs, nowMs)
	v.MinCompactionLagMs = pauses.Extend(v.MinCompactionLagMs, nowMs)
	v.MaxCompactionLagMs = pauses.Extend(v.MaxCompactionLagMs, nowMs)
	v.HorizonDelayMs = pauses.Extend(v.DeleteRetentionMs, nowMs) - v.DeleteRetentionMs
	return v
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
