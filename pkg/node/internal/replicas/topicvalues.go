package replicas

import (
	"sync"

	"github.com/highwater-io/highwater/internal/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// maxCachedValues limits valuesCache to about 500 KB. A full cache starts again empty.
const maxCachedValues = 1024

// configSources identifies the inputs of a topic's values. Configs are immutable and compare by identity, and images share those
// that have not changed, so an entry can never be stale.
type configSources struct{ topic, broker, cluster metadata.Config }

type parsedValues struct {
	values  topicconfig.Values
	invalid error
}

// valuesCache spares each partition the parsing of its topic's configs, which every ISR change and retention check needs.
type valuesCache struct {
	mu      sync.Mutex // may be taken with any other lock held
	entries map[configSources]parsedValues
}

// TopicValues returns a topic's configs on this broker. applyPartition logs invalid ones.
func (m *Manager) TopicValues(image *metadata.Image, topic string) topicconfig.Values {
	values, _ := m.parseValues(image, topic)
	return values
}

// parseValues is TopicValues with the error of the first invalid config, whose default applies.
func (m *Manager) parseValues(image *metadata.Image, topic string) (topicconfig.Values, error) {
	key := configSources{
		topic:   image.Config(metadata.ResourceTopic, topic),
		broker:  image.Config(metadata.ResourceBroker, brokerconfig.ResourceName(m.cfg.NodeID)),
		cluster: image.Config(metadata.ResourceBroker, metadata.ClusterDefault),
	}
	c := &m.values
	c.mu.Lock()
	defer c.mu.Unlock()
	entry, cached := c.entries[key]
	if !cached {
		if c.entries == nil || len(c.entries) == maxCachedValues {
			c.entries = map[configSources]parsedValues{}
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
