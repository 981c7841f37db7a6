package quorum

import (
	"fmt"

	"github.com/highwater-io/highwater/test/internal/rawlog"
)

// configs is what topics are set to: topic, key, value.
type configs struct {
	values map[string]map[string]string
	names  map[[16]byte]string
}

func newConfigs() *configs {
	return &configs{values: map[string]map[string]string{}, names: map[[16]byte]string{}}
}

func (c *configs) set(topic, key, value string) {
	if c.values[topic] == nil {
		c.values[topic] = map[string]string{}
	}
	c.values[topic][key] = value
}

func (c *configs) replay(b rawlog.Batch) error {
	records, err := b.Records()
	for _, record := range records {
		switch r := record.Value.(type) {
		case rawlog.Topic:
			c.names[r.ID] = r.Name
		case rawlog.RemoveTopic:
			delete(c.values, c.names[r.ID])
			delete(c.names, r.ID)
		case rawlog.TopicConfig:
			if r.Value == nil {
				delete(c.values[r.Topic], r.Key)
			} else {
				c.set(r.Topic, r.Key, *r.Value)
			}
		}
	}
	return err
}

// differ says where the configs of the topics in want are others.
func (c *configs) differ(want map[string]map[string]string) error {
	for topic, keys := range want {
		for key, value := range keys {
			if got, ok := c.values[topic][key]; got != value {
				return fmt.Errorf("%s of topic %s is %.20s… (%t), acknowledged was %.20s…", key, topic, last(got), ok, last(value))
			}
		}
		if len(c.values[topic]) != len(keys) {
			return fmt.Errorf("topic %s has %d configs, acknowledged were %d", topic, len(c.values[topic]), len(keys))
		}
	}
	return nil
}

// last is what tells values apart: they begin with zeros.
func last(s string) string { return s[max(0, len(s)-16):] }
