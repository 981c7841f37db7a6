package abortindex

import (
	"encoding/binary"
	"hash/crc32"
	"sort"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Sizes of an entry, and of a block of entries that is read and verified as one.
const (
	entryBytes   = 2 + 4*8
	BlockEntries = 512
	BlockBytes   = BlockEntries * entryBytes
)

// Transaction is a transaction whose marker is in the log.
type Transaction struct {
	ProducerID    int64
	First, Marker ident.Offset
	// StableAfter is the last stable offset right after the marker. Every later marker ends a transaction that has no
	// record left below it.
	StableAfter ident.Offset
}

// AppendTo appends the encoding of an entry to dst.
func (c Transaction) AppendTo(dst []byte) []byte {
	dst = append(dst, 0, 0)
	for _, field := range [...]int64{c.ProducerID, int64(c.First), int64(c.Marker), int64(c.StableAfter)} {
		dst = binary.BigEndian.AppendUint64(dst, uint64(field))
	}
	return dst
}

func decode(entry []byte) Transaction {
	field := func(i int) int64 { return int64(binary.BigEndian.Uint64(entry[2+8*i:])) }
	return Transaction{field(0), ident.Offset(field(1)), ident.Offset(field(2)), ident.Offset(field(3))}
}

// isEntry reports whether an entry is well-formed and has a marker from one offset up to another.
func isEntry(entry []byte, from, below ident.Offset) bool {
	if len(entry) < entryBytes || entry[0] != 0 || entry[1] != 0 {
		return false
	}
	c := decode(entry)
	return c.ProducerID >= 0 && c.First >= 0 && c.First <= c.Marker && c.StableAfter <= c.Marker+1 &&
		c.Marker >= max(from, 1) && c.Marker < below
}

// block summarizes consecutive entries. A lookup reads only the blocks that can concern it, and verifies them.
type block struct {
	lowestFirst ident.Offset
	// lastMarker and stableAfter are those of the last entry.
	lastMarker, stableAfter ident.Offset
	entries                 int32
	// checksum covers the file from its start to the end of the block.
	checksum uint32
}

// blocks covers a file from its start. Every block but the last has BlockEntries.
type blocks []block

func (x blocks) last() block {
	if len(x) == 0 {
		return block{lastMarker: -1}
	}
	return x[len(x)-1]
}

func (x blocks) bytes() int64 {
	return int64(max(len(x)-1, 0))*BlockBytes + int64(x.last().entries)*entryBytes
}

// with counts another entry, whose encoding is given.
func (x blocks) with(c Transaction, entry []byte) blocks {
	if last := x.last(); last.entries%BlockEntries == 0 {
		x = append(x, block{lowestFirst: c.First, checksum: last.checksum})
	}
	b := &x[len(x)-1]
	b.lowestFirst = min(b.lowestFirst, c.First)
	b.lastMarker = c.Marker
	b.stableAfter = c.StableAfter
	b.entries++
	b.checksum = crc32.Update(b.checksum, crc32.IEEETable, entry)
	return x
}

// firstFrom returns the first block with a marker at or above an offset, or the number of blocks.
func (x blocks) firstFrom(marker ident.Offset) int {
	return sort.Search(len(x), func(i int) bool { return x[i].lastMarker >= marker })
}

// encode appends an entry to dst and counts it.
func (x *summary) encode(dst []byte, c Transaction) []byte {
	dst = c.AppendTo(dst)
	x.blocks = x.blocks.with(c, dst[len(dst)-entryBytes:])
	return dst
}
