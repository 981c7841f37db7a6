package simulator

import (
	"encoding/binary"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
)

// groupMachine is the shardMachine of a group coordinator.
type groupMachine struct {
	*group.Shard
	c          *shard
	partitions int // in the topics that the core knows
}

func newGroupMachine(c *shard, observe func(group.Event)) *groupMachine {
	return &groupMachine{c: c, Shard: group.NewShard(group.Config{Timing: groupTiming, Memory: &c.memory, Observe: observe, NewID: func() (id ident.UUID) {
		binary.BigEndian.PutUint64(id[:], c.n.dice.Uint64())
		return id
	}})}
}

// groups returns the core of a group coordinator.
func (c *shard) groups() *group.Shard { return c.machine.(*groupMachine).Shard }

func (m *groupMachine) start(now group.Time) {
	m.partitions = countPartitions(m.c.n.image)
	m.Activate(now, group.TopicsOf(m.c.n.image))
}

func (m *groupMachine) metadataChanged(now group.Time) {
	if partitions := countPartitions(m.c.n.image); partitions != m.partitions {
		m.partitions = partitions
		m.TopicsChanged(now, group.TopicsOf(m.c.n.image), false)
	}
}

func (s *groupSim) newMachine(c *shard) shardMachine {
	return newGroupMachine(c, func(e group.Event) {
		s.w.Trace("node %d: %s: %s", c.n.id, e.Group, e.Message)
		switch {
		case e.Kind == group.MemberExpired:
			s.tally.Expirations++
		case e.Kind == group.LimitReached && c.memory.full:
			s.tally.MemoryRejections++
		case e.Kind == group.LimitReached || e.Kind == group.RecordSkipped:
			s.fail("Coordinator: node %d: group %s: %s", c.n.id, e.Group, e.Message)
		}
	})
}
