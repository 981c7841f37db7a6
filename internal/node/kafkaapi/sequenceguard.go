package kafkaapi

import (
	"hash/maphash"
	"math"
	"sync"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// This file keeps the batches of an idempotent producer in order where the log cannot check their sequence numbers.
//
// A log without state for a producer must accept any sequence, because the state may have expired (KIP-360). But if it
// accepts a batch that was pipelined behind a rejected one, the rejected one can never be written. The log cannot tell these
// cases apart, and OUT_OF_ORDER_SEQUENCE_NUMBER for the oldest unacknowledged batch is fatal in librdkafka. The client
// can: after a retriable error it resends its oldest unacknowledged batch first. So a doubtful batch is rejected once, and a
// batch that is not ahead of the last rejected one is accepted.
//
// A batch is doubtful if this broker rejected an earlier one, the partition never had a record, or its leader changed
// in the last 5 minutes. It gets NOT_ENOUGH_REPLICAS. OUT_OF_ORDER_SEQUENCE_NUMBER is used only if the partition never
// had a record or a leader change, the id is from this cluster, and no topic of that name was seen deleted. A broker
// remembers at least 16,384 rejections, and as many deleted topics, until it restarts.

const (
	// leaderChangeWindow is how long after an election a client may still have a batch in flight to the previous leader:
	// the default metadata.max.age.ms.
	leaderChangeWindow = 5 * time.Minute
	// rememberedSequences is the least number of recently rejected streams, and of recently deleted topics, that a Guard knows.
	rememberedSequences = 16 << 10
)

// producerStream identifies one sequence of batches. The topic is as the request names it, because it may not exist yet.
type producerStream struct {
	Topic     string
	TopicID   ident.UUID
	Partition int32
	Producer  int64
	Epoch     int16
}

// sequencedBatch is a batch whose first sequence number is not 0, and which the leader's log cannot check.
type sequencedBatch struct {
	Stream   producerStream
	Sequence int32
	// Topic is the topic's name.
	Topic string
	// Foreign is set if the producer id may be from another cluster.
	Foreign bool
	// EmptyLog is set if the log ends at offset 0. After an election, an earlier leader may have had records.
	EmptyLog bool
	// Elected is set if the leader has ever changed, and NewLeader within LeaderChangeWindow of that.
	Elected, NewLeader bool
}

// sequenceVerdict is the decision on a Batch.
type sequenceVerdict int

const (
	// Accept lets the batch start the producer's state.
	Accept sequenceVerdict = iota
	// Retry rejects the batch with a retriable error, because an earlier one may be unwritten.
	Retry
	// OutOfOrder rejects the batch because an earlier one is known to be unwritten.
	OutOfOrder
)

// sequenceGuard remembers the batches that one broker has rejected. It is safe for concurrent use.
type sequenceGuard struct {
	mu       sync.Mutex
	rejected recent[producerStream, int32] // the first sequence number of the batch that was rejected last
	deleted  recent[string, struct{}]
}

// newSequenceGuard returns a Guard that knows of no rejection.
func newSequenceGuard() *sequenceGuard {
	g := &sequenceGuard{}
	g.rejected.seed, g.deleted.seed = maphash.MakeSeed(), maphash.MakeSeed()
	return g
}

// Rejected records that a batch was not appended, for any reason, including a verdict of Check.
func (g *sequenceGuard) Rejected(s producerStream, sequence int32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.rejected.put(s, sequence)
}

// TopicDeleted records that producers may continue their sequences in a new topic with this name.
func (g *sequenceGuard) TopicDeleted(name string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.deleted.put(name, struct{}{})
}

// Check decides whether a batch may be appended.
func (g *sequenceGuard) Check(b sequencedBatch) sequenceVerdict {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, recreated := g.deleted.get(b.Topic)
	last, rejected := g.rejected.get(b.Stream)
	switch {
	case b.EmptyLog && !b.Elected && !b.Foreign && !recreated:
		return OutOfOrder // the earlier batches cannot have been written anywhere (KAFKA-15591)
	case rejected && !ahead(b.Sequence, last):
		return Accept
	case rejected, b.EmptyLog, b.NewLeader:
		return Retry
	}
	return Accept
}

// ahead reports whether sequence number a follows b. They wrap around after math.MaxInt32.
func ahead(a, b int32) bool {
	distance := (a - b) & math.MaxInt32
	return distance > 0 && distance < math.MaxInt32/2
}

// recent is a map of the last Remembered to 2*Remembered keys. It stores their hashes, so that it retains no client's strings.
type recent[K comparable, V any] struct {
	seed       maphash.Seed
	young, old map[uint64]V
}

func (r *recent[K, V]) put(key K, value V) {
	if r.young == nil || len(r.young) >= rememberedSequences {
		r.young, r.old = map[uint64]V{}, r.young
	}
	r.young[maphash.Comparable(r.seed, key)] = value
}

func (r *recent[K, V]) get(key K) (V, bool) {
	hash := maphash.Comparable(r.seed, key)
	value, ok := r.young[hash]
	if !ok {
		value, ok = r.old[hash]
	}
	return value, ok
}
