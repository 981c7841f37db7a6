package replicas

import (
	"sync"

	"github.com/highwater-io/highwater/internal/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// maxCachedValues limits valuesCache to about 500 KB. A full cache starts again empty.
const maxCachedValues = 1024

type parsedValues struct {
	values  topicconfig.Values
	invalid error
}

// valuesCache spares each partition the parsing of its topic's configs, which every ISR change and retention check needs.
type valuesCache struct {
	mu      sync.Mutex // may be taken with any other lock held
	entries map[brokerconfig.TopicSources]parsedValues
}

// TopicValues returns a topic's configs on this broker. applyPartition logs invalid ones.
func (m *Manager) TopicValues(image *metadata.Image, topic string) topicconfig.Values {
	values, _ := m.parseValues(image, topic)
	return values
}

// parseValues is TopicValues with the error of the first invalid config, whose default applies.
func (m *Manager) parseValues(image *metadata.Image, topic string) (topicconfig.Values, error) {
	key := brokerconfig.SourcesOf(image, m.cfg.NodeID, topic)
	c := &m.values
	c.mu.Lock()
	defer c.mu.Unlock()
	entry, cached := c.entries[key]
	if !cached {
		if c.entries == nil || len(c.entries) == maxCachedValues {
			c.entries = map[brokerconfig.TopicSources]parsedValues{}
		}
		entry.values, entry.invalid = m.defaults.Values(m.topicSet(image, topic))
		c.entries[key] = entry
	}
	return entry.values, entry.invalid
}

// topicSet returns the sources of a topic's configs on this broker.
func (m *Manager) topicSet(image *metadata.Image, topic string) topicconfig.Set {
	return brokerconfig.TopicSet(image, m.cfg.NodeID, topic)
}
