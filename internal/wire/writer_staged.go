package wire

import "github.com/highwater-io/highwater/pkg/buffer"

// A connection without writev and sendfile, such as TLS, sends its responses in steps: it fills a buffer, encrypts that into
// another of the same size, and writes it. It holds only one of them while it waits for the disk or the client. They have
// maxStagingBytes while the listener's quota lasts, and otherwise the size of a TLS record, so a client that stops reading
// pins little memory.
const (
	minStagingBytes = 16 << 10
	maxStagingBytes = 128 << 10 // for 7 full TLS records
)

// stage appends a segment to the staging buffer, and writes the buffer each time it is full.
func (s *sender) stage(part Segment) error {
	for at := int64(0); at < part.Size(); {
		if s.staging == nil {
			if err := s.sendQueued(); err != nil {
				return err
			}
			s.staging = buffer.Get(s.stagingBytes())
		}
		staged, full := s.staging.B, plaintextBytes(s.stagingBytes())
		n := min(part.Size()-at, int64(full-len(staged)))
		s.staging.B = staged[:len(staged)+int(n)]
		if err := part.ReadPart(s.staging.B[len(staged):], at); err != nil {
			return err
		}
		at += n
		if len(s.staging.B) == full {
			if err := s.writeStaged(); err != nil {
				return err
			}
			if part.Background {
				s.yield()
			}
		}
	}
	return nil
}

// stagingBytes returns the size of the buffers, which is the same until the next reset.
func (s *sender) stagingBytes() int {
	if s.stagingSize == 0 {
		s.stagingSize = minStagingBytes
		if s.reserveCopy(Segment{Length: maxStagingBytes}) {
			s.stagingSize = maxStagingBytes
		}
	}
	return s.stagingSize
}

func (s *sender) writeStaged() (err error) {
	if s.staging == nil {
		return s.sendQueued()
	}
	if secured, isTLS := s.net.(*tlsConn); isTLS {
		err = secured.encrypt(s.staging.B)
	} else {
		s.beginWrite()
		_, err = s.net.Write(s.staging.B)
	}
	s.staging.Release()
	s.staging = nil
	if err != nil {
		return err
	}
	return s.sendQueued()
}

// sendQueued writes the records in the queue of a TLS connection. A direct write may have left some.
func (s *sender) sendQueued() error {
	secured, isTLS := s.net.(*tlsConn)
	if !isTLS || secured.queue.isEmpty() {
		return nil
	}
	s.beginWrite()
	return secured.queue.send()
}
