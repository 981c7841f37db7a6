package group

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/kafka/journal"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Shard coordinates the groups of one partition of OffsetsTopic for one term of leadership. Call Load until the partition
// is read to its end, then Activate, and finally Close. It is not safe for concurrent use. It retains no request's bytes.
type Shard struct {
	cfg      Config
	sessions Sessions // may be nil
	now      Time     // of the current call
	caller   string   // the principal of the latest call that can create a group
	groups   map[string]*group
	journal  journal.Journal
	loader   *loader // nil once active
	// removed is the latest record that deleted a group. Reporting that a group has no offsets waits for it.
	removed journal.Sequence

	producers txnProducers

	topics Topics
	// topicsVersion changes with topics, so that consumer groups know when to look at their subscriptions again.
	topicsVersion int

	timers         timerHeap
	retentionCheck ident.Instant

	groupBytes int64 // the sum of all groups' accounted bytes
	charged    int64 // to cfg.Memory
}

// NewShard returns an empty shard.
func NewShard(cfg Config) *Shard {
	if cfg.Tenants == nil {
		cfg.Tenants = &Tenants{}
	}
	return &Shard{cfg: cfg, groups: map[string]*group{}, producers: txnProducers{byID: map[int64]*txnProducer{}}, loader: newLoader(), retentionCheck: ident.Never}
}

// HasWrites reports whether there are uncommitted records.
func (s *Shard) HasWrites() bool { return s.journal.Backlog() > 0 }

// NextWrite returns the record batch to append to the partition, or nil. It returns the same bytes until Committed is
// called, and the caller must not modify them. If the shard serves transactions, they can be several batches, and must be
// appended only once. Otherwise a repetition is harmless.
func (s *Shard) NextWrite(now Time) []byte { return s.journal.NextWrite(now.WallMillis) }

// Committed reports that the batch from NextWrite is committed.
func (s *Shard) Committed() {
	s.journal.Committed()
	s.charge()
}

// TakeReplies returns the calls of Reply functions that are due. The owner calls them in order after each call to the
// shard, and may release its lock first.
func (s *Shard) TakeReplies() []func() { return s.journal.TakeReady() }

// TopicsChanged replaces the view of the topics after some were created, grown or deleted. With deleted, it also deletes
// the offsets of the topics that no longer exist.
func (s *Shard) TopicsChanged(now Time, topics Topics, deleted bool) {
	s.now, s.topics = now, topics
	s.topicsVersion++
	if deleted {
		s.eachGroup(s.deleteOrphanedOffsets)
	}
}

// Configure replaces Config.Timing and the groups' own sessions, which may be nil. A member's session changes with its next
// heartbeat.
func (s *Shard) Configure(now Time, timing Timing, sessions Sessions) {
	s.cfg.Timing, s.sessions = timing, sessions
	if s.loader == nil {
		s.retentionCheck = min(s.retentionCheck, now.Monotonic.Add(timing.RetentionCheckInterval))
	}
}

// session returns the session timeout and the heartbeat interval of a group's members that use the consumer protocol.
func (s *Shard) session(g *group) (timeout, heartbeat time.Duration) {
	if s.sessions != nil {
		if timeout, heartbeat, own := s.sessions(g.id); own {
			return timeout, heartbeat
		}
	}
	return s.cfg.Timing.SessionTimeout, s.cfg.Timing.HeartbeatInterval
}

// Close fails all waiting requests with NOT_COORDINATOR and returns the shard's memory. Only TakeReplies may follow.
func (s *Shard) Close() {
	s.journal.Close()
	for _, id := range slices.Sorted(maps.Keys(s.groups)) {
		if c := s.groups[id].classic; c != nil {
			s.failWaiting(c, kerr.NotCoordinator)
		}
		g := s.groups[id]
		s.cfg.Tenants.replace(g.owner, g.usage.accounted, tenantMemory{})
		g.usage = usage{}
	}
	s.cfg.Memory.Release(s.charged)
	s.charged = 0
}

// eachGroup applies a change to every group, in a fixed order.
func (s *Shard) eachGroup(change func(*group)) {
	for _, id := range slices.Sorted(maps.Keys(s.groups)) {
		g := s.groups[id]
		change(g)
		s.settle(g)
	}
}

// settle ends a change to a group: its records become one atomic write, and its memory is accounted.
func (s *Shard) settle(g *group) {
	s.journal.Seal(s.now.Monotonic)
	s.account(g)
	g.shrink()
}

func (s *Shard) observe(kind EventKind, group, format string, args ...any) {
	if s.cfg.Observe != nil {
		s.cfg.Observe(Event{Kind: kind, Group: group, Message: fmt.Sprintf(format, args...)})
	}
}

// respond sends a response once the records up to sequence are committed.
func respond[T any](s *Shard, sequence journal.Sequence, reply Reply[T], response *T) {
	journal.Respond(&s.journal, s.now.Monotonic, sequence, reply, response, nil)
}

// reject sends an error without waiting.
func reject[T any](s *Shard, reply Reply[T], code *kerr.Error) {
	journal.Respond(&s.journal, s.now.Monotonic, 0, reply, nil, code)
}

// errorCode returns the wire form of an error that may be nil.
func errorCode(err *kerr.Error) int16 {
	if err == nil {
		return 0
	}
	return err.Code
}
