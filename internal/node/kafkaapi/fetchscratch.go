package kafkaapi

import (
	"sync"

	"github.com/highwater-io/highwater/internal/wire"
)

// smallScratch is the number of partitions up to which a scratch is always pooled.
const smallScratch = 512

// fetchScratch is the memory in which a Fetch is evaluated, several hundred bytes for each partition. The encoded response does not
// refer to it.
type fetchScratch struct {
	round      []*readerPart           // that the evaluation reads
	results    []partitionFetchResult  // in the order of round
	listed     []*partitionFetchResult // the results that the response lists
	partitions []wire.FetchPartition   // of all topics of the response
}

var fetchScratches = sync.Pool{New: func() any { return new(fetchScratch) }}

// recycle pools a large scratch only while evaluations fill it, so that small requests do not retain the memory of a rare large one.
func (s *fetchScratch) recycle() {
	if cap(s.results) <= max(smallScratch, 4*len(s.results)) {
		s.round, s.results, s.listed, s.partitions = emptied(s.round), emptied(s.results), emptied(s.listed), emptied(s.partitions)
		fetchScratches.Put(s)
	}
}

func emptied[T any](s []T) []T {
	clear(s)
	return s[:0]
}
