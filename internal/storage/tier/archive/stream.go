package archive

import (
	"io"
	"sync"
)

// stream is an io.ReaderAt over an object of a known size. It needs a new request only for a read that is not sequential.
type stream struct {
	size int64
	open func(position int64) (io.ReadCloser, error)

	mu       sync.Mutex // A store may still read after Put has returned.
	body     io.ReadCloser
	position int64
	closed   bool
	// err is that of the last read. A store need not pass it on.
	err error
}

// ReadAt implements io.ReaderAt.
func (s *stream) ReadAt(data []byte, position int64) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return 0, io.ErrClosedPipe
	} else if position >= s.size {
		return 0, io.EOF
	}
	if s.body == nil || position != s.position || s.err != nil {
		s.drop()
		if s.body, s.err = s.open(position); s.err != nil {
			s.body = nil
			return 0, s.err
		}
	}
	n := int(min(int64(len(data)), s.size-position))
	if s.err = fill(s.body, data[:n]); s.err != nil {
		return 0, s.err
	}
	if s.position = position + int64(n); n < len(data) {
		return n, io.EOF
	}
	return n, nil
}

func (s *stream) drop() {
	if s.body != nil {
		s.body.Close()
		s.body = nil
	}
}

// close returns the error of the last read.
func (s *stream) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.drop()
	return s.err
}
