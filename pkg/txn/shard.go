package txn

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
)

// Shard coordinates the transactional ids of one partition of Topic for one term of leadership. Call Load until the
// partition is read to its end, then Activate, and finally Close. It is not safe for concurrent use. It retains no
// request's bytes after its response.
type Shard struct {
	cfg      Config
	settings Settings
	now      Time // of the current call

	entries map[string]*entry
	peak    int // the most entries since that map was built
	// ongoing has the entries in that state, so that timeouts need not visit the idle ones.
	ongoing map[string]*entry
	ending  int // entries in a Prepare state
	// markers wait for their Prepare records, in the order of those records.
	markers []Marker
	// delayed is in the order of arrival.
	delayed []delayedAddition
	// markerTimes is how long the last 2 transactions took from their decisions until their markers were written.
	markerTimes [2]time.Duration

	journal journal.Journal
	// latest is the last record of any id, and removed the last tombstone.
	latest, removed journal.Sequence
	backlogBytes    int64 // as charged to cfg.Memory

	// nextTimeout is no later than any ongoing transaction's deadline, and timeoutPause is the end of timeoutInterval.
	nextTimeout, timeoutPause ident.Instant
	expiryCheck               ident.Instant
	// expiring has the ids that the latest pass found expired, and that are not deleted yet.
	expiring []string
}

// NewShard returns an empty shard.
func NewShard(cfg Config) *Shard {
	return &Shard{cfg: cfg, entries: map[string]*entry{}, ongoing: map[string]*entry{}, nextTimeout: ident.Never, expiryCheck: ident.Never}
}

// Configure replaces the settings.
func (s *Shard) Configure(settings Settings) { s.settings = settings }

// HasWrites reports whether there are uncommitted records.
func (s *Shard) HasWrites() bool { return s.journal.Backlog() > 0 }

// NextWrite returns the record batch to append to the partition, or nil. It returns the same bytes until Committed is
// called. The caller must not modify them.
func (s *Shard) NextWrite(now Time) []byte { return s.journal.NextWrite(now.WallMillis) }

// Committed reports that the batch from NextWrite is committed.
func (s *Shard) Committed() {
	s.journal.Committed()
	s.chargeBacklog(s.journal.Backlog())
}

// TakeReplies returns the responses that are due. The owner calls them in order after each call to the shard, and may
// release its lock first.
func (s *Shard) TakeReplies() []func() { return s.journal.TakeReady() }

// Close fails all waiting requests with NOT_COORDINATOR and returns the shard's memory. Only TakeReplies may follow.
func (s *Shard) Close() {
	s.failDelayed()
	s.journal.Close()
	s.chargeBacklog(0)
	for id := range s.entries {
		s.set(id, nil)
	}
}

// set replaces an id's entry, or deletes it if next is nil. An entry that has been set is not modified, apart from its
// sequence and deadline.
func (s *Shard) set(id string, next *entry) {
	before := s.entries[id]
	s.charge(id, before, next)
	if before != nil && before.ending() {
		s.ending--
	}
	delete(s.ongoing, id)
	if next == nil {
		delete(s.entries, id)
		return
	}
	id = strings.Clone(id) // An assignment also replaces the map's key.
	s.entries[id], s.peak = next, max(s.peak, len(s.entries)+1)
	if next.state == ongoing {
		s.ongoing[id] = next
	} else if next.ending() {
		s.ending++
	}
}

// store is set with a record.
func (s *Shard) store(id string, next *entry) {
	s.storeEncoded(id, next, s.stamp(next))
}

// stamp sets an entry's update time and returns its record's value, which is nil for a nil entry.
func (s *Shard) stamp(next *entry) []byte {
	if next == nil {
		return nil
	}
	next.updateMillis = s.now.WallMillis
	return encodeValue(next, s.settings.Level)
}

// storeEncoded is store for a caller that has the value from stamp.
func (s *Shard) storeEncoded(id string, next *entry, value []byte) {
	s.set(id, next)
	if s.latest = s.journal.Add(journal.Record{Key: encodeKey(id), Value: value}); next == nil {
		s.removed = s.latest
	} else {
		next.sequence = s.latest
	}
	s.journal.Seal(s.now.Monotonic)
	s.chargeBacklog(s.journal.Backlog())
}

// respond sends a response or an error once the id's state is committed. Errors wait too: a client must not give up because
// of a change that a failover then undoes.
func respond[T any](s *Shard, id string, reply Reply[T], response T, err *kerr.Error) {
	sequence := s.removed
	if e := s.entries[id]; e != nil {
		sequence = e.sequence
	}
	respondAfter(s, sequence, reply, response, err)
}

// respondAsLeader is respond for a result that a producer acts on. Unless the producer will retry, it also waits for proof that
// the shard is not deposed. Outdated state could fence the current producer. In the old protocol, it could also make a request of a
// later transaction look like a retry, and so acknowledge a commit that has not happened.
func respondAsLeader[T any](s *Shard, id string, reply Reply[T], response T, err *kerr.Error) {
	switch err {
	case nil, kerr.ProducerFenced, kerr.InvalidProducerIDMapping, kerr.InvalidTxnState:
		barrier := s.journal.Barrier(s.now.Monotonic, barrierKey)
		s.chargeBacklog(s.journal.Backlog())
		respondAfter(s, barrier, reply, response, err)
	default:
		respond(s, id, reply, response, err)
	}
}

func respondAfter[T any](s *Shard, sequence journal.Sequence, reply Reply[T], response T, err *kerr.Error) {
	if s.journal.Stalled(s.now.Monotonic) && !s.journal.IsCommitted(sequence) {
		// Brokers verify many producers in one request, and all of them would wait.
		sequence, err = 0, kerr.CoordinatorNotAvailable
	}
	journal.Respond(&s.journal, s.now.Monotonic, sequence, reply, &response, err)
}

// find returns the entry of an id whose transaction is not ending. That check precedes those of the producer, because the
// client may already use an identity that takes effect only after the markers (KAFKA-18464).
func (s *Shard) find(id string) (*entry, *kerr.Error) {
	switch e := s.entries[id]; {
	case id == "":
		return nil, kerr.InvalidRequest
	case e == nil:
		return nil, kerr.InvalidProducerIDMapping
	case e.ending():
		return nil, kerr.ConcurrentTransactions
	default:
		return e, nil
	}
}

// admit returns an error unless p is the current identity.
func (e *entry) admit(p Producer) *kerr.Error {
	switch {
	case p.ID != e.producer.ID:
		return kerr.InvalidProducerIDMapping
	case p.Epoch != e.producer.Epoch:
		return kerr.ProducerFenced
	}
	return nil
}
