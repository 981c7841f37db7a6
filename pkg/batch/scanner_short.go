package batch

import "math"

// nextShort parses the next record if it is well-formed, lies in the current chunk and has varints of at most 2 bytes.
// Most records do. For any other it changes nothing and returns false, which leaves all errors to the general parser.
func (s *scanner) nextShort() bool {
	length, at := shortVarint(s.chunk, s.at)
	if length <= 0 || length > len(s.chunk)-at {
		return false
	}
	record := s.chunk[:at+length]
	timestampDelta, at := shortVarint(record, at+1) // after the attributes
	offsetDelta, at := shortVarint(record, at)
	keyBytes, at := shortVarint(record, at)
	valueBytes, at := shortVarint(record, at+max(keyBytes, 0))
	headers, at := shortVarint(record, at+max(valueBytes, 0))
	for ; headers > 0 && at < len(record); headers-- {
		nameBytes, name := shortVarint(record, at)
		contentBytes, content := shortVarint(record, name+max(nameBytes, 0))
		if nameBytes < 0 || contentBytes < -1 {
			return false
		}
		at = content + max(contentBytes, 0)
	}
	if at != len(record) || headers != 0 || keyBytes < -1 || valueBytes < -1 {
		return false
	}
	s.index++
	s.at, s.end = at, s.consumed+int64(at)
	s.timestamp, s.offsetDelta = s.header.BaseTimestamp+int64(timestampDelta), int64(offsetDelta)
	s.hasKey, s.view.HasValue = keyBytes >= 0, valueBytes >= 0
	return true
}

// nowhere is a position beyond every chunk, even after a length is added.
const nowhere = math.MaxInt / 2

// shortVarint reads a zigzag varint of 1 or 2 bytes. If there is none at b[at], next is nowhere.
func shortVarint(b []byte, at int) (value, next int) {
	next = nowhere
	if at < len(b) && b[at] < 0x80 {
		value, next = int(b[at]), at+1
	} else if at+1 < len(b) && b[at+1] < 0x80 {
		value, next = int(b[at]&0x7f)|int(b[at+1])<<7, at+2
	}
	return value>>1 ^ -(value & 1), next
}
