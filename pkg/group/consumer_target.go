package group

import (
	"encoding/binary"
	"hash/fnv"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/group/internal/assignor"
	"github.com/highwater-io/highwater/pkg/group/internal/record"
)

// Computing a target assignment visits the whole group. A large group therefore does it at most once per
// refreshInterval, and the changes in between share the next one.
const (
	refreshInterval = time.Second
	// A group is large above either of these. Entries are its partitions and the names in its distinct subscriptions.
	largeMembers, largeEntries = 100, 10_000
)

func (c *consumerGroup) large() bool {
	return len(c.members) > largeMembers || c.coveredPartitions+c.subscriptions.names > largeEntries
}

// subscribedNames returns the names of all members' topics.
func (c *consumerGroup) subscribedNames() map[string]bool {
	names := map[string]bool{}
	for _, list := range c.subscriptions.lists {
		for _, name := range list.topics {
			names[name] = true
		}
	}
	for _, r := range c.regexes {
		for _, name := range r.topics {
			names[name] = true
		}
	}
	return names
}

// subscribedTopics returns the subscribed topics that exist, sorted by id.
func (c *consumerGroup) subscribedTopics(all Topics) []Topic {
	var topics []Topic
	for name := range c.subscribedNames() {
		if topic, ok := all.ByName(name); ok {
			topics = append(topics, topic)
		}
	}
	slices.SortFunc(topics, func(a, b Topic) int { return a.ID.Compare(b.ID) })
	return topics
}

func hashTopics(topics []Topic) int64 {
	if len(topics) == 0 {
		return 0
	}
	hash := fnv.New64a()
	for _, t := range topics {
		hash.Write(binary.BigEndian.AppendUint32(t.ID[:], uint32(t.Partitions)))
	}
	return int64(hash.Sum64())
}

func (c *consumerGroup) bumpEpoch(g *group) {
	c.epoch++
	c.storeGroupEpoch(g)
}

// refresh starts a new epoch if the caller changed a subscription or the subscribed topics have changed, and gives the
// current epoch a target assignment unless the group has to wait for that. It does no work in a stable group.
func (c *consumerGroup) refresh(g *group, client Client, changed bool) {
	if g.env.now.Monotonic < c.nextRefresh {
		if changed {
			c.dropUnusedRegexes(g)
			c.bumpEpoch(g)
		}
		return
	}
	outdated := changed || c.epoch > c.assignmentEpoch || c.topicsVersion != g.env.topicsVersion || c.matching
	if !outdated && (c.withheld == 0 || !g.topicsFit(c.withheld)) {
		return
	}
	c.withheld, c.topicsVersion = 0, g.env.topicsVersion
	rematched := c.resolveRegexes(g, client)
	topics := c.affordableTopics(g)
	previous := c.topicsHash
	c.topicsHash = hashTopics(topics)
	switch {
	case changed || rematched || c.topicsHash != previous && c.epoch == c.assignmentEpoch:
		c.bumpEpoch(g)
	case c.topicsHash != previous:
		c.storeGroupEpoch(g) // the epoch has no target assignment yet
	}
	if c.epoch > c.assignmentEpoch {
		c.computeTarget(g, topics)
	}
	if c.large() {
		c.nextRefresh = g.env.now.Monotonic.Add(refreshInterval)
	}
}

func (c *consumerGroup) computeTarget(g *group, subscribed []Topic) {
	c.cover(subscribed)
	var topics []assignor.Topic
	indexes := map[string]int{}
	for i, t := range subscribed {
		topics = append(topics, assignor.Topic{ID: t.ID, Partitions: t.Partitions})
		indexes[t.Name] = i
	}
	type selection struct {
		names *subscription
		regex *regex
	}
	selected := map[selection][]int{}
	members := c.sorted()
	input := make([]assignor.Member, len(members))
	for i, m := range members {
		key := selection{m.subscription, c.regexes[m.metadata.Regex]}
		list, known := selected[key]
		if !known {
			list = appendIndexes(nil, m.metadata.Topics, indexes)
			if key.regex != nil {
				list = appendIndexes(list, key.regex.topics, indexes)
			}
			slices.Sort(list)
			list = slices.Compact(list)
			selected[key] = list
		}
		input[i] = assignor.Member{
			ID: m.id, InstanceID: valueOf(m.metadata.InstanceID), Topics: list, Current: m.target,
		}
	}
	name := c.assignor()
	for i, target := range assignor.ByName(name)(topics, input) {
		if m := members[i]; !slices.Equal(m.target, target) {
			m.target = slices.Clone(target) // without spare capacity
			m.storeTarget(g)
		}
	}
	c.assignmentEpoch = c.epoch
	c.storeAssignmentEpoch(g)
	g.observe(Rebalanced, "epoch %d has %d members and uses the %s assignor", c.epoch, len(members), name)
}

func appendIndexes(list []int, names []string, indexes map[string]int) []int {
	for _, name := range names {
		if index, exists := indexes[name]; exists {
			list = append(list, index)
		}
	}
	return list
}

func sameSubscription(a, b *record.MemberValue) bool {
	return a.Regex == b.Regex && slices.Equal(a.Topics, b.Topics)
}

// assignor returns the assignor that most members name.
func (c *consumerGroup) assignor() string {
	votes, best := map[string]int{}, assignor.Default
	for _, m := range c.members {
		if name := valueOf(m.metadata.Assignor); assignor.ByName(name) != nil {
			votes[name]++
		}
	}
	for name, n := range votes {
		if n > votes[best] || n == votes[best] && name > best {
			best = name
		}
	}
	return best
}
