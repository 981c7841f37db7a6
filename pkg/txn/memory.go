package txn

import (
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Estimates of the memory that state takes besides its strings. They allow for a map that has just grown.
const (
	entryOverhead       = 176
	transactionOverhead = 256 // includes its marker and its place in Shard.ongoing
	// A partition takes 40 bytes here. The rest is for the producer's state in 3 replicas, which they cannot evict while the
	// transaction is open, and which only the coordinator can limit by principal.
	partitionOverhead = 1000
)

func idBytes(id string) int64 { return int64(entryOverhead + len(id)) }

func (e *entry) openBytes(id string) int64 {
	if e.open == nil {
		return 0
	}
	total := transactionOverhead + len(id)
	for _, p := range e.open.partitions {
		total += partitionOverhead + len(p.Topic)
	}
	return int64(total)
}

func (s *Shard) charge(id string, before, after *entry) {
	if before != nil {
		s.cfg.Memory.Charge(before.owner.Value(), -idBytes(id), -before.openBytes(id))
	}
	if after != nil {
		s.cfg.Memory.Charge(after.owner.Value(), idBytes(id), after.openBytes(id))
	}
}

func (s *Shard) chargeBacklog(bytes int64) {
	s.cfg.Memory.Charge("", 0, bytes-s.backlogBytes)
	s.backlogBytes = bytes
}

// admitID returns an error unless an owner has room for an id.
func (s *Shard) admitID(id, owner string) *kerr.Error {
	// An id without a known owner may have been this principal's all along.
	if e := s.entries[id]; e != nil && (e.owner.Value() == owner || e.owner.Value() == "") || s.cfg.Memory.Fits(owner, idBytes(id), NewID) {
		return nil
	}
	s.cfg.Observe(MemoryExhausted, id)
	if s.cfg.Memory.Fits(owner, idBytes(id), NewIDLater) {
		return kerr.CoordinatorNotAvailable
	}
	return kerr.PolicyViolation // Not retriable, because ids expire only after days.
}

// transactionFits reports whether an id's transaction may grow from that of one entry to that of the next.
func (s *Shard) transactionFits(id string, before, next *entry) bool {
	purpose := MorePartitions
	if before.open == nil {
		purpose = NewTransaction
	}
	fits := s.cfg.Memory.Fits(next.owner.Value(), next.openBytes(id)-before.openBytes(id), purpose)
	if !fits {
		s.cfg.Observe(MemoryExhausted, id)
	}
	return fits
}

// busy reports whether requests that add records must be rejected, because the partition does not keep up.
func (s *Shard) busy() bool {
	return s.journal.Stalled(s.now.Monotonic) || s.journal.Backlogged() && !s.cfg.Memory.Fits("", 1, MorePartitions)
}

// shrink rebuilds the maps once half of the ids are gone, because a map keeps the memory of deleted entries.
func (s *Shard) shrink() {
	if len(s.entries) < s.peak/2 {
		s.entries, s.ongoing, s.peak = maps.Collect(maps.All(s.entries)), maps.Collect(maps.All(s.ongoing)), len(s.entries)
	}
}
