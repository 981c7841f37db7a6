package wire

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// sendfileMin is the length from which a file range is sent by sendfile; below it a read into the response
// buffer is as cheap and saves a system call.
const sendfileMin = 32 << 10

// lentTimeout leaves a consumer time to process the records of its previous fetch.
const lentTimeout = 30 * time.Second

// Segment is a part of a response: bytes in memory, or a range of a file that need not pass through memory.
type Segment struct {
	// Bytes are sent when File is nil. They must not change until the response is released.
	Bytes []byte
	// Lent means that Bytes belong to a cache with a budget of its own, which others may be waiting for. They are not charged to
	// the connection, which is closed if it reads nothing for lentTimeout.
	Lent bool
	// File is read from Offset, Length bytes. When it is an *os.File or has the method of vfs.OSFiler or
	// vfs.OSFileLender, large ranges go by sendfile. The range must stay readable until the response is released: a
	// file that turns out shorter breaks the connection, since the length is already promised.
	File           io.ReaderAt
	Offset, Length int64
	// Background means that latency matters less than for other requests, to which the writer then yields between steps.
	Background bool
}

// Size is the number of bytes of the segment.
func (s Segment) Size() int64 {
	if s.File == nil {
		return int64(len(s.Bytes))
	}
	return s.Length
}

// fileLender is vfs.OSFileLender.
type fileLender interface {
	LendOSFile(use func(*os.File) error) error
}

// openFile is a file that keeps its descriptor.
type openFile struct{ file *os.File }

// LendOSFile implements fileLender.
func (f openFile) LendOSFile(use func(*os.File) error) error { return use(f.file) }

// osFile returns the operating system's file behind s, nil when there is none.
func (s Segment) osFile() fileLender {
	switch f := s.File.(type) {
	case fileLender:
		return f
	case *os.File:
		return openFile{f}
	case interface{ OSFile() *os.File }:
		if file := f.OSFile(); file != nil {
			return openFile{file}
		}
	}
	return nil
}

// ReadPart fills b with the segment's bytes from a position on. They must not extend beyond it.
func (s Segment) ReadPart(b []byte, at int64) error {
	if s.File == nil {
		copy(b, s.Bytes[at:])
		return nil
	}
	n, err := s.File.ReadAt(b, s.Offset+at)
	if n == len(b) {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("read %d bytes at %d for a response: %w", len(b), s.Offset+at, err)
}

// Response is the body of an answer as parts to be written one after the other, without header and length.
type Response struct {
	Segments []Segment
	// Release, when not nil, is called exactly once when the parts are no longer needed: after they were
	// written, or when the connection is gone. It may be called from any goroutine.
	Release func()
}

// Size is the number of bytes of the body.
func (r *Response) Size() int64 {
	var n int64
	for _, s := range r.Segments {
		n += s.Size()
	}
	return n
}

// AppendTo appends the body to dst, reading file ranges; it does not release.
func (r *Response) AppendTo(dst []byte) ([]byte, error) {
	for _, s := range r.Segments {
		if s.File == nil {
			dst = append(dst, s.Bytes...)
			continue
		}
		at := len(dst)
		dst = append(dst, make([]byte, s.Length)...)
		if err := s.ReadPart(dst[at:], 0); err != nil {
			return dst[:at], err
		}
	}
	return dst, nil
}

func (r *Response) release() {
	if r != nil && r.Release != nil {
		r.Release()
	}
}
