package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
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
	abortEntryBytes  = 2 + 4*8
	abortBufferBytes = 128 * abortEntryBytes
)

// abortIndex summarizes a segment's file, so that most reads need not open it. It belongs to the owner.
type abortIndex struct {
	entries                 int64
	lowestFirst, lastMarker ident.Offset
	stored                  bool // there is a file
	dirty                   bool // it has unsynced bytes
	// stale is set if the next replay must rebuild all but the entries that are counted.
	stale bool
	// unindexed is set if Open found no offset index.
	unindexed bool
}

func (x *abortIndex) note(c completion) {
	if x.entries == 0 || c.first < x.lowestFirst {
		x.lowestFirst = c.first
	}
	x.entries, x.lastMarker = x.entries+1, c.marker
}

// overlaps reports whether an aborted transaction may have records from one offset up to another.
func (x *abortIndex) overlaps(from, below ident.Offset) bool {
	return x.entries > 0 && x.lastMarker >= from && x.lowestFirst < below
}

func (c completion) appendTo(dst []byte) []byte {
	dst = append(dst, 0, 0)
	for _, field := range [...]int64{c.producerID, int64(c.first), int64(c.marker), int64(c.stableAfter)} {
		dst = binary.BigEndian.AppendUint64(dst, uint64(field))
	}
	return dst
}

var errAbortIndexWrong = errors.New("the abort index is malformed")

func decodeAbort(entry []byte) (completion, error) {
	field := func(i int) int64 { return int64(binary.BigEndian.Uint64(entry[2+8*i:])) }
	c := completion{field(0), ident.Offset(field(1)), ident.Offset(field(2)), ident.Offset(field(3))}
	if binary.BigEndian.Uint16(entry) != 0 || c.producerID < 0 || c.first < 0 || c.first > c.marker || c.marker == 0 || c.stableAfter > c.marker+1 {
		return c, fmt.Errorf("%w: entry %x", errAbortIndexWrong, entry)
	}
	return c, nil
}

// abortReader reads the entries of an index in order. The zero value has none.
type abortReader struct {
	file      vfs.File
	pos, size int64
	buf, rest []byte
}

// openAborts may run concurrently with the owner if the segment is sealed. The caller closes the result.
func (s *segment) openAborts() (*abortReader, error) {
	f, err := s.fsys.OpenFile(s.path(abortsSuffix), os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	r := &abortReader{file: f}
	if r.size, err = f.Size(); err != nil {
		r.close()
		return nil, err
	}
	r.buf = make([]byte, min(r.size, abortBufferBytes))
	return r, nil
}

func (r *abortReader) close() {
	if r.file != nil {
		_ = r.file.Close() // it was only read
	}
}

// seek skips the entries whose markers are below an offset. It must precede the first peek.
func (r *abortReader) seek(marker ident.Offset) (err error) {
	r.pos = abortEntryBytes * int64(sort.Search(int(r.size/abortEntryBytes), func(i int) bool {
		var c completion
		if err == nil {
			err = readFull(r.file, r.buf[:abortEntryBytes], int64(i)*abortEntryBytes)
		}
		if err == nil {
			c, err = decodeAbort(r.buf)
		}
		return c.marker >= marker
	}))
	return err
}

// peek returns the next entry, and false after the last.
func (r *abortReader) peek() (completion, bool, error) {
	if len(r.rest) == 0 {
		left := r.size - r.pos
		if left == 0 {
			return completion{}, false, nil
		}
		if left < abortEntryBytes {
			return completion{}, false, fmt.Errorf("%w: %d bytes", errAbortIndexWrong, r.size)
		}
		r.rest = r.buf[:min(int64(len(r.buf)), left-left%abortEntryBytes)]
		if err := readFull(r.file, r.rest, r.pos); err != nil {
			return completion{}, false, err
		}
		r.pos += int64(len(r.rest))
	}
	c, err := decodeAbort(r.rest[:abortEntryBytes])
	return c, err == nil, err
}

func (r *abortReader) skip() { r.rest = r.rest[abortEntryBytes:] }

// eachAbort calls visit with the entries whose markers are at or above an offset, until it returns false.
func (s *segment) eachAbort(from ident.Offset, visit func(completion) bool) error {
	r, err := s.openAborts()
	if err != nil {
		return err
	}
	defer r.close()
	if r.size < s.aborts.entries*abortEntryBytes {
		return fmt.Errorf("%w: %d bytes for %d entries", errAbortIndexWrong, r.size, s.aborts.entries)
	}
	if from > s.base {
		if err := r.seek(from); err != nil {
			return err
		}
	}
	for {
		c, ok, err := r.peek()
		if !ok || !visit(c) {
			return err
		}
		r.skip()
	}
}

// appendAborts extends the index of the active segment. Aborts are rare, so the file does not stay open.
func (s *segment) appendAborts(aborted []completion) error {
	f, err := s.fsys.OpenFile(s.path(abortsSuffix), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	pos, entries := s.aborts.entries*abortEntryBytes, make([]byte, 0, len(aborted)*abortEntryBytes)
	for _, c := range aborted {
		entries = c.appendTo(entries)
		s.aborts.note(c)
	}
	s.aborts.stored, s.aborts.dirty = true, true
	_, err = f.WriteAt(entries, pos)
	return errors.Join(err, f.Close())
}

// truncateAborts durably removes the entries whose markers are at or above an offset.
func (s *segment) truncateAborts(end ident.Offset) error {
	if !s.aborts.overlaps(end, maxOffset) {
		return nil
	}
	kept := abortIndex{stored: true}
	err := s.eachAbort(0, func(c completion) bool {
		if c.marker < end {
			kept.note(c)
		}
		return c.marker < end
	})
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
	if err = f.Truncate(kept.entries * abortEntryBytes); err == nil {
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
	w.index.note(c)
	if w.buf = c.appendTo(w.buf); len(w.buf) < abortBufferBytes {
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
	_, err = w.file.WriteAt(w.buf, w.index.entries*abortEntryBytes-int64(len(w.buf)))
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
