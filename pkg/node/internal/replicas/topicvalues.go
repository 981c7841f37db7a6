package replicas

import (
	"sync"

	"github.com/highwater-io/highwater/internal/kafka/brokerconfig"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/logdir"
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

// valuesCache spares each partition the parsing of its topic's configs, which every ISR change and retention check needs.
type valuesCache struct {
	mu      sync.Mutex // may be taken with any other lock held
	entries map[brokerconfig.TopicSources]parsedValues
}

// TopicValues returns the configs on which this broker acts for a topic. They differ from those that are set while a
// Mirror copies the topic, and for mirrorlink.RetentionDelay afterwards. applyPartition logs invalid ones.
func (m *Manager) TopicValues(image *metadata.Image, topic string) topicconfig.Values {
	values, _ := m.parseValues(image, topic)
	return values
}

// parseValues is TopicValues with the error of the first invalid config, whose default applies.
func (m *Manager) parseValues(image *metadata.Image, topic string) (topicconfig.Values, error) {
	entry := m.values.get(brokerconfig.SourcesOf(image, m.cfg.NodeID, topic), func() parsedValues {
		values, invalid := m.defaults.Values(m.topicSet(image, topic))
		link := mirrorlink.Of(image, topic)
		return parsedValues{link.Effective(values), invalid, link.RetentionStartsAtMs()}
	})
	// The delay must not let producers fill the volume. For a tiered topic, eviction prevents that.
	if m.clock.WallMillis() < entry.retentionStartsAtMs && (entry.values.RemoteStorage || !underPressure(m.dir)) {
		entry.values.RetentionMs, entry.values.RetentionBytes = -1, -1
	}
	return entry.values, entry.invalid
}

func underPressure(dir *logdir.Dir) bool {
	space, err := dir.Space(dir.Path())
	return err == nil && space.TotalBytes > 0 && space.FreeBytes-dir.MinFreeBytes() < space.TotalBytes/100*lowFreePercent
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

// topicSet returns the sources of a topic's configs on this broker.
func (m *Manager) topicSet(image *metadata.Image, topic string) topicconfig.Set {
	return brokerconfig.TopicSet(image, m.cfg.NodeID, topic)
}
