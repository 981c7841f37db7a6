package group

import (
	"bytes"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/group/internal/record"
)

// loader collects the latest value of each key while a partition is read. Compaction leaves the records of a group in
// an order that no coordinator wrote, so members are built only at the end. Offsets are applied directly. It exists
// only until Activate, which calls finish.
type loader struct {
	groups    *groupTable
	producers *txnProducers
	stored    map[string]map[record.Key]storedValue
	// subscriptions holds the members' topics, so that loading takes no more memory than the groups will.
	subscriptions subscriptions
}

type storedValue struct {
	bytes      []byte
	wallMillis int64
	// subscription is set for a member, and bytes then omits its topics.
	subscription *subscription
}

func newLoader(groups *groupTable, producers *txnProducers) *loader {
	return &loader{
		groups: groups, producers: producers,
		stored: map[string]map[record.Key]storedValue{}, subscriptions: newSubscriptions(),
	}
}

func (l *loader) loadMarker(m batch.Marker) { l.producers.applyMarker(m) }

func (l *loader) loadRecord(h batch.Header, r batch.Record) {
	var producer *txnProducer
	if h.IsTransactional() {
		producer = l.producers.advance(h.ProducerID, h.ProducerEpoch)
		producer.open()
	}
	key, err := record.DecodeKey(r.Key)
	switch {
	case errors.Is(err, record.ErrOtherType):
		return
	case err != nil:
	case producer != nil && (r.Value == nil || key.Type != record.Offset && key.Type != record.LegacyOffset):
		err = errors.New("only an offset can be part of a transaction")
	case key.Type == record.Offset || key.Type == record.LegacyOffset:
		err = l.loadOffset(key, r.Value, producer)
	default:
		l.keep(key, r)
	}
	if err != nil {
		l.groups.env.observe(RecordSkipped, key.Group, "the record at offset %d is malformed: %v", r.Offset, err)
	}
}

func (l *loader) keep(key record.Key, r batch.Record) {
	values := l.stored[key.Group]
	l.subscriptions.remove(values[key].subscription)
	switch key.Type {
	case record.ShareState:
		delete(values, updateKey(key))
	case record.ShareUpdate:
		snapshot := key
		snapshot.Type = record.ShareState
		if _, exists := values[snapshot]; !exists { // Compaction has removed it in favour of a later one.
			return
		}
	}
	if r.Value == nil {
		delete(values, key)
		if len(values) == 0 {
			delete(l.stored, key.Group)
		}
		return
	}
	if values == nil {
		values = map[record.Key]storedValue{}
		l.stored[key.Group] = values
	}
	value := storedValue{wallMillis: r.Timestamp}
	var member record.MemberValue
	if key.Type == record.Member && record.Decode(r.Value, &member) == nil {
		value.subscription = l.subscriptions.add(slices.Clone(member.Topics))
		member.Topics = nil
		value.bytes = record.Encode(&member)
	} else {
		value.bytes = bytes.Clone(r.Value)
	}
	values[key] = value
}

// loadOffset applies an offset, which is pending unless producer is nil.
func (l *loader) loadOffset(key record.Key, value []byte, producer *txnProducer) error {
	if value == nil {
		g := l.groups.byID[key.Group]
		if g == nil {
			return nil
		}
		deleted := g.offsets.unsetOffset(key.Name, key.Partition)
		if deleted && g.offsets.empty() {
			delete(l.groups.byID, g.id)
		}
		return nil
	}
	v := kmsg.NewOffsetCommitValue()
	if err := v.ReadFrom(value); err != nil {
		return err
	}
	o := committedOffset{
		offset: v.Offset, leaderEpoch: -1, metadata: v.Metadata, commitMillis: v.CommitTimestamp, expireMillis: -1,
		topicID: v.TopicID,
	}
	if v.Version >= 3 {
		o.leaderEpoch = v.LeaderEpoch
	}
	if v.Version == 1 {
		o.expireMillis = v.ExpireTimestamp
	}
	g := l.groups.getOrCreate(key.Group)
	g.loadOwner(v.UnknownTags)
	if producer != nil {
		g.offsets.addPending(producer, partitionName{key.Name, key.Partition}, o)
	} else {
		g.offsets.setOffset(key.Name, key.Partition, o)
	}
	return nil
}

// finish builds the members of all groups.
func (l *loader) finish() {
	for id := range l.stored {
		l.groups.getOrCreate(id)
	}
	l.groups.each(func(g *group) {
		if err := restore(g, l.stored[g.id]); err != nil {
			g.observe(RecordSkipped, "the members must rejoin because a record is malformed: %v", err)
		}
		restoreArchives(g, l.stored[g.id])
		g.deleteOrphanedOffsets()
		g.offsets.adoptTopicIDs(g.env.topics)
	})
}

// restore selects a group's protocol by its records. After an error, only a share group keeps its other records.
func restore(g *group, values map[record.Key]storedValue) error {
	if _, ok := values[record.Key{Type: record.GroupEpoch, Group: g.id}]; ok {
		return restoreConsumer(g, values)
	}
	if value, ok := values[record.Key{Type: record.ClassicGroup, Group: g.id}]; ok {
		return restoreClassic(g, value.bytes)
	}
	// Offsets mean that an earlier release, which ignores share groups, has given the id to another group.
	if _, ok := values[record.Key{Type: record.ShareGroup, Group: g.id}]; ok && g.offsets.empty() {
		return restoreShare(g, values)
	}
	return nil
}
