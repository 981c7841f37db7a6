package exec

import (
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// maxEmptyBatches bounds the search for a record, which runs under the partition's lock.
const maxEmptyBatches = 1000

// readForConsumer avoids a response with only the empty batches that compaction leaves, because KafkaJS does not advance past
// them. They count as part of the next batch. They are not skipped, because a Mirror copies their producer state.
func readForConsumer(l *log.Log, f Fetch, from, below ident.Offset) (log.Chunk, []log.AbortedTransaction, error) {
	read := func(maxBytes int) (log.Chunk, []log.AbortedTransaction, error) {
		if f.ReadCommitted {
			return l.ReadCommitted(from, maxBytes, below, f.MinOne)
		}
		chunk, err := l.Read(from, maxBytes, below, f.MinOne)
		return chunk, nil, err
	}
	chunk, aborted, err := read(f.MaxBytes)
	mayBeEmpty := chunk.Bytes > 0 && chunk.Bytes%batch.HeaderSize == 0
	if err != nil || !mayBeEmpty || chunk.Next >= below {
		return chunk, aborted, err
	}
	needed := bytesThroughFirstRecord(l, from, below)
	if needed <= chunk.Bytes {
		return chunk, aborted, nil
	}
	chunk.Release()
	if !f.MinOne {
		return log.Chunk{First: from, Next: from}, nil, nil
	}
	return read(needed)
}

// bytesThroughFirstRecord returns the size of the batches up to and including the first with a record, or 0 if it finds none.
// It leaves an error to the fetch that reaches that offset.
func bytesThroughFirstRecord(l *log.Log, from, below ident.Offset) int {
	for empty := range maxEmptyBatches {
		one, err := l.Read(from, 0, below, true)
		one.Release()
		if err != nil || one.Bytes == 0 {
			return 0
		}
		if one.Bytes > batch.HeaderSize {
			return empty*batch.HeaderSize + one.Bytes
		}
		from = one.Next
	}
	return 0
}
