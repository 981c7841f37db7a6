package group

// HasCommit is LatestCommit that includes offsets which are not replicated yet, and so may still be lost.
func (s *Shard) HasCommit(id, topic string, partition int32) bool {
	g := s.groups.byID[id]
	return g != nil && g.offsets.committed[topic][partition] != nil
}
