package group

import (
	"bytes"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/journal"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/group/internal/record"
)

// loader collects the latest value of each key while a partition is read. Compaction leaves the records of a group in an
// order that no coordinator wrote, so members are built only at the end. Offsets are applied directly.
type loader struct {
	groups map[string]map[record.Key]storedValue
	// subscriptions holds the members' topics, so that loading takes no more memory than the groups will.
	subscriptions subscriptions
}

type storedValue struct {
	bytes      []byte
	wallMillis int64
	// subscription is set for a member, and bytes then omits its topics.
	subscription *subscription
}

func newLoader() *loader {
	return &loader{groups: map[string]map[record.Key]storedValue{}, subscriptions: newSubscriptions()}
}

// Load applies the next record batches of the partition. After an error the shard must be closed.
func (s *Shard) Load(batches []byte) error {
	return journal.Loader{Record: s.loadRecord, Marker: func(m batch.Marker) { s.applyMarker(m) }}.Read(batches)
}

func (s *Shard) loadRecord(h batch.Header, r batch.Record) {
	var producer *txnProducer
	if h.IsTransactional() {
		producer = s.txnProducer(h.ProducerID, h.ProducerEpoch)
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
		err = s.loadOffset(key, r.Value, producer)
	default:
		s.loader.keep(key, r)
	}
	if err != nil {
		s.observe(RecordSkipped, key.Group, "the record at offset %d is malformed: %v", r.Offset, err)
	}
}

func (l *loader) keep(key record.Key, r batch.Record) {
	values := l.groups[key.Group]
	l.subscriptions.remove(values[key].subscription)
	if r.Value == nil {
		if delete(values, key); len(values) == 0 {
			delete(l.groups, key.Group)
		}
		return
	}
	if values == nil {
		values = map[record.Key]storedValue{}
		l.groups[key.Group] = values
	}
	value := storedValue{wallMillis: r.Timestamp}
	var member record.MemberValue
	if key.Type == record.Member && record.Decode(r.Value, &member) == nil {
		value.subscription, member.Topics = l.subscriptions.add(slices.Clone(member.Topics)), nil
		value.bytes = record.Encode(&member)
	} else {
		value.bytes = bytes.Clone(r.Value)
	}
	values[key] = value
}

func (s *Shard) getOrCreate(id string) *group {
	if g := s.groups[id]; g != nil {
		return g
	}
	return s.create(id)
}

// loadOffset applies an offset, which is pending unless producer is nil.
func (s *Shard) loadOffset(key record.Key, value []byte, producer *txnProducer) error {
	if value == nil {
		if g := s.groups[key.Group]; g != nil && g.unsetOffset(key.Name, key.Partition) && len(g.offsets) == 0 && len(g.pending) == 0 {
			delete(s.groups, g.id)
		}
		return nil
	}
	v := kmsg.NewOffsetCommitValue()
	if err := v.ReadFrom(value); err != nil {
		return err
	}
	o := committedOffset{offset: v.Offset, leaderEpoch: -1, metadata: v.Metadata, commitMillis: v.CommitTimestamp, expireMillis: -1, topicID: v.TopicID}
	if v.Version >= 3 {
		o.leaderEpoch = v.LeaderEpoch
	}
	if v.Version == 1 {
		o.expireMillis = v.ExpireTimestamp
	}
	g := s.getOrCreate(key.Group)
	g.loadOwner(v.UnknownTags)
	if producer != nil {
		g.addPending(producer, partitionName{key.Name, key.Partition}, o)
	} else {
		g.setOffset(key.Name, key.Partition, o)
	}
	return nil
}

// Activate ends loading. Every member gets a full session in which to find the new coordinator. topics must be at least as
// recent as the metadata that made this broker the leader, because the offsets of other topics are deleted.
func (s *Shard) Activate(now Time, topics Topics) {
	s.now, s.topics = now, topics
	stored := s.loader.groups
	s.loader = nil
	for id := range stored {
		s.getOrCreate(id)
	}
	s.eachGroup(func(g *group) {
		if err := s.restore(g, stored[g.id]); err != nil {
			s.observe(RecordSkipped, g.id, "the members must rejoin because a record is malformed: %v", err)
		}
		s.deleteOrphanedOffsets(g)
		s.adoptTopicIDs(g)
	})
	s.charge()
	s.retentionCheck = now.Monotonic.Add(s.cfg.Timing.RetentionCheckInterval)
}

func (s *Shard) restore(g *group, values map[record.Key]storedValue) error {
	if _, ok := values[record.Key{Type: record.GroupEpoch, Group: g.id}]; ok {
		return s.restoreConsumer(g, values)
	}
	if value, ok := values[record.Key{Type: record.ClassicGroup, Group: g.id}]; ok {
		return s.restoreClassic(g, value.bytes)
	}
	return nil
}

func (s *Shard) restoreClassic(g *group, value []byte) error {
	v := kmsg.NewGroupMetadataValue()
	if err := v.ReadFrom(value); err != nil {
		return err
	}
	c := g.classic
	c.protocolType, c.generation, c.protocol = v.ProtocolType, v.Generation, valueOf(v.Protocol)
	if v.Version >= 2 {
		c.stateMillis = v.CurrentStateTimestamp
	}
	for _, stored := range v.Members {
		// The copies keep a member from retaining the whole record.
		m := &classicMember{id: stored.MemberID, assignment: bytes.Clone(stored.Assignment), classicMetadata: classicMetadata{
			instanceID: stored.InstanceID, clientID: stored.ClientID, clientHost: stored.ClientHost,
			sessionTimeoutMillis: stored.SessionTimeoutMillis, rebalanceTimeoutMillis: stored.RebalanceTimeoutMillis,
			protocols: []record.Protocol{{Name: c.protocol, Metadata: bytes.Clone(stored.Subscription)}},
		}}
		if v.Version == 0 {
			m.rebalanceTimeoutMillis = m.sessionTimeoutMillis
		}
		c.add(m)
		c.state = stateStable
		s.keepAlive(g, m)
	}
	if c.leader = valueOf(v.Leader); c.leader == "" && c.state == stateStable {
		s.rebalance(g) // see storeClassic
	}
	return nil
}

func (s *Shard) restoreConsumer(g *group, values map[record.Key]storedValue) error {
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
			if decode(record.Member, m.id, &m.metadata); value.subscription != nil {
				m.metadata.Topics = value.subscription.topics
			}
			decode(record.CurrentAssignment, m.id, &m.current)
			decode(record.TargetAssignment, m.id, &target)
			if m.target = target.Partitions; m.classic() && len(m.metadata.Classic.Protocols) == 0 {
				errs = append(errs, errors.New("a classic member has no protocols"))
			}
			c.add(m)
		}
	}
	c.coverTargets()
	g.classic, g.consumer = nil, c
	if err := errors.Join(errs...); err != nil {
		s.eraseMembership(g)
		g.classic, g.consumer = newClassicGroup(), nil
		return err
	}
	for _, m := range c.members {
		if len(m.held()) == 0 && m.current.Epoch < c.epoch {
			m.joined = m.current.Epoch + 1 // it may have joined after its epoch's assignment
		}
		s.extendSession(g, m)
		if m.current.State == record.Unrevoked && m.current.Epoch != staticLeaveEpoch {
			s.awaitStep(g, m)
		}
	}
	return nil
}
