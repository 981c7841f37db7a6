package txn

// Counts are the numbers of transactional ids, and of those whose transactions are open or wait for their markers.
type Counts struct{ IDs, Open, Ending int }

// Count takes constant time. It includes changes that are not committed yet.
func (s *Shard) Count() Counts {
	return Counts{IDs: len(s.entries), Open: len(s.ongoing), Ending: s.ending}
}
