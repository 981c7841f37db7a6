package group

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/share"
)

// shareStates holds a share group's state in each partition of the topics to which it has subscribed.
type shareStates struct {
	byPartition map[ident.TopicPartition]storedState
	counts      map[ident.UUID]int32 // by topic
	bytes       int64
	runs        int // in all archives
}

func newShareStates() shareStates {
	return shareStates{byPartition: map[ident.TopicPartition]storedState{}, counts: map[ident.UUID]int32{}}
}

func (t *shareStates) set(id ident.TopicPartition, s storedState) {
	if previous, exists := t.byPartition[id]; exists {
		t.bytes -= previous.bytes()
		t.runs -= len(previous.archive)
	} else {
		t.counts[id.Topic]++
	}
	t.byPartition[id] = s
	t.bytes += s.bytes()
	t.runs += len(s.archive)
}

func (t *shareStates) unset(id ident.TopicPartition) {
	t.bytes -= t.byPartition[id].bytes()
	t.runs -= len(t.byPartition[id].archive)
	delete(t.byPartition, id)
	if t.counts[id.Topic]--; t.counts[id.Topic] == 0 {
		delete(t.counts, id.Topic)
	}
}

func (t *shareStates) sorted() []ident.TopicPartition {
	return slices.SortedFunc(maps.Keys(t.byPartition), ident.TopicPartition.Compare)
}

// missingBytes returns the memory that cover would add.
func (t *shareStates) missingBytes(topics []Topic) (bytes int64) {
	for _, topic := range topics {
		bytes += shareStateOverhead * int64(max(topic.Partitions-t.counts[topic.ID], 0))
	}
	return bytes
}

// cover gives each partition of the topics a state. first is the start in a topic that is new to the group. A partition
// that is added later starts at 0, because the group has seen none of its records.
func (c *shareGroup) cover(g *group, topics []Topic, first ident.Offset) {
	for _, topic := range topics {
		start := ident.Offset(0)
		if c.states.counts[topic.ID] == 0 {
			start = first
		}
		for index := int32(0); c.states.counts[topic.ID] < topic.Partitions; index++ {
			id := ident.TopicPartition{Topic: topic.ID, Index: index}
			if _, exists := c.states.byPartition[id]; !exists {
				c.reset(g, id, start)
			}
		}
	}
}

// reset chooses a random version, which no write in flight continues, not even one for a deleted group of the same id.
// The archived records from start on are delivered again, and so leave the archive.
func (c *shareGroup) reset(g *group, id ident.TopicPartition, start ident.Offset) {
	random := g.env.newID()
	version := int32(binary.BigEndian.Uint32(random[:4]) ^ binary.BigEndian.Uint32(random[12:]))
	archive := c.states.byPartition[id].archive
	if start != ident.UnknownOffset {
		archive = archive.Within(0, start)
	}
	c.storeState(g, id, storedState{State: share.State{Version: version, LeaderEpoch: ident.UnknownEpoch, Start: start}, archive: archive})
	g.written = g.offsetsWritten
}

func (c *shareGroup) storeState(g *group, id ident.TopicPartition, s storedState) {
	s.atMillis = g.env.now.WallMillis
	g.journalArchive(id, c.states.byPartition[id].archive, s.archive)
	c.states.set(id, s)
	kind, value := record.ShareState, &s.State
	if s.update != nil {
		kind, value = record.ShareUpdate, s.update
	}
	g.journalState(kind, id, record.Encode((*record.ShareStateValue)(value)))
}

// deleteStates deletes the states that match, and returns their number.
func (c *shareGroup) deleteStates(g *group, match func(topic ident.UUID) bool) (deleted int) {
	for _, id := range c.states.sorted() {
		if match(id.Topic) {
			g.journalArchive(id, c.states.byPartition[id].archive, nil)
			c.states.unset(id)
			g.journalState(record.ShareState, id, nil)
			g.journalState(record.ShareUpdate, id, nil)
			deleted++
		}
	}
	return deleted
}

// journalState ends the current change, because a group can have more states than fit into a batch. It leaves written
// alone, so that heartbeats do not wait for acknowledgements.
func (g *group) journalState(kind record.Type, id ident.TopicPartition, value []byte) {
	key := record.Key{Type: kind, Group: g.id, Name: string(id.Topic[:]), Partition: id.Index}
	g.offsetsWritten = g.env.journal.Add(journal.Record{Key: key.Encode(), Value: value})
	g.env.journal.Seal(g.env.now.Monotonic)
	g.resized()
}

// deleteOrphanedStates deletes a share group's states in topics whose deletion is final.
func (g *group) deleteOrphanedStates() (deleted int) {
	c, ok := g.protocol.(*shareGroup)
	if !ok {
		return 0
	}
	return c.deleteStates(g, func(topic ident.UUID) bool {
		_, exists := g.env.topics.ByID(topic)
		return !exists && !g.env.topics.Restorable(topic)
	})
}

func (c *shareGroup) storeEpoch(g *group) {
	g.store(record.ShareGroup, "", record.Encode(&record.ShareGroupValue{
		Epoch: c.epoch, MetadataHash: c.topicsHash, Owner: g.owner(),
	}))
}

func (c *shareGroup) erase(g *group) {
	c.deleteStates(g, func(ident.UUID) bool { return true })
	for _, id := range sortedKeys(c.members) {
		g.erase(record.ShareMember, id)
	}
	g.erase(record.ShareGroup, "")
}

// restoreShare skips only the records that are malformed.
func restoreShare(g *group, values map[record.Key]storedValue) error {
	c := newShareGroup()
	g.protocol = c
	var errs []error
	for key, value := range values {
		var err error
		switch key.Type {
		case record.ShareGroup:
			var v record.ShareGroupValue
			err = record.Decode(value.bytes, &v)
			c.epoch, c.topicsHash = v.Epoch, v.MetadataHash
			g.offerTo(journal.OwnerName(v.Owner))
		case record.ShareMember:
			m := &shareMember{id: key.Name}
			if err = record.Decode(value.bytes, &m.metadata); err == nil {
				c.add(g, m)
				m.extendSession(g)
			}
		case record.ShareState:
			id := ident.TopicPartition{Index: key.Partition}
			copy(id.Topic[:], key.Name)
			var stored storedState
			stored, err = restoreShareState(key, values)
			c.states.set(id, stored)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
