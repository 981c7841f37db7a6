package coordinator

import (
	"sync"
	"time"

	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/txn"
)

// stalledPartitions has the partitions whose latest marker failed only after a long wait. It is safe for concurrent use.
type stalledPartitions struct {
	mu  sync.Mutex
	set map[txn.Partition]bool
	// expires frees the entries of partitions that receive no more markers.
	expires time.Time
}

const stalledAfter, stalledFor = journal.CommitTimeout / 2, time.Minute

func (s *stalledPartitions) has(p txn.Partition) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.set != nil && time.Now().After(s.expires) {
		s.set = nil
	}
	return s.set[p]
}

func (s *stalledPartitions) note(p txn.Partition, stalled bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !stalled {
		delete(s.set, p)
		return
	}
	if s.set == nil {
		s.set = map[txn.Partition]bool{}
	}
	s.set[p], s.expires = true, time.Now().Add(stalledFor)
}
