package wire

import "github.com/highwater-io/highwater/pkg/buffer"

// A connection without writev and sendfile, such as TLS, copies its responses through one buffer, which it holds only
// while it writes. The buffer has copyStep bytes while the listener's quota lasts, and otherwise the size of a TLS
// record, so a client that stops reading pins little memory.
const minStagingBytes = 16 << 10

// stage appends a segment to the staging buffer, and writes the buffer each time it is full.
func (s *sender) stage(part Segment) error {
	if s.staging == nil {
		size := minStagingBytes
		if s.reserveCopy(Segment{Length: copyStep}) {
			size = copyStep
		}
		s.staging = buffer.Get(size)
	}
	for at := int64(0); at < part.Size(); {
		staged := s.staging.B
		n := min(part.Size()-at, int64(cap(staged)-len(staged)))
		s.staging.B = staged[:len(staged)+int(n)]
		room := s.staging.B[len(staged):]
		if part.File == nil {
			copy(room, part.Bytes[at:])
		} else if err := (Segment{File: part.File, Offset: part.Offset + at, Length: n}).readInto(room); err != nil {
			return err
		}
		at += n
		if len(s.staging.B) == cap(staged) {
			if err := s.writeStaged(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *sender) writeStaged() error {
	if s.staging == nil || len(s.staging.B) == 0 {
		return nil
	}
	s.beginWrite()
	_, err := s.net.Write(s.staging.B)
	s.staging.B = s.staging.B[:0]
	return err
}
