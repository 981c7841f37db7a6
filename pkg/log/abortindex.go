package log

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"slices"
	"sort"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// The abort index, "<base offset>.txnindex", is Kafka's. It has an entry for each abort marker in its segment that ended a
// transaction, in offset order: version 0, the producer id, and the 3 offsets of a completion. A segment without aborts needs
// no file.
//
// Unlike the other indexes, it is not a hint. A missing entry exposes aborted records, and an entry without its marker hides
// the producer's later transactions. So it is written before its markers can be read, synced before they count as flushed,
// truncated with them, and replaced together with its segment. abortrebuild.go derives it from the batches if it is stale.
const (
	abortEntryBytes   = 2 + 4*8
	abortBlockEntries = 512
	abortBlockBytes   = abortBlockEntries * abortEntryBytes
)

// abortIndex summarizes a segment's file. It belongs to the owner.
type abortIndex struct {
	blocks abortBlocks
	stored bool // there is a file
	dirty  bool // it has unsynced bytes
	// stale is set if the next replay must rebuild all but the entries in blocks.
	stale bool
	// unindexed is set if Open found no offset index.
	unindexed bool
}

// abortBlock summarizes consecutive entries. A lookup reads only the blocks that can concern it, and verifies them.
type abortBlock struct {
	lowestFirst ident.Offset
	// lastMarker and stableAfter are those of the last entry.
	lastMarker, stableAfter ident.Offset
	entries                 int32
	// checksum covers the file from its start to the end of the block.
	checksum uint32
}

// abortBlocks covers a file from its start. Every block but the last has abortBlockEntries.
type abortBlocks []abortBlock

func (x abortBlocks) last() abortBlock {
	if len(x) == 0 {
		return abortBlock{lastMarker: -1}
	}
	return x[len(x)-1]
}

func (x abortBlocks) bytes() int64 {
	return int64(max(len(x)-1, 0))*abortBlockBytes + int64(x.last().entries)*abortEntryBytes
}

// with counts another entry, whose encoding is given.
func (x abortBlocks) with(c completion, entry []byte) abortBlocks {
	if last := x.last(); last.entries%abortBlockEntries == 0 {
		x = append(x, abortBlock{lowestFirst: c.first, checksum: last.checksum})
	}
	b := &x[len(x)-1]
	*b = abortBlock{min(b.lowestFirst, c.first), c.marker, c.stableAfter, b.entries + 1, crc32.Update(b.checksum, crc32.IEEETable, entry)}
	return x
}

// firstFrom returns the first block with a marker at or above an offset, or the number of blocks.
func (x abortBlocks) firstFrom(marker ident.Offset) int {
	return sort.Search(len(x), func(i int) bool { return x[i].lastMarker >= marker })
}

// encode appends an entry to dst and counts it.
func (x *abortIndex) encode(dst []byte, c completion) []byte {
	dst = c.appendTo(dst)
	x.blocks = x.blocks.with(c, dst[len(dst)-abortEntryBytes:])
	return dst
}

func (c completion) appendTo(dst []byte) []byte {
	dst = append(dst, 0, 0)
	for _, field := range [...]int64{c.producerID, int64(c.first), int64(c.marker), int64(c.stableAfter)} {
		dst = binary.BigEndian.AppendUint64(dst, uint64(field))
	}
	return dst
}

var errAbortIndexWrong = errors.New("the abort index is corrupt")

func decodeAbort(entry []byte) completion {
	field := func(i int) int64 { return int64(binary.BigEndian.Uint64(entry[2+8*i:])) }
	return completion{field(0), ident.Offset(field(1)), ident.Offset(field(2)), ident.Offset(field(3))}
}

// appendAborts extends the index of the active segment. Aborts are rare, so the file does not stay open.
func (s *segment) appendAborts(aborted []completion) error {
	f, err := s.fsys.OpenFile(s.path(abortsSuffix), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	pos, entries := s.aborts.blocks.bytes(), make([]byte, 0, len(aborted)*abortEntryBytes)
	for _, c := range aborted {
		entries = s.aborts.encode(entries, c)
	}
	s.aborts.stored, s.aborts.dirty = true, true
	_, err = f.WriteAt(entries, pos)
	return errors.Join(err, f.Close())
}

// truncateAborts durably removes the entries whose markers are at or above an offset.
func (s *segment) truncateAborts(end ident.Offset) error {
	i := s.aborts.blocks.firstFrom(end)
	if i == len(s.aborts.blocks) {
		return nil
	}
	r := abortReader{segment: s, blocks: s.aborts.blocks}
	defer r.close()
	kept := abortIndex{blocks: slices.Clone(r.blocks[:i]), stored: true}
	entries, err := r.block(i)
	for _, c := range entries {
		if c.marker < end {
			kept.encode(nil, c)
		}
	}
	if isBrokenIndex(err) {
		s.aborts = abortIndex{stored: true, stale: true} // a replay follows every truncation
		return nil
	}
	if err != nil {
		return err
	}
	f, err := s.fsys.OpenFile(s.path(abortsSuffix), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	if err = f.Truncate(kept.blocks.bytes()); err == nil {
		err = f.Sync()
	}
	s.aborts = kept
	return errors.Join(err, f.Close())
}

// abortWriter writes an index that replaces a segment's. Its file is created by the first flush.
type abortWriter struct {
	segment *segment
	// suffix makes the name temporary. A replay and a compaction can run concurrently, so theirs differ.
	suffix string
	index  abortIndex
	file   vfs.File
	buf    []byte
}

func (w *abortWriter) path() string { return w.segment.path(abortsSuffix + w.suffix) }

func (w *abortWriter) add(c completion) error {
	if w.buf = w.index.encode(w.buf, c); len(w.buf) < abortBlockBytes {
		return nil
	}
	return w.flush()
}

func (w *abortWriter) flush() (err error) {
	if w.file == nil {
		w.index.stored = true
		if w.file, err = w.segment.fsys.OpenFile(w.path(), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o644); err != nil {
			return err
		}
	}
	_, err = w.file.WriteAt(w.buf, w.index.blocks.bytes()-int64(len(w.buf)))
	w.buf = w.buf[:0]
	return err
}

// finish makes the file's content durable, even if it is empty.
func (w *abortWriter) finish() error {
	if err := w.flush(); err != nil {
		return err
	}
	f := w.file
	w.file = nil
	return errors.Join(f.Sync(), f.Close())
}

// discard ignores errors, because the next compaction or start removes what is left.
func (w *abortWriter) discard() {
	if w.file != nil {
		_ = w.file.Close()
		w.file = nil
	}
	if w.index.stored {
		_ = removeIfThere(w.segment.fsys, w.path())
	}
	w.index = abortIndex{}
}
