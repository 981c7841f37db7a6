package facts

import (
	"context"
	"slices"
	"sync"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi/nodefact"
)

// Capacity is the number of facts that a stream retains. A reader that falls further behind misses the oldest.
const Capacity = 4096

// Stream retains the latest facts and wakes the readers that wait for them. It is safe for concurrent use.
type Stream struct {
	incarnation ident.UUID
	defaults    nodefact.Defaults
	// onAcknowledged is told up to which number the reader has written down what it read, nil where nobody asks.
	onAcknowledged func(upTo int64) error

	mu         sync.Mutex
	directory  ident.UUID
	leftovers  func() ([]nodefact.Leftover, ident.Offset) // nil while there is no data directory to look into
	compaction func() []nodefact.CompactionProblem        // likewise
	overdue    func() []nodefact.OverdueTransaction       // likewise
	queues     func() []nodefact.BlockedQueue             // likewise
	full       func() []nodefact.FullPartition            // likewise
	oidc       func() []nodefact.OIDCProblem              // nil until the client listeners are bound
	throttle   *int64
	facts      []nodefact.Fact
	next       int64
	grown      chan struct{}
}

// Incarnation identifies the run of the node that the sequence numbers belong to.
func (s *Stream) Incarnation() ident.UUID { return s.incarnation }

// NewStream returns an empty stream. Every page reports the incarnation id and the defaults.
func NewStream(incarnation ident.UUID, defaults nodefact.Defaults) *Stream {
	return &Stream{incarnation: incarnation, defaults: defaults, next: 1, grown: make(chan struct{})}
}

// SetDirectory publishes the directory id once the volume is durably formatted.
func (s *Stream) SetDirectory(directory ident.UUID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.directory = directory
	s.wake()
}

// SetLeftovers sets the function that lists, for each page, the replicas that await deletion.
func (s *Stream) SetLeftovers(list func() ([]nodefact.Leftover, ident.Offset)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leftovers = list
}

// SetCompaction sets the function that lists, for each page, the replicas whose compaction is overdue or held back.
func (s *Stream) SetCompaction(list func() []nodefact.CompactionProblem) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.compaction = list
}

// SetTransactions sets the function that lists, for each page, the replicas that have an overdue transaction.
func (s *Stream) SetTransactions(list func() []nodefact.OverdueTransaction) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.overdue = list
}

// SetQueues sets the function that lists, for each page, the partitions that have a blocked queue.
func (s *Stream) SetQueues(list func() []nodefact.BlockedQueue) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queues = list
}

// SetFull sets the function that lists, for each page, the partitions that are at their tenant's size limit.
func (s *Stream) SetFull(list func() []nodefact.FullPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.full = list
}

// SetOIDC sets the function that lists, for each page, the listeners whose OIDC provider is unavailable.
func (s *Stream) SetOIDC(list func() []nodefact.OIDCProblem) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.oidc = list
}

// SetThrottle publishes the reassignment throttle in force, and reports whether it replaces another.
func (s *Stream) SetThrottle(bytesPerSecond int64) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed, s.throttle = s.throttle != nil && *s.throttle != bytesPerSecond, &bytesPerSecond
	return changed
}

// page is what is told with the facts.
func (s *Stream) page(facts []nodefact.Fact) nodefact.Page {
	s.mu.Lock()
	p := nodefact.Page{Incarnation: s.incarnation, DirectoryID: s.directory, Facts: facts, Defaults: s.defaults, Throttle: s.throttle}
	leftovers, compaction, overdue, queues, full, oidc := s.leftovers, s.compaction, s.overdue, s.queues, s.full, s.oidc
	s.mu.Unlock()
	if leftovers != nil {
		p.Leftovers, p.MetadataOffset = leftovers()
	}
	if compaction != nil {
		p.Compaction = compaction()
	}
	if overdue != nil {
		p.Transactions = overdue()
	}
	if queues != nil {
		p.Queues = queues()
	}
	if full != nil {
		p.Full = full()
	}
	if oidc != nil {
		p.OIDC = oidc()
	}
	return p
}

// wake wakes all who wait. The mutex is held.
func (s *Stream) wake() {
	close(s.grown)
	s.grown = make(chan struct{})
}

// Add appends a fact, drops the facts that it supersedes and returns its sequence number.
func (s *Stream) Add(f nodefact.Fact) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.Seq = s.next
	s.next++
	if superseded := supersededBy(&f); superseded != nil {
		s.removeFirst(superseded)
	}
	if len(s.facts) >= Capacity {
		s.removeFirst(func(old *nodefact.Fact) bool { return !held(old) })
	}
	s.facts = append(s.facts, f)
	s.wake()
	return f.Seq
}

// removeFirst removes the oldest matching fact. It moves only older ones, so a full stream adds a fact in constant time.
func (s *Stream) removeFirst(matches func(*nodefact.Fact) bool) {
	for i := range s.facts {
		if matches(&s.facts[i]) {
			copy(s.facts[1:], s.facts[:i])
			s.facts[0] = nodefact.Fact{}
			s.facts = s.facts[1:]
			return
		}
	}
}

// supersededBy matches the fact that f makes obsolete, of which a stream has at most one. It is nil for other kinds.
func supersededBy(f *nodefact.Fact) func(old *nodefact.Fact) bool {
	switch f.Kind {
	case nodefact.SnapshotInstallProgress, nodefact.SnapshotInstalled:
		return func(old *nodefact.Fact) bool {
			return old.Kind == nodefact.SnapshotInstallProgress && old.Install == f.Install
		}
	case nodefact.ReplicaCopying:
		return func(old *nodefact.Fact) bool {
			return old.Kind == nodefact.ReplicaCopying && old.TopicID == f.TopicID && old.Index == f.Index && old.Replica == f.Replica
		}
	case nodefact.CompactionChanged, nodefact.TransactionsChanged, nodefact.QueuesChanged, nodefact.FullChanged,
		nodefact.OIDCChanged, nodefact.ThrottleChanged:
		return func(old *nodefact.Fact) bool { return old.Kind == f.Kind }
	case nodefact.LeaderSlow, nodefact.LeaderSlowOver:
		return func(old *nodefact.Fact) bool {
			return old.Kind == nodefact.LeaderSlow || old.Kind == nodefact.LeaderSlowOver
		}
	case nodefact.MetadataCurrent, nodefact.MetadataBehind:
		return func(old *nodefact.Fact) bool {
			return old.Kind == nodefact.MetadataCurrent || old.Kind == nodefact.MetadataBehind
		}
	}
	return nil
}

// held says whether a fact is kept however many came since: whoever told it drops it, or another one replaces it.
func held(f *nodefact.Fact) bool {
	switch f.Kind {
	case nodefact.SnapshotInstallStarted, nodefact.SnapshotInstalled, nodefact.MetadataCurrent, nodefact.MetadataBehind,
		nodefact.LeaderSlow, nodefact.LeaderSlowOver:
		return true
	}
	return false
}

// Drop removes the matching facts.
func (s *Stream) Drop(gone func(*nodefact.Fact) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.facts = slices.DeleteFunc(s.facts, func(f nodefact.Fact) bool { return gone(&f) })
}

// Acknowledge records that the reader has persisted the facts up to a sequence number.
func (s *Stream) Acknowledge(upTo int64) error {
	if s.onAcknowledged == nil {
		return nil
	}
	return s.onAcknowledged(upTo)
}

// After returns the facts with sequence numbers above seq. If there are none, it waits for one until ctx ends.
func (s *Stream) After(ctx context.Context, seq int64) nodefact.Page {
	for {
		s.mu.Lock()
		if seq >= s.next {
			// A number of an earlier incarnation: begin anew.
			seq = 0
		}
		grown := s.grown
		facts := []nodefact.Fact{}
		for i := range s.facts {
			if s.facts[i].Seq > seq {
				facts = append(facts, s.facts[i:]...)
				break
			}
		}
		s.mu.Unlock()
		if len(facts) > 0 {
			return s.page(facts)
		}
		select {
		case <-ctx.Done():
			return s.page(facts)
		case <-grown:
		}
	}
}

// OnAcknowledge sets the function that Acknowledge calls. It must be set before the stream is served.
func (s *Stream) OnAcknowledge(f func(upTo int64) error) { s.onAcknowledged = f }
