package layout

import (
	"encoding/binary"
	"hash/crc32"
	"sort"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// BlockBytes is the most that a block of several batches holds. It equals a consumer's default limit for a partition.
	BlockBytes = 1 << 20
	// MaxIndexBytes has room for 100,000 aborted transactions and those that are open at the end.
	MaxIndexBytes = 4 << 20

	indexVersion     = 1
	indexHeaderBytes = 4 + 2 + 4
	blockEntryBytes  = 8 + 4 + 8 + 4
	abortEntryBytes  = 3 * 8
)

// Index describes the batches of an object. A read needs nothing else: it has every aborted transaction that overlaps them,
// wherever the marker is.
type Index struct {
	Blocks []Block
	Aborts []log.Abort
}

// Block is a run of whole batches, and the unit of reading.
type Block struct {
	// End is the offset after its last batch.
	End ident.Offset
	// Position and Bytes locate it in the object.
	Position, Bytes int64
	// MaxTimestamp is that of the records, or -1.
	MaxTimestamp int64
	// Checksum also covers the offsets and leader epochs, unlike those of the batches.
	Checksum uint32
}

// Encode returns the trailer of the object with this name. The checksum includes the name, so that no object passes for another.
func (x *Index) Encode(name string) []byte {
	be := binary.BigEndian
	out := be.AppendUint32(be.AppendUint16(make([]byte, 4), indexVersion), uint32(len(x.Blocks)))
	for _, b := range x.Blocks {
		out = be.AppendUint32(be.AppendUint64(out, uint64(b.End)), uint32(b.Bytes))
		out = be.AppendUint32(be.AppendUint64(out, uint64(b.MaxTimestamp)), b.Checksum)
	}
	for _, a := range x.Aborts {
		out = be.AppendUint64(be.AppendUint64(be.AppendUint64(out, uint64(a.ProducerID)), uint64(a.First)), uint64(a.Marker))
	}
	be.PutUint32(out, indexChecksum(name, out[4:]))
	return out
}

func indexChecksum(name string, data []byte) uint32 {
	return crc32.Update(crc32.Checksum([]byte(name), Castagnoli), Castagnoli, data)
}

// ParseIndex decodes the trailer of an object.
func ParseIndex(object Extent, data []byte) (*Index, error) {
	be := binary.BigEndian
	if len(data) < indexHeaderBytes || be.Uint32(data) != indexChecksum(object.Name, data[4:]) {
		return nil, invalidf("the index has a wrong checksum")
	}
	version, blocks, rest := be.Uint16(data[4:]), int64(be.Uint32(data[6:])), data[indexHeaderBytes:]
	abortBytes := int64(len(rest)) - blocks*blockEntryBytes
	if version != indexVersion || abortBytes < 0 || abortBytes%abortEntryBytes != 0 {
		return nil, invalidf("the index has version %d and %d blocks in %d bytes", version, blocks, len(data))
	}
	x := &Index{Blocks: make([]Block, 0, blocks), Aborts: make([]log.Abort, 0, abortBytes/abortEntryBytes)}
	last := Block{End: object.Base}
	for ; int64(len(x.Blocks)) < blocks; rest = rest[blockEntryBytes:] {
		b := Block{ident.Offset(be.Uint64(rest)), last.Position + last.Bytes, int64(be.Uint32(rest[8:])), int64(be.Uint64(rest[12:])), be.Uint32(rest[20:])}
		if b.End <= last.End || b.Bytes < batch.HeaderSize {
			return nil, invalidf("block %d is malformed", len(x.Blocks))
		}
		x.Blocks, last = append(x.Blocks, b), b
	}
	if last.End < object.End || last.Position+last.Bytes != object.Bytes {
		return nil, invalidf("the index does not cover the object")
	}
	for ; len(rest) > 0; rest = rest[abortEntryBytes:] {
		x.Aborts = append(x.Aborts, log.Abort{ProducerID: int64(be.Uint64(rest)), First: ident.Offset(be.Uint64(rest[8:])), Marker: ident.Offset(be.Uint64(rest[16:]))})
	}
	return x, nil
}

// Find returns the position of the first block with a batch that ends after an offset of the object.
func (x *Index) Find(offset ident.Offset) int {
	return sort.Search(len(x.Blocks), func(i int) bool { return x.Blocks[i].End > offset })
}

// Overlapping returns the aborted transactions that overlap a range of offsets.
func Overlapping(aborts []log.Abort, from, below ident.Offset) (found []log.Abort) {
	for _, a := range aborts {
		if a.Marker >= from && a.First < below {
			found = append(found, a)
		}
	}
	return found
}

// Verify checks the content of a block.
func (b Block) Verify(data []byte) error {
	if crc32.Checksum(data, Castagnoli) != b.Checksum {
		return invalidf("the block that ends at offset %d has a wrong checksum", b.End)
	}
	return nil
}

// Selection limits the batches of a read, as the arguments of log.Log.Read do.
type Selection struct {
	From, Below ident.Offset
	MaxBytes    int
	MinOne      bool
}

// Apply returns the selected batches of a verified block, and the offset after them.
func (s Selection) Apply(block []byte) (batches []byte, next ident.Offset, err error) {
	size := 0
	next = s.From
	for rest := block; len(rest) > 0; {
		one, after, h, err := batch.Next(rest)
		switch {
		case err != nil:
			return nil, s.From, invalidf("after offset %d: %v", next, err)
		case h.NextOffset() <= s.From && size == 0:
			block = after
		case h.NextOffset() > s.Below || size+len(one) > s.MaxBytes && (size > 0 || !s.MinOne):
			return block[:size], next, nil
		default:
			size, next = size+len(one), h.NextOffset()
		}
		rest = after
	}
	return block[:size], next, nil
}
