package log

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"sync"

	"github.com/highwater-io/highwater/pkg/vfs"
)

// abortReader reads the entries that blocks describe. With a copy of the blocks, it may run concurrently with the owner. The
// caller closes it.
type abortReader struct {
	segment *segment
	blocks  abortBlocks

	// The first read sets file and buffer.
	file   vfs.File
	buffer *abortBuffer
	// next and rest are the position of peek.
	next int
	rest []completion
}

type abortBuffer struct {
	raw     [abortBlockBytes]byte
	entries [abortBlockEntries]completion
}

var abortBuffers = sync.Pool{New: func() any { return new(abortBuffer) }}

func (r *abortReader) close() {
	if r.file != nil {
		_ = r.file.Close() // it was only read
		abortBuffers.Put(r.buffer)
	}
}

// block returns the verified entries of a block, which are valid until the next read. An error is an *abortIndexError.
func (r *abortReader) block(i int) ([]completion, error) {
	raw, err := r.read(i)
	if err != nil {
		return nil, &abortIndexError{r.segment, err}
	}
	entries := r.buffer.entries[:r.blocks[i].entries]
	for j := range entries {
		entries[j] = decodeAbort(raw[j*abortEntryBytes:])
	}
	return entries, nil
}

func (r *abortReader) read(i int) ([]byte, error) {
	if r.file == nil {
		f, err := r.segment.fsys.OpenFile(r.segment.path(abortsSuffix), os.O_RDONLY, 0)
		if err != nil {
			return nil, err
		}
		r.file, r.buffer = f, abortBuffers.Get().(*abortBuffer)
	}
	raw, pos := r.buffer.raw[:r.blocks[i].entries*abortEntryBytes], int64(i)*abortBlockBytes
	switch err := readFull(r.file, raw, pos); {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return nil, fmt.Errorf("%w: it ends before byte %d", errAbortIndexWrong, pos+int64(len(raw)))
	case err != nil:
		return nil, err
	case crc32.Update(r.blocks[:i].last().checksum, crc32.IEEETable, raw) != r.blocks[i].checksum:
		return nil, fmt.Errorf("%w: the %d bytes from %d have changed", errAbortIndexWrong, len(raw), pos)
	}
	return raw, nil
}

// peek returns the next entry, and false after the last.
func (r *abortReader) peek() (c completion, ok bool, err error) {
	if len(r.rest) == 0 && r.next < len(r.blocks) {
		r.rest, err = r.block(r.next)
		r.next++
	}
	if len(r.rest) == 0 {
		return c, false, err
	}
	return r.rest[0], true, nil
}

func (r *abortReader) skip() { r.rest = r.rest[1:] }

// eachAbort calls visit with every entry that blocks describe, until it fails.
func (s *segment) eachAbort(blocks abortBlocks, visit func(completion) error) error {
	r := abortReader{segment: s, blocks: blocks}
	defer r.close()
	for {
		c, ok, err := r.peek()
		if ok {
			err = visit(c)
		}
		if !ok || err != nil {
			return err
		}
		r.skip()
	}
}
