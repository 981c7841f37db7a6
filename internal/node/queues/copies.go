package queues

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

const (
	// sourceBytes is how much of the log is read for one batch of dead letters, unless its first batch is larger.
	sourceBytes = 256 << 10
	// The copies in a batch of dead letters may decompress to 1/memoryDivisor of the memory limit, or to the size of the read.
	memoryDivisor = 256
)

// copies has the records of some letters, apart from those that retention or compaction has deleted.
type copies struct {
	records map[ident.Offset]batch.Record
	codec   batch.Compression
	// omitted is why the only letter has no copy.
	omitted error
}

// copyRecords reads the log once, and returns the leading letters that the read covers.
func (p *partition) copyRecords(letters []share.Letter, logStart ident.Offset) ([]share.Letter, copies, error) {
	below := func(end ident.Offset) []share.Letter {
		n, _ := slices.BinarySearchFunc(letters, end, func(l share.Letter, o ident.Offset) int { return int(l.Offset - o) })
		return letters[:n]
	}
	if deleted := below(logStart); len(deleted) > 0 {
		return deleted, copies{}, nil
	}
	source, next, err := p.replica.Read(nil, p.epoch, letters[0].Offset, sourceBytes)
	if err != nil {
		return nil, copies{}, err
	}
	if letters = below(next); len(letters) == 0 {
		return nil, copies{}, kerr.OffsetNotAvailable
	}
	copied, room := copies{records: map[ident.Offset]batch.Record{}}, max(int(p.o.Memory.Limit/memoryDivisor), len(source))
	rewriter := batch.Rewriter{Job: p.o.Replicas.DecompressionJob(p.ctx)}
	wanted := batch.Filter{Keep: func(r *batch.RecordView) bool { return len(below(r.Offset+1)) > len(below(r.Offset)) }}
	for len(source) > 0 {
		one, rest, h, err := batch.Next(source)
		if err != nil {
			return nil, copies{}, err
		}
		if source = rest; len(below(h.NextOffset())) == len(below(h.BaseOffset)) {
			continue
		}
		// The other records are streamed, so only the wanted ones are ever decompressed into memory.
		kept, err := rewriter.Rewrite(one, h, wanted)
		if err == nil && kept.Batch != nil {
			room, err = copied.add(kept.Batch, room)
		}
		switch {
		case errors.Is(err, compression.ErrBusy):
			return nil, copies{}, err
		case err != nil: // The checksum is right, so every replica has the same bytes.
			return nil, copies{}, unfit{err}
		}
	}
	return letters, copied, nil
}

// add decodes a batch, and returns the room that is left.
func (c *copies) add(kept []byte, room int) (int, error) {
	h, err := batch.ParseHeader(kept)
	if err != nil {
		return 0, err
	}
	plain, err := batch.Uncompressed(kept, h, max(room, 1))
	if err != nil {
		return 0, fmt.Errorf("decompress within the broker's memory limit: %w", err)
	}
	for record, err := range batch.Records(plain) {
		if err != nil {
			return 0, err
		}
		c.records[record.Offset] = record
	}
	c.codec = max(c.codec, h.Compression())
	return room - len(plain), nil
}
