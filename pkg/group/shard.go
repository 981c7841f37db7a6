package group

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/group/internal/budget"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

// Shard coordinates the groups of one partition of OffsetsTopic for one term of leadership. Call Load until the
// partition is read to its end, then Activate, and finally Close. It is not safe for concurrent use. It retains no
// request's bytes.
type Shard struct {
	env            *env
	groups         *groupTable
	producers      *txnProducers
	loader         *loader // nil once active
	retentionCheck ident.Instant
}

// NewShard returns an empty shard.
func NewShard(cfg Config) *Shard {
	if cfg.Tenants == nil {
		cfg.Tenants = &Tenants{}
	}
	producers := &txnProducers{byID: map[int64]*txnProducer{}}
	e := &env{timing: cfg.Timing, tenants: cfg.Tenants, newID: cfg.NewID, observer: cfg.Observe}
	e.shareConfig, e.image = func(string) share.Config { return share.DefaultConfig }, metadata.Empty
	e.budget = budget.New(cfg.Tenants.pool(cfg.Memory), func() int64 { return e.journal.Backlog() + producers.bytes() })
	groups := &groupTable{env: e, byID: map[string]*group{}}
	return &Shard{
		env: e, groups: groups, producers: producers, loader: newLoader(groups, producers), retentionCheck: ident.Never,
	}
}

// Load applies the next record batches of the partition. After an error the shard must be closed.
func (s *Shard) Load(batches []byte) error {
	return journal.Loader{Record: s.loader.loadRecord, Marker: s.loader.loadMarker}.Read(batches)
}

// Activate ends loading. Every member gets a full session in which to find the new coordinator. topics must be at least
// as recent as the metadata that made this broker the leader, because the offsets of other topics are deleted.
func (s *Shard) Activate(now Time, topics Topics) {
	s.env.now, s.env.topics = now, topics
	s.loader.finish()
	s.loader = nil
	s.env.budget.Charge()
	s.retentionCheck = now.Monotonic.Add(s.env.timing.RetentionCheckInterval)
}

// HasWrites reports whether there are uncommitted records.
func (s *Shard) HasWrites() bool { return s.env.journal.Backlog() > 0 }

// NextWrite returns the record batch to append to the partition, or nil. It returns the same bytes until Committed is
// called, and the caller must not modify them. If the shard serves transactions, they can be several batches, and must
// be appended only once. Otherwise a repetition is harmless.
func (s *Shard) NextWrite(now Time) []byte { return s.env.journal.NextWrite(now.WallMillis) }

// Committed reports that the batch from NextWrite is committed.
func (s *Shard) Committed() {
	s.env.journal.Committed()
	s.env.budget.Charge()
}

// TakeReplies returns the calls of Reply functions that are due. The owner calls them in order after each call to the
// shard, and may release its lock first.
func (s *Shard) TakeReplies() []func() { return s.env.journal.TakeReady() }

// TopicsChanged replaces the view of the topics after some were created, grown or deleted. With deleted, it also
// deletes the offsets of the topics that no longer exist.
func (s *Shard) TopicsChanged(now Time, topics Topics, deleted bool) {
	s.env.now, s.env.topics = now, topics
	s.env.topicsVersion++
	if deleted {
		s.groups.each((*group).deleteOrphanedOffsets)
	}
}

// Configure replaces Config.Timing and the groups' own sessions, which may be nil. A member's session changes with its
// next heartbeat.
func (s *Shard) Configure(now Time, timing Timing, sessions Sessions) {
	s.env.timing, s.env.sessions = timing, sessions
	if s.loader == nil {
		s.retentionCheck = min(s.retentionCheck, now.Monotonic.Add(timing.RetentionCheckInterval))
	}
}

// Close fails all waiting requests with NOT_COORDINATOR and returns the shard's memory. Only TakeReplies may follow.
func (s *Shard) Close() {
	s.env.journal.Close()
	for _, g := range s.groups.sorted() {
		g.protocol.failWaiting(g, kerr.NotCoordinator)
		g.account.Close()
	}
	s.env.budget.Close()
}

// NextDeadline returns when Tick must be called next. Any call to the shard can change it.
func (s *Shard) NextDeadline() ident.Instant {
	next := min(s.env.journal.NextDeadline(), s.retentionCheck)
	if len(s.env.timers) > 0 {
		next = min(next, s.env.timers[0].wake)
	}
	return next
}

// Tick acts on the deadlines that have passed.
func (s *Shard) Tick(now Time) {
	s.env.now = now
	s.env.journal.Tick(now.Monotonic)
	for _, g := range s.env.timers.takeDue(now.Monotonic) {
		g.protocol.tick(g)
		g.settle()
	}
	if s.retentionCheck <= now.Monotonic {
		s.retentionCheck = now.Monotonic.Add(s.env.timing.RetentionCheckInterval)
		s.groups.each(func(g *group) {
			if unused := g.expireOffsets(); unused {
				s.groups.remove(g)
			}
		})
	}
}

// begin starts a client's request, and returns its group, which need not exist.
func (s *Shard) begin(now Time, client Client, id string) *group {
	s.env.now = now
	g := s.groups.find(id)
	g.offerTo(journal.OwnerName(client.Principal))
	return g
}
