package main

import (
	"math/rand/v2"

	"github.com/highwater-io/highwater/internal/storage/log"
)

// settings are drawn once for a history. All of them are small, so that a few dozen steps meet every limit.
type settings struct {
	partitions       int
	segmentBytes     int64
	indexInterval    int64
	indexBytes       int64
	stopOnCorruption bool // as the metadata log
	compact          bool
	gaps             bool // the leader's log was compacted, and the topic is no more: a follower copies its gaps
	choresApart      bool
	journal          bool // flushes use the journal if they can
	journalBytes     int64
	transactional    int64 // the producers up to this id use transactions
	segmentMs        int64
	steps            int
	large            int    // bytes of the largest value
	starts           uint64 // seeds the next journal
}

func drawSettings(seed uint64, rng *rand.Rand) *settings {
	s := &settings{
		partitions:       1 + rng.IntN(5)/4,
		segmentBytes:     []int64{600, 1500, 1500, 4000}[rng.IntN(4)],
		indexInterval:    []int64{1, 150, 300, 1000}[rng.IntN(4)],
		indexBytes:       []int64{32, 256, 1 << 20}[rng.IntN(3)],
		stopOnCorruption: rng.IntN(4) == 0,
		steps:            15 + rng.IntN(35),
		large:            []int{60, 300, 700}[rng.IntN(3)],
	}
	s.compact = !s.stopOnCorruption && rng.IntN(3) == 0
	s.gaps = !s.stopOnCorruption && !s.compact && rng.IntN(3) == 0
	s.choresApart = rng.IntN(2) == 0
	s.segmentMs = []int64{0, 0, 1500, 8000}[rng.IntN(4)]
	s.transactional = []int64{1, 0, 3}[seed%3]
	if s.journal = !s.stopOnCorruption && seed%5 > 2; s.journal { // Only a flush within a segment can be shared.
		s.segmentBytes, s.segmentMs, s.indexBytes, s.large = 4*s.segmentBytes, 4*s.segmentMs, 4*s.indexBytes, min(s.large, 300)
		s.journalBytes = []int64{1, 1000}[seed/5%2]
	}
	return s
}

// log is what a log of these settings is opened with.
func (s *settings) log() log.Settings {
	return log.Settings{SegmentBytes: s.segmentBytes, IndexIntervalBytes: s.indexInterval, IndexBytes: s.indexBytes, SegmentMs: s.segmentMs,
		Compaction: log.Compaction{Enabled: s.compact, DeleteRetentionMs: 1000}}
}
