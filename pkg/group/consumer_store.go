package group

import (
	"errors"
	"maps"
	"slices"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
)

func (c *consumerGroup) storeGroupEpoch(g *group) {
	c.epochMillis = g.env.now.WallMillis
	g.store(record.GroupEpoch, "", record.Encode(&record.GroupEpochValue{Epoch: c.epoch, MetadataHash: c.topicsHash}))
}

func (c *consumerGroup) storeAssignmentEpoch(g *group) {
	g.store(record.AssignmentEpoch, "", record.Encode(&record.AssignmentEpochValue{Epoch: c.assignmentEpoch}))
}

func (m *consumerMember) storeMetadata(g *group) {
	g.store(record.Member, m.id, record.Encode(&m.metadata))
}

func (m *consumerMember) storeTarget(g *group) {
	g.store(record.TargetAssignment, m.id, record.Encode(&record.TargetAssignmentValue{Partitions: m.target}))
}

func (m *consumerMember) storeCurrent(g *group) {
	g.store(record.CurrentAssignment, m.id, record.Encode(&m.current))
}

// erase writes tombstones in the order that Kafka's loader requires, as does consumerGroup.erase.
func (m *consumerMember) erase(g *group) {
	g.erase(record.CurrentAssignment, m.id)
	g.erase(record.TargetAssignment, m.id)
	g.erase(record.Member, m.id)
}

func (c *consumerGroup) erase(g *group) {
	for _, m := range c.sorted() {
		m.erase(g)
	}
	for _, expression := range slices.Sorted(maps.Keys(c.regexes)) {
		if c.regexes[expression].stored {
			g.erase(record.Regex, expression)
		}
	}
	g.erase(record.AssignmentEpoch, "")
	g.erase(record.PartitionMetadata, "")
	g.erase(record.GroupEpoch, "")
}

func restoreConsumer(g *group, values map[record.Key]storedValue) error {
	var errs []error
	decode := func(kind record.Type, name string, into record.Value) {
		if value, ok := values[record.Key{Type: kind, Group: g.id, Name: name}]; ok {
			errs = append(errs, record.Decode(value.bytes, into))
		}
	}
	var epoch record.GroupEpochValue
	var assignmentEpoch record.AssignmentEpochValue
	decode(record.GroupEpoch, "", &epoch)
	decode(record.AssignmentEpoch, "", &assignmentEpoch)
	c := newConsumerGroup()
	c.epoch, c.topicsHash, c.assignmentEpoch = epoch.Epoch, epoch.MetadataHash, assignmentEpoch.Epoch
	for key, value := range values {
		switch key.Type {
		case record.GroupEpoch:
			c.epochMillis = value.wallMillis
		case record.Regex:
			var matches record.RegexValue
			decode(record.Regex, key.Name, &matches)
			r := c.regexOf(key.Name)
			r.topics, r.stored = matches.Topics, true
			r.measure(nil)
		case record.Member:
			m := newConsumerMember(key.Name)
			var target record.TargetAssignmentValue
			decode(record.Member, m.id, &m.metadata)
			if value.subscription != nil {
				m.metadata.Topics = value.subscription.topics
			}
			decode(record.CurrentAssignment, m.id, &m.current)
			decode(record.TargetAssignment, m.id, &target)
			m.target = target.Partitions
			if m.classic() && len(m.metadata.Classic.Protocols) == 0 {
				errs = append(errs, errors.New("a classic member has no protocols"))
			}
			c.add(m)
		}
	}
	c.coverTargets()
	if err := errors.Join(errs...); err != nil {
		c.erase(g)
		return err
	}
	g.protocol = c
	for _, m := range c.members {
		if len(m.held()) == 0 && m.current.Epoch < c.epoch {
			m.joined = m.current.Epoch + 1 // it may have joined after its epoch's assignment
		}
		m.extendSession(g)
		if m.current.State == record.Unrevoked && m.current.Epoch != staticLeaveEpoch {
			m.awaitStep(g)
		}
	}
	return nil
}
