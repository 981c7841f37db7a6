package log

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// headerReader walks the batch headers of a file through a small buffer.
type headerReader struct {
	f    vfs.File
	size int64 // bytes from here on are not part of the log
	buf  []byte
	pos  int64 // of buf[0]
	n    int   // valid bytes in buf

	least ident.Offset // no batch begins below: the segment's base, then the end of the last batch that was read
	seen  int64        // a position after that batch's first byte
}

const (
	lookUpBytes = 4 << 10
	scanBytes   = 64 << 10
)

var lookUpBuffers = sync.Pool{New: func() any { b := make([]byte, lookUpBytes); return &b }}

// at returns the header of the batch at pos. It returns batch.ErrTruncated if the batch ends beyond the file, and
// batch.ErrCorrupt if its offsets overlap an earlier batch that was read. I/O errors are wrapped; a file that is
// shorter than size, after a concurrent truncation or corruption, causes io.ErrUnexpectedEOF.
func (r *headerReader) at(pos int64) (batch.Header, error) {
	want := int(min(batch.HeaderSize, r.size-pos))
	if want < batch.HeaderSize {
		return batch.Header{}, fmt.Errorf("%w: %d bytes at position %d", batch.ErrTruncated, want, pos)
	}
	if pos < r.pos || pos+int64(want) > r.pos+int64(r.n) {
		r.pos, r.n = pos, 0
		n, err := r.f.ReadAt(r.buf[:min(int64(len(r.buf)), r.size-pos)], pos)
		if n < want {
			if err == nil || errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return batch.Header{}, fmt.Errorf("read %s at %d: %w", r.f.Name(), pos, err)
		}
		r.n = n
	}
	h, err := batch.ParseHeader(r.buf[pos-r.pos : pos-r.pos+int64(want)])
	if err != nil {
		return h, fmt.Errorf("%s at %d: %w", r.f.Name(), pos, err)
	}
	if int64(h.Size()) > r.size-pos {
		return h, fmt.Errorf("%s at %d: %w: %d of %d bytes", r.f.Name(), pos, batch.ErrTruncated, r.size-pos, h.Size())
	}
	if pos >= r.seen {
		if h.BaseOffset < r.least {
			return h, fmt.Errorf("%s at %d: %w: base offset is %d, after offset %d",
				r.f.Name(), pos, batch.ErrCorrupt, h.BaseOffset, r.least-1)
		}
		r.least, r.seen = h.NextOffset(), pos+1
	}
	return h, nil
}

// readHeader reads the header of a single batch; see headerReader.at.
func readHeader(f vfs.File, pos, size int64) (batch.Header, error) {
	r := headerReader{f: f, size: size, buf: make([]byte, batch.HeaderSize)}
	return r.at(pos)
}

// headerAt is readHeader for a segment whose file may be closed.
func (s *segment) headerAt(pos, size int64) (batch.Header, error) {
	f, err := s.acquire()
	if err != nil {
		return batch.Header{}, err
	}
	defer f.release()
	return readHeader(f.file, pos, size)
}

// eachHeader calls visit for each intact batch from pos up to size, until visit returns false.
func (s *segment) eachHeader(
	f vfs.File, pos, size int64, visit func(h batch.Header, pos int64) (more bool, err error),
) error {
	r := headerReader{f: f, size: size, buf: make([]byte, scanBytes)}
	list := s.damage()
	for pos = skipBad(list, pos); pos < size; pos = skipBad(list, pos) {
		h, err := r.at(pos)
		if err != nil {
			return err
		}
		if more, err := visit(h, pos); err != nil || !more {
			return err
		}
		pos += int64(h.Size())
	}
	return nil
}

// visitHeaders visits the batches of a segment in order while visit returns true.
func (s *segment) visitHeaders(visit func(h batch.Header, pos int64) bool) error {
	f, err := s.acquire()
	if err != nil {
		return err
	}
	defer f.release()
	return s.eachHeader(f.file, 0, s.size, func(h batch.Header, pos int64) (bool, error) { return visit(h, pos), nil })
}

type vfsFile interface {
	io.ReaderAt
	Name() string
}

// batchReader reads complete batches through a buffer that grows with them, bounded by the file.
type batchReader struct {
	f    vfsFile
	size int64
	buf  []byte
	pos  int64
	n    int
}

func (r *batchReader) at(pos int64) ([]byte, batch.Header, error) {
	if err := r.fill(pos, batch.HeaderSize); err != nil {
		return nil, batch.Header{}, err
	}
	h, err := batch.ParseHeader(r.buf[pos-r.pos : r.n])
	if err != nil {
		return nil, h, err
	}
	if int64(h.Size()) > r.size-pos {
		return nil, h, fmt.Errorf("%w: %d of %d bytes", batch.ErrTruncated, r.size-pos, h.Size())
	}
	if err := r.fill(pos, h.Size()); err != nil {
		return nil, h, err
	}
	return r.buf[pos-r.pos:][:h.Size()], h, nil
}

// fill buffers n bytes from pos, or fewer at the end of the file.
func (r *batchReader) fill(pos int64, n int) error {
	n = int(min(int64(n), r.size-pos))
	if pos >= r.pos && pos+int64(n) <= r.pos+int64(r.n) {
		return nil
	}
	if len(r.buf) < max(n, scanBytes) {
		r.buf = make([]byte, max(n, scanBytes))
	}
	want := int(min(int64(len(r.buf)), r.size-pos))
	got, err := r.f.ReadAt(r.buf[:want], pos)
	if got < want {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return fmt.Errorf("read %s at %d: %w", r.f.Name(), pos, err)
	}
	r.pos, r.n = pos, want
	return nil
}
