package txn

import "maps"

// Estimates of the memory that state takes besides its strings. They allow for a map that has just grown.
const (
	entryOverhead       = 176
	transactionOverhead = 256 // includes its marker and its place in Shard.ongoing
	// A partition takes 40 bytes here. The rest is for the producer's state in 3 replicas, which they cannot evict while the
	// transaction is open, and which only the coordinator can limit by principal.
	partitionOverhead = 1000
)

func (e *entry) bytes(id string) int64 {
	if e == nil {
		return 0
	}
	total := entryOverhead + len(id)
	if e.open != nil {
		total += transactionOverhead + len(id)
		for _, p := range e.open.partitions {
			total += partitionOverhead + len(p.Topic)
		}
	}
	return int64(total)
}

func (s *Shard) charge(id string, before, after *entry) {
	if before != nil {
		s.cfg.Memory.Charge(before.owner.Value(), -before.bytes(id))
	}
	if after != nil {
		s.cfg.Memory.Charge(after.owner.Value(), after.bytes(id))
	}
}

func (s *Shard) chargeBacklog(bytes int64) {
	s.cfg.Memory.Charge("", bytes-s.backlogBytes)
	s.backlogBytes = bytes
}

// fits reports whether an id's entry may grow to next.
func (s *Shard) fits(id string, next *entry) bool {
	growth := next.bytes(id)
	// An id without a known owner may have been this principal's all along.
	if e := s.entries[id]; e != nil && (e.owner == next.owner || e.owner.Value() == "") {
		growth -= e.bytes(id)
	}
	if growth > 0 && !s.cfg.Memory.Fits(next.owner.Value(), growth, next.open != nil) {
		s.cfg.Observe(MemoryExhausted, id)
		return false
	}
	return true
}

// busy reports whether requests that add records must be rejected, because the partition does not keep up.
func (s *Shard) busy() bool {
	return s.journal.Stalled(s.now.Monotonic) || s.journal.Backlogged() && !s.cfg.Memory.Fits("", 1, true)
}

// shrink rebuilds the maps once half of the ids are gone, because a map keeps the memory of deleted entries.
func (s *Shard) shrink() {
	if len(s.entries) < s.peak/2 {
		s.entries, s.ongoing, s.peak = maps.Collect(maps.All(s.entries)), maps.Collect(maps.All(s.ongoing)), len(s.entries)
	}
}
