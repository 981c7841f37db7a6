package mirror

import (
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// maxFillerOffsets keeps a filler within the 2^31 offsets of a segment.
	maxFillerOffsets = 1 << 30
	// maxGap limits the segments that one gap costs.
	maxGap = 1 << 36
)

// fillers returns batches without records that span a gap which the source's compaction has left. Followers take the first
// batch of a leader epoch as its start. After a gap, they would let a replica keep discarded records that lie in it.
func fillers(from, to ident.Offset) (batches []byte) {
	for ; from < to; from += maxFillerOffsets {
		h := batch.Header{
			BaseOffset: from, LastOffsetDelta: int32(min(to-from, maxFillerOffsets) - 1), MaxTimestamp: -1, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1,
		}
		batches = append(batches, h.Emptied(nil)...)
	}
	return batches
}

// isFiller reports whether a batch carries nothing by which it could be compared.
func isFiller(h batch.Header) bool {
	return h.NumRecords == 0 && !h.HasProducer() && h.MaxTimestamp < 0
}

// append continues a log that ends at an offset with whole batches.
func (c *Copier) append(end ident.Offset, batches []byte) error {
	first, _ := batch.ParseHeader(batches)
	if first.BaseOffset-end > maxGap {
		return invalidf("the batch after offset %d is more than 2^36 offsets away", end)
	}
	if first.BaseOffset > end {
		if err := c.log.Append(fillers(end, first.BaseOffset)); err != nil {
			return err
		}
	}
	return c.log.Append(batches)
}
