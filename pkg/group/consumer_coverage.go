package group

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// A consumer group's assignments grow with its topics, which can be created or grow long after its members were
// admitted. The group is therefore charged for the partitions that its target assignment covers, and covers more only
// if they fit. The charge does not fall when a member leaves, so the others can always take over its partitions.

func coverageBytes(topics, partitions int) int64 {
	return nameOverhead*int64(topics) + partitionOverhead*int64(partitions)
}

func (c *consumerGroup) cover(topics []Topic) {
	c.covered = make(map[ident.UUID]int32, len(topics))
	c.coveredPartitions = 0
	for _, t := range topics {
		c.covered[t.ID] = t.Partitions
		c.coveredPartitions += int(t.Partitions)
	}
}

// coverTargets derives the coverage of a loaded or converted group from its members' targets.
func (c *consumerGroup) coverTargets() {
	c.cover(nil)
	for _, m := range c.members {
		for _, p := range m.target {
			if missing := p.Index + 1 - c.covered[p.Topic]; missing > 0 {
				c.covered[p.Topic] += missing
				c.coveredPartitions += int(missing)
			}
		}
	}
}

// uncoveredBytes returns the memory that a group needs to cover more topics.
func (c *consumerGroup) uncoveredBytes(topics Topics, names []string) (bytes int64) {
	for _, name := range names {
		if topic, exists := topics.ByName(name); exists && c.covered[topic.ID] == 0 {
			bytes += coverageBytes(1, int(topic.Partitions))
		}
	}
	return bytes
}

// affordableTopics returns the subscribed topics. If their partitions do not fit, it returns only those that the group
// covers already, and records the lack in withheld.
func (c *consumerGroup) affordableTopics(g *group) []Topic {
	topics, partitions := c.subscribedTopics(g.env.topics), 0
	for _, t := range topics {
		partitions += int(t.Partitions)
	}
	growth := coverageBytes(len(topics), partitions) - coverageBytes(len(c.covered), c.coveredPartitions)
	// An unchanged hash means that a previous coordinator granted these topics.
	if hashTopics(topics) == c.topicsHash || g.topicsFit(growth) {
		return topics
	}
	c.withheld = max(c.withheld, growth)
	for i, t := range topics {
		topics[i].Partitions = min(t.Partitions, c.covered[t.ID])
	}
	return slices.DeleteFunc(topics, func(t Topic) bool { return t.Partitions == 0 })
}
