package group

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/ident"
)

type committedOffset struct {
	offset      int64
	leaderEpoch int32
	metadata    string
	// topicID is absent from records of older formats; see adoptTopicIDs.
	topicID      ident.UUID
	commitMillis int64
	// expireMillis is -1 unless the client chose a retention time, which OffsetCommit allows up to version 4.
	expireMillis int64
}

func (o committedOffset) bytes() int64 { return offsetOverhead + int64(len(o.metadata)) }

func topicBytes(topic string) int64 { return topicOverhead + int64(len(topic)) }

// offsetTable owns a group's committed and pending offsets and their size. The shard's lock guards it. It writes no
// records and checks no limits, so its caller must. Producers point at it, so it must not be copied once it is in use.
type offsetTable struct {
	groupID string
	// committed is by topic name and partition. A map can be more than half empty, so pointers take less memory than
	// values.
	committed map[string]map[int32]*committedOffset
	// pending has the offsets of open transactions, in the order of their records.
	pending map[partitionName][]pendingOffset
	bytes   int64
}

func newOffsetTable(groupID string) offsetTable {
	return offsetTable{groupID: groupID, committed: map[string]map[int32]*committedOffset{}}
}

func (t *offsetTable) empty() bool { return len(t.committed) == 0 && len(t.pending) == 0 }

func (t *offsetTable) shrink() {
	t.committed = rebuilt(t.committed)
	t.pending = rebuilt(t.pending)
	for topic, offsets := range t.committed {
		t.committed[topic] = rebuilt(offsets)
	}
}

// setOffset applies an offset that is not in a transaction.
func (t *offsetTable) setOffset(topic string, partition int32, o committedOffset) {
	supersede(t.pending[partitionName{topic, partition}])
	t.putOffset(topic, partition, o)
}

func (t *offsetTable) putOffset(topic string, partition int32, o committedOffset) {
	offsets := t.committed[topic]
	if offsets == nil {
		offsets = map[int32]*committedOffset{}
		t.committed[topic] = offsets
		t.bytes += topicBytes(topic)
	}
	if previous := offsets[partition]; previous != nil {
		t.bytes -= previous.bytes()
		*previous = o
	} else {
		offsets[partition] = new(o)
	}
	t.bytes += o.bytes()
}

// unsetOffset reports whether there was an offset, committed or pending.
func (t *offsetTable) unsetOffset(topic string, partition int32) bool {
	dropped := t.dropPending(partitionName{topic, partition})
	previous, ok := t.committed[topic][partition]
	if !ok {
		return dropped
	}
	t.bytes -= previous.bytes()
	delete(t.committed[topic], partition)
	if len(t.committed[topic]) == 0 {
		delete(t.committed, topic)
		t.bytes -= topicBytes(topic)
	}
	return true
}

// positions returns the offsets that match, sorted by topic and partition.
func (t *offsetTable) positions(match func(topic string, o committedOffset) bool) (list []Position) {
	for topic, offsets := range t.committed {
		for partition, o := range offsets {
			if match(topic, *o) {
				list = append(list, Position{Topic: topic, Partition: partition, Offset: o.offset})
			}
		}
	}
	slices.SortFunc(list, func(a, b Position) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return list
}

// ofOtherTopic is false if either id is unknown.
func (o committedOffset) ofOtherTopic(id ident.UUID) bool {
	return !o.topicID.IsZero() && !id.IsZero() && o.topicID != id
}

func everyOffset(string, committedOffset) bool { return true }

// adoptTopicIDs ties offsets from records without a topic id to the current topics. The shard then notices a recreated
// topic even if it never sees the metadata in between.
func (t *offsetTable) adoptTopicIDs(topics Topics) {
	for name, offsets := range t.committed {
		topic, _ := topics.ByName(name)
		for _, o := range offsets {
			if o.topicID.IsZero() {
				o.topicID = topic.ID
			}
		}
	}
}

// growthBy returns the memory that commits add, and whether any is for a new partition.
func (t *offsetTable) growthBy(commits []commit) (growth int64, adds bool) {
	for i, c := range commits {
		growth += c.value.bytes()
		if previous, ok := t.committed[c.topic][c.partition]; ok {
			growth -= previous.bytes()
			continue
		}
		adds = true
		if t.committed[c.topic] == nil && (i == 0 || commits[i-1].topic != c.topic) {
			growth += topicBytes(c.topic)
		}
	}
	return growth, adds
}

// rejectNewPartitions returns the commits that replace an offset, so that a member whose new partitions do not fit
// keeps its progress in the others.
func (t *offsetTable) rejectNewPartitions(commits []commit) (kept []commit) {
	for _, c := range commits {
		if t.committed[c.topic][c.partition] != nil {
			kept = append(kept, c)
		} else {
			*c.code = kerr.InvalidCommitOffsetSize.Code
		}
	}
	return kept
}
