package facts

import (
	"context"
	"slices"
	"sync"

	"github.com/highwater-io/highwater/internal/buildinfo"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Capacity is the number of facts that a stream retains. A reader that falls further behind misses the oldest.
const Capacity = 4096

// Stream retains the latest facts and wakes the readers that wait for them. It is safe for concurrent use.
type Stream struct {
	incarnation ident.UUID
	defaults    nodeapi.Defaults
	// onAcknowledged is told up to which number the reader has written down what it read, nil where nobody asks.
	onAcknowledged func(upTo int64) error

	mu         sync.Mutex
	directory  ident.UUID
	leftovers  func() ([]nodeapi.Leftover, ident.Offset) // nil while there is no data directory to look into
	compaction func() []nodeapi.CompactionProblem        // likewise
	overdue    func() []nodeapi.OverdueTransaction       // likewise
	queues     func() []nodeapi.BlockedQueue             // likewise
	full       func() []nodeapi.FullPartition            // likewise
	oidc       func() []nodeapi.OIDCProblem              // nil until the client listeners are bound
	throttle   *int64
	overlaps   []nodeapi.PasswordOverlap
	clock      nodeapi.ClockProblem
	facts      []nodeapi.Fact
	next       int64
	grown      chan struct{}
}

// Incarnation identifies the run of the node that the sequence numbers belong to.
func (s *Stream) Incarnation() ident.UUID { return s.incarnation }

// NewStream returns an empty stream. Every page reports the version, the incarnation id and the defaults.
func NewStream(incarnation ident.UUID, defaults nodeapi.Defaults) *Stream {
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
func (s *Stream) SetLeftovers(list func() ([]nodeapi.Leftover, ident.Offset)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leftovers = list
}

// SetCompaction sets the function that lists, for each page, the replicas whose compaction is overdue or held back.
func (s *Stream) SetCompaction(list func() []nodeapi.CompactionProblem) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.compaction = list
}

// SetTransactions sets the function that lists, for each page, the replicas that have an overdue transaction.
func (s *Stream) SetTransactions(list func() []nodeapi.OverdueTransaction) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.overdue = list
}

// SetQueues sets the function that lists, for each page, the partitions that have a blocked queue.
func (s *Stream) SetQueues(list func() []nodeapi.BlockedQueue) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queues = list
}

// SetFull sets the function that lists, for each page, the partitions that are at their tenant's size limit.
func (s *Stream) SetFull(list func() []nodeapi.FullPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.full = list
}

// SetOIDC sets the function that lists, for each page, the listeners whose OIDC provider is unavailable.
func (s *Stream) SetOIDC(list func() []nodeapi.OIDCProblem) {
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

// SetOverlaps publishes the use of previous passwords, and reports whether it has changed.
func (s *Stream) SetOverlaps(overlaps []nodeapi.PasswordOverlap) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed, s.overlaps = !slices.EqualFunc(s.overlaps, overlaps, nodeapi.PasswordOverlap.Equal), overlaps
	return changed
}

// SetClock publishes the problem of the node's clock, or the zero value.
func (s *Stream) SetClock(problem nodeapi.ClockProblem) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clock = problem
}

// page is what is told with the facts.
func (s *Stream) page(facts []nodeapi.Fact) nodeapi.FactPage {
	s.mu.Lock()
	p := nodeapi.FactPage{Incarnation: s.incarnation, DirectoryID: s.directory, Facts: facts}
	p.Version, p.Defaults, p.Throttle, p.Overlaps, p.Clock = buildinfo.Version, s.defaults, s.throttle, s.overlaps, s.clock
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
func (s *Stream) Add(f nodeapi.Fact) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.Seq = s.next
	s.next++
	if superseded := supersededBy(&f); superseded != nil {
		s.removeFirst(superseded)
	}
	if len(s.facts) >= Capacity {
		s.removeFirst(func(old *nodeapi.Fact) bool { return !held(old) })
	}
	s.facts = append(s.facts, f)
	s.wake()
	return f.Seq
}

// removeFirst removes the oldest matching fact. It moves only older ones, so a full stream adds a fact in constant time.
func (s *Stream) removeFirst(matches func(*nodeapi.Fact) bool) {
	for i := range s.facts {
		if matches(&s.facts[i]) {
			copy(s.facts[1:], s.facts[:i])
			s.facts[0] = nodeapi.Fact{}
			s.facts = s.facts[1:]
			return
		}
	}
}

// supersededBy matches the fact that f makes obsolete, of which a stream has at most one. It is nil for other kinds.
func supersededBy(f *nodeapi.Fact) func(old *nodeapi.Fact) bool {
	switch f.Kind {
	case nodeapi.SnapshotInstallProgress, nodeapi.SnapshotInstalled:
		return func(old *nodeapi.Fact) bool {
			return old.Kind == nodeapi.SnapshotInstallProgress && old.Install == f.Install
		}
	case nodeapi.ReplicaCopying:
		return func(old *nodeapi.Fact) bool {
			return old.Kind == nodeapi.ReplicaCopying && old.TopicID == f.TopicID && old.Index == f.Index && old.Replica == f.Replica
		}
	case nodeapi.CompactionChanged, nodeapi.TransactionsChanged, nodeapi.QueuesChanged, nodeapi.FullChanged,
		nodeapi.OIDCChanged, nodeapi.ThrottleChanged, nodeapi.OverlapsChanged, nodeapi.ClockChanged:
		return func(old *nodeapi.Fact) bool { return old.Kind == f.Kind }
	case nodeapi.LeaderSlow, nodeapi.LeaderSlowOver:
		return func(old *nodeapi.Fact) bool {
			return old.Kind == nodeapi.LeaderSlow || old.Kind == nodeapi.LeaderSlowOver
		}
	case nodeapi.MetadataCurrent, nodeapi.MetadataBehind:
		return func(old *nodeapi.Fact) bool {
			return old.Kind == nodeapi.MetadataCurrent || old.Kind == nodeapi.MetadataBehind
		}
	}
	return nil
}

// held says whether a fact is kept however many came since: whoever told it drops it, or another one replaces it.
func held(f *nodeapi.Fact) bool {
	switch f.Kind {
	case nodeapi.SnapshotInstallStarted, nodeapi.SnapshotInstalled, nodeapi.MetadataCurrent, nodeapi.MetadataBehind,
		nodeapi.LeaderSlow, nodeapi.LeaderSlowOver:
		return true
	}
	return false
}

// Drop removes the matching facts.
func (s *Stream) Drop(gone func(*nodeapi.Fact) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.facts = slices.DeleteFunc(s.facts, func(f nodeapi.Fact) bool { return gone(&f) })
}

// Acknowledge records that the reader has persisted the facts up to a sequence number.
func (s *Stream) Acknowledge(upTo int64) error {
	if s.onAcknowledged == nil {
		return nil
	}
	return s.onAcknowledged(upTo)
}

// After returns the facts with sequence numbers above seq. If there are none, it waits for one until ctx ends.
func (s *Stream) After(ctx context.Context, seq int64) nodeapi.FactPage {
	for {
		s.mu.Lock()
		if seq >= s.next {
			// A number of an earlier incarnation: begin anew.
			seq = 0
		}
		grown := s.grown
		facts := []nodeapi.Fact{}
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
