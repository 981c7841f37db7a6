package group

import (
	"encoding/binary"
	"hash/fnv"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/group/internal/assignor"
	"github.com/highwater-io/highwater/pkg/group/internal/record"
)

// Computing a target assignment visits the whole group. A large group therefore does it at most once per refreshInterval, and
// the changes in between share the next one.
const (
	refreshInterval = time.Second
	// A group is large above either of these. Entries are its partitions and the names in its distinct subscriptions.
	largeMembers, largeEntries = 100, 10_000
)

func (c *consumerGroup) large() bool {
	return len(c.members) > largeMembers || c.coveredPartitions+c.subscriptions.names > largeEntries
}

// subscribed returns the names of all members' topics.
func (c *consumerGroup) subscribed() map[string]bool {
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
func (s *Shard) subscribedTopics(c *consumerGroup) []Topic {
	var topics []Topic
	for name := range c.subscribed() {
		if topic, ok := s.topics.ByName(name); ok {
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

func (s *Shard) bumpEpoch(g *group) {
	g.consumer.epoch++
	s.storeGroupEpoch(g)
}

// refresh starts a new epoch if the caller changed a subscription or the subscribed topics have changed, and gives the current
// epoch a target assignment unless the group has to wait for that. It does no work in a stable group.
func (s *Shard) refresh(g *group, client Client, changed bool) {
	c := g.consumer
	if s.now.Monotonic < c.nextRefresh {
		if changed {
			s.dropUnusedRegexes(g)
			s.bumpEpoch(g)
		}
		return
	}
	outdated := changed || c.epoch > c.assignmentEpoch || c.topicsVersion != s.topicsVersion || c.matching
	if !outdated && (c.withheld == 0 || !s.topicsFit(g, c.withheld)) {
		return
	}
	c.withheld, c.topicsVersion = 0, s.topicsVersion
	changed = s.resolveRegexes(g, client) || changed
	topics := s.affordableTopics(g)
	previous := c.topicsHash
	switch c.topicsHash = hashTopics(topics); {
	case changed || c.topicsHash != previous && c.epoch == c.assignmentEpoch:
		s.bumpEpoch(g)
	case c.topicsHash != previous:
		s.storeGroupEpoch(g) // the epoch has no target assignment yet
	}
	if c.epoch > c.assignmentEpoch {
		s.computeTarget(g, topics)
	}
	if c.large() {
		c.nextRefresh = s.now.Monotonic.Add(refreshInterval)
	}
}

func (s *Shard) computeTarget(g *group, subscribed []Topic) {
	c := g.consumer
	c.cover(subscribed)
	var topics []assignor.Topic
	indexes := map[string]int{}
	for i, t := range subscribed {
		topics, indexes[t.Name] = append(topics, assignor.Topic{ID: t.ID, Partitions: t.Partitions}), i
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
			if list = appendIndexes(nil, m.metadata.Topics, indexes); key.regex != nil {
				list = appendIndexes(list, key.regex.topics, indexes)
			}
			slices.Sort(list)
			list = slices.Compact(list)
			selected[key] = list
		}
		input[i] = assignor.Member{ID: m.id, InstanceID: valueOf(m.metadata.InstanceID), Topics: list, Current: m.target}
	}
	name := c.assignor()
	for i, target := range assignor.ByName(name)(topics, input) {
		if m := members[i]; !slices.Equal(m.target, target) {
			m.target = slices.Clone(target) // without spare capacity
			s.storeTarget(g, m)
		}
	}
	c.assignmentEpoch = c.epoch
	s.storeAssignmentEpoch(g)
	s.observe(Rebalanced, g.id, "epoch %d has %d members and uses the %s assignor", c.epoch, len(members), name)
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
