package abortindex

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

var errCorrupt = errors.New("the abort index is corrupt")

// readError reports that a segment's abort index cannot be read.
type readError struct {
	index *Index
	err   error
}

func (e *readError) Error() string {
	return fmt.Sprintf("read %s: %v", e.index.path(), e.err)
}

func (e *readError) Unwrap() error { return e.err }

// isBroken distinguishes a corrupt or missing file from a failing disk.
func isBroken(err error) bool {
	return errors.Is(err, errCorrupt) || errors.Is(err, fs.ErrNotExist)
}

// Broken returns the index that an error reports as corrupt or missing, or nil. The caller must rebuild it.
func Broken(err error) *Index {
	if e, ok := errors.AsType[*readError](err); ok && isBroken(err) {
		return e.index
	}
	return nil
}

// View describes the entries that an index had at one time. It needs no lock. The zero value has no entries.
type View struct {
	index  *Index
	blocks blocks
}

// View returns the present entries.
func (x *Index) View() View { return View{x, slices.Clone(x.blocks)} }

// Empty reports whether the view has no entries.
func (v View) Empty() bool { return len(v.blocks) == 0 }

// Verify reads all entries and compares their checksums.
func (v View) Verify() error { return v.index.each(v.blocks, func(Transaction) error { return nil }) }

// Reader returns a reader at the first entry.
func (v View) Reader() *Reader { return &Reader{index: v.index, blocks: v.blocks} }

// reader is valid until the index changes.
func (x *Index) reader() Reader { return Reader{index: x, blocks: x.blocks} }

// Reader reads and verifies entries in order. The caller closes it.
type Reader struct {
	index  *Index
	blocks blocks

	// The first read sets file and buffer.
	file   vfs.File
	buffer *buffer
	// next and rest are the position of Peek.
	next int
	rest []Transaction
}

type buffer struct {
	raw     [BlockBytes]byte
	entries [BlockEntries]Transaction
}

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// Close releases the file and the buffer.
func (r *Reader) Close() {
	if r.file != nil {
		_ = r.file.Close() // it was only read
		buffers.Put(r.buffer)
	}
}

// block returns the verified entries of a block, which are valid until the next read. An error is a *readError.
func (r *Reader) block(i int) ([]Transaction, error) {
	raw, err := r.read(i)
	if err != nil {
		return nil, &readError{r.index, err}
	}
	entries := r.buffer.entries[:r.blocks[i].entries]
	for j := range entries {
		entries[j] = decode(raw[j*entryBytes:])
	}
	return entries, nil
}

func (r *Reader) read(i int) ([]byte, error) {
	if r.file == nil {
		f, err := r.index.fsys.OpenFile(r.index.path(), os.O_RDONLY, 0)
		if err != nil {
			return nil, err
		}
		r.file = f
		r.buffer = buffers.Get().(*buffer)
	}
	raw, pos := r.buffer.raw[:r.blocks[i].entries*entryBytes], int64(i)*BlockBytes
	switch err := logfile.ReadFull(r.file, raw, pos); {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return nil, fmt.Errorf("%w: it ends before byte %d", errCorrupt, pos+int64(len(raw)))
	case err != nil:
		return nil, err
	case crc32.Update(r.blocks[:i].last().checksum, crc32.IEEETable, raw) != r.blocks[i].checksum:
		return nil, fmt.Errorf("%w: the %d bytes from %d have changed", errCorrupt, len(raw), pos)
	}
	return raw, nil
}

// Peek returns the next entry, and false after the last.
func (r *Reader) Peek() (c Transaction, ok bool, err error) {
	if len(r.rest) == 0 && r.next < len(r.blocks) {
		r.rest, err = r.block(r.next)
		r.next++
	}
	if len(r.rest) == 0 {
		return c, false, err
	}
	return r.rest[0], true, nil
}

// Skip moves past the entry that Peek has returned.
func (r *Reader) Skip() { r.rest = r.rest[1:] }

// each calls visit with every entry that blocks describe, until it fails.
func (x *Index) each(blocks blocks, visit func(Transaction) error) error {
	r := Reader{index: x, blocks: blocks}
	defer r.Close()
	for {
		c, ok, err := r.Peek()
		if ok {
			err = visit(c)
		}
		if !ok || err != nil {
			return err
		}
		r.Skip()
	}
}

// Select returns the entries whose markers match. It ignores a broken index, which the next Search reports.
func (x *Index) Select(match func(marker ident.Offset) bool) (found []Transaction, err error) {
	err = x.each(x.blocks, func(c Transaction) error {
		if match(c.Marker) {
			found = append(found, c)
		}
		return nil
	})
	if isBroken(err) {
		err = nil
	}
	return found, err
}
