package batch

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"

	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// maxKeyBytes is the length above which a scanner with a Job abbreviates keys.
const maxKeyBytes = 64 << 10

// scanner parses the records of one batch from a stream of chunks, without allocating per record. The first error is
// sticky. With Options.Strict it also rejects encodings that are unambiguous but that some consumers cannot parse.
type scanner struct {
	header   Header
	options  compression.Options
	readKeys bool
	err      error

	reader   compression.Reader
	chunk    []byte
	at       int   // next byte of chunk
	consumed int64 // bytes before chunk
	keyCopy  []byte

	// The current record.
	index       int32
	end         int64 // position in the stream
	timestamp   int64 // as encoded, also in a LogAppendTime batch
	offsetDelta int64
	hasKey      bool
	view        RecordView
}

var scanners = sync.Pool{New: func() any { return new(scanner) }}

func openScanner(batch []byte, h Header, options compression.Options) *scanner {
	s := scanners.Get().(*scanner)
	s.header, s.options, s.index = h, options, -1
	if err := s.reader.Open(compression.Codec(h.Compression()), batch[HeaderSize:h.Size()], options); err != nil {
		s.err = codecError(h.Compression(), err)
	}
	return s
}

func (s *scanner) close() {
	s.reader.Close()
	*s = scanner{keyCopy: s.keyCopy}
	scanners.Put(s)
}

// next parses a record. It returns false after the last one or after an error.
func (s *scanner) next() bool {
	return s.err == nil && !s.readKeys && s.index+1 != s.header.NumRecords && s.nextShort() || s.nextGeneral()
}

// nextGeneral is next for any record.
func (s *scanner) nextGeneral() bool {
	if !s.nextPrefix() {
		return false
	}
	n := s.length()
	if s.hasKey = n >= 0; s.readKeys {
		s.view.Key = s.key(n)
	} else {
		s.skip(n)
	}
	n = s.length()
	s.view.HasValue = n >= 0
	s.skip(n)
	headers := s.length()
	if headers < 0 {
		s.fail("negative header count")
	}
	for ; headers > 0 && s.err == nil; headers-- {
		if n = s.length(); n < 0 && s.options.Strict {
			s.fail("null header key")
		}
		s.skip(n)
		s.skip(s.length())
	}
	if s.remaining() != 0 {
		s.fail("the record's length does not match its fields")
	}
	return s.err == nil
}

// nextPrefix parses a record up to its key. The caller consumes the remaining bytes.
func (s *scanner) nextPrefix() bool {
	if s.index+1 == s.header.NumRecords {
		if s.at < len(s.chunk) || s.fill() {
			s.fail("data follows the last record")
		}
		return false
	}
	s.index++
	length := s.varint(binary.MaxVarintLen32)
	if length <= 0 || length > math.MaxInt32 {
		s.fail("invalid record length")
	}
	s.end = s.consumed + int64(s.at) + length
	s.skip(1) // attributes, all unused
	s.timestamp = s.header.BaseTimestamp + s.varint(binary.MaxVarintLen64)
	s.offsetDelta = s.varint(binary.MaxVarintLen32)
	return s.err == nil
}

// remaining is the number of unread bytes of the current record.
func (s *scanner) remaining() int64 { return s.end - s.consumed - int64(s.at) }

// length reads the length of a field, which is negative for null.
func (s *scanner) length() int64 {
	n := s.varint(binary.MaxVarintLen32)
	if n > s.remaining() || n < -1 && s.options.Strict {
		s.fail("invalid field length")
		return 0
	}
	return n
}

// varint reads a zigzag varint, of at most maxBytes in strict mode.
func (s *scanner) varint(maxBytes int) int64 {
	var v uint64
	for i := 0; s.at < len(s.chunk) || s.mustFill(); i++ {
		b := s.chunk[s.at]
		s.at++
		if i == maxBytes && s.options.Strict || i == binary.MaxVarintLen64-1 && b > 1 {
			s.fail("varint is too long")
			break
		}
		if v |= uint64(b&0x7f) << (7 * i & 63); b < 0x80 {
			return int64(v>>1) ^ -int64(v&1)
		}
	}
	return 0
}

func (s *scanner) skip(n int64) {
	if n <= int64(len(s.chunk)-s.at) {
		s.at += int(max(n, 0))
		return
	}
	s.read(n, func([]byte) {})
}

// read passes the next n bytes to use, in pieces.
func (s *scanner) read(n int64, use func([]byte)) {
	for n > 0 && (s.at < len(s.chunk) || s.mustFill()) {
		piece := int(min(n, int64(len(s.chunk)-s.at)))
		use(s.chunk[s.at : s.at+piece])
		s.at += piece
		n -= int64(piece)
	}
}

// key reads a key of n bytes. An abbreviated key is longer than every other key, so the two kinds cannot collide.
func (s *scanner) key(n int64) []byte {
	switch {
	case n < 0:
		return nil
	case n == 0:
		return []byte{}
	}
	verbatim := n
	if s.options.Job != nil {
		verbatim = min(n, maxKeyBytes)
	}
	s.keyCopy = s.keyCopy[:0]
	if verbatim == n && s.header.Compression() == None {
		var key []byte
		s.read(n, func(p []byte) { key = p[:len(p):len(p)] })
		return key
	}
	s.read(verbatim, func(p []byte) { s.keyCopy = append(s.keyCopy, p...) })
	if verbatim < n {
		digest := sha256.New()
		s.read(n-verbatim, func(p []byte) { digest.Write(p) })
		s.keyCopy = digest.Sum(s.keyCopy)
	}
	return s.keyCopy
}

// fill replaces the chunk with the next one and reports whether there is one.
func (s *scanner) fill() bool {
	if s.err != nil {
		return false
	}
	s.consumed += int64(len(s.chunk))
	chunk, err := s.reader.Next()
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = codecError(s.header.Compression(), err)
	}
	s.chunk, s.at = chunk, 0
	return err == nil
}

func (s *scanner) mustFill() bool {
	if !s.fill() {
		s.fail("the batch ends before the record does")
	}
	return s.err == nil
}

func (s *scanner) fail(problem string) {
	if s.err == nil {
		s.err = fmt.Errorf("%w: record %d of %d: %s", ErrCorrupt, s.index+1, s.header.NumRecords, problem)
	}
}

// ScanTimestamps streams the offset and timestamp of each record of a batch to visit, until visit returns false.
// Offsets are clamped to the range of the batch, and the checksum is not verified. Errors wrap ErrCorrupt or
// ErrCompression, or report a limit of job, which may be nil.
func ScanTimestamps(batch []byte, h Header, job *compression.Job, visit func(offset ident.Offset, timestamp int64) bool) error {
	s := openScanner(batch, h, compression.Options{Job: job})
	defer s.close()
	for s.nextPrefix() {
		if h.IsLogAppendTime() {
			s.timestamp = h.MaxTimestamp
		}
		if !visit(h.BaseOffset+ident.Offset(min(max(s.offsetDelta, 0), int64(h.LastOffsetDelta))), s.timestamp) {
			break
		}
		s.skip(s.remaining())
	}
	return s.err
}
