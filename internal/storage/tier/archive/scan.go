package archive

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

const scanBufferBytes = 256 << 10

// corruptError reports local records that must not be uploaded, because every replica would then drop its intact copy.
type corruptError struct {
	offset ident.Offset
	why    string
}

func corruptAt(offset ident.Offset, why string) error { return &corruptError{offset, why} }

func asCorrupt(err error) (*corruptError, bool) { return errors.AsType[*corruptError](err) }

func (e *corruptError) Error() string {
	return fmt.Sprintf("the leader's log is corrupt at or after offset %d: %s", e.offset, e.why)
}

func (e *corruptError) Unwrap() error { return log.ErrCorrupt }

// parts reads several sections as one.
type parts []*io.SectionReader

// ReadAt implements io.ReaderAt.
func (p parts) ReadAt(data []byte, position int64) (n int, err error) {
	for _, part := range p {
		if position >= part.Size() {
			position -= part.Size()
			continue
		}
		want := data[n:min(int64(len(data)), int64(n)+part.Size()-position)]
		read, err := part.ReadAt(want, position)
		if n, position = n+read, 0; read < len(want) {
			return n, fmt.Errorf("read a segment: %w", errors.Join(io.ErrUnexpectedEOF, err))
		} else if n == len(data) {
			return n, nil
		}
	}
	return n, io.EOF
}

// scanner verifies the batches of a round and divides them into blocks.
type scanner struct {
	round  *round
	source parts
	reader *bufio.Reader
	// position and next are those after the last batch.
	position int64
	next     ident.Offset
	// firstTransactional is the offset of the first transactional batch of the last object, or nil.
	firstTransactional *ident.Offset
	// trusted is set if the headers have the right timestamps.
	trusted bool
	job     *compression.Job
}

func newScanner(r *round, trusted bool, job *compression.Job) *scanner {
	s := &scanner{round: r, next: r.chunk.First, trusted: trusted, job: job}
	for _, part := range r.chunk.Ranges {
		s.source = append(s.source, io.NewSectionReader(part.File, part.Pos, int64(part.Len)))
	}
	s.reader = bufio.NewReaderSize(io.NewSectionReader(s.source, 0, int64(r.chunk.Bytes)), min(scanBufferBytes, r.chunk.Bytes))
	return s
}

func (s *scanner) more() bool { return s.position < int64(s.round.chunk.Bytes) }

// body returns scanned batches followed by an index.
func (s *scanner) body(position, size int64, index []byte) io.ReaderAt {
	return parts{io.NewSectionReader(s.source, position, size), io.NewSectionReader(bytes.NewReader(index), 0, int64(len(index)))}
}

// object scans at least one batch, and at most maxBytes and maxAborts otherwise.
func (s *scanner) object(maxBytes int64) (blocks []layout.Block, err error) {
	s.firstTransactional = nil
	for start, markers := s.position, 0; s.more() && markers < maxAborts; {
		h, err := s.header()
		if err != nil {
			return nil, err
		}
		size := int64(h.Size())
		if len(blocks) > 0 && s.position+size-start > maxBytes {
			break
		}
		if h.IsControl() && len(s.round.aborts) > maxAborts { // A header does not distinguish an abort from a commit.
			markers++
		}
		if len(blocks) == 0 || blocks[len(blocks)-1].Bytes+size > min(layout.BlockBytes, maxBytes/4) {
			blocks = append(blocks, layout.Block{Position: s.position - start, MaxTimestamp: -1})
		}
		if err := s.add(h, &blocks[len(blocks)-1]); err != nil {
			return nil, err
		}
	}
	return blocks, nil
}

// header checks the fields that a batch's checksum does not cover.
func (s *scanner) header() (batch.Header, error) {
	raw, err := s.reader.Peek(batch.HeaderSize)
	if errors.Is(err, io.ErrUnexpectedEOF) || err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, bufio.ErrBufferFull) {
		return batch.Header{}, fmt.Errorf("%w: %w", corruptAt(s.next, "a segment cannot be read"), err)
	}
	h, err := batch.ParseHeader(raw)
	if err != nil || s.position+int64(h.Size()) > int64(s.round.chunk.Bytes) {
		return h, corruptAt(s.next, "a batch's header is malformed")
	}
	if h.BaseOffset < s.next || h.NextOffset() <= s.round.from || h.NextOffset() > s.round.chunk.Next || h.BaseOffset > s.next && !s.round.gaps {
		return h, corruptAt(s.next, "a batch has a wrong offset")
	}
	if e, known := entryAt(s.round.epochs, h.LastOffset()); known && !hasEpoch(h, e) {
		return h, corruptAt(s.next, "a batch has a wrong leader epoch")
	}
	return h, nil
}

// hasEpoch accepts a batch without an epoch, which Kafka can have written.
func hasEpoch(h batch.Header, e epoch.Entry) bool {
	return h.LeaderEpoch < 0 || h.LeaderEpoch == e.Epoch
}

// add reads the batch whose header is next.
func (s *scanner) add(h batch.Header, block *layout.Block) error {
	crc, skip := uint32(0), batch.CRCStart
	for left := h.Size(); left > 0; {
		piece, err := s.reader.Peek(min(left, s.reader.Size()))
		if err != nil {
			return fmt.Errorf("%w: %w", corruptAt(s.next, "a segment cannot be read"), err)
		}
		block.Checksum, crc = crc32.Update(block.Checksum, layout.Castagnoli, piece), batch.UpdateCRC(crc, piece[skip:])
		_, _ = s.reader.Discard(len(piece)) // They are buffered.
		left, skip = left-len(piece), 0
	}
	if batch.CheckCRC(crc, h) != nil {
		return corruptAt(h.BaseOffset, "a batch has a wrong checksum")
	}
	s.round.open.add(h)
	if h.IsTransactional() && s.firstTransactional == nil {
		s.firstTransactional = new(h.BaseOffset)
	}
	largest, err := s.largestTimestamp(h)
	block.End, block.Bytes, block.MaxTimestamp = h.NextOffset(), block.Bytes+int64(h.Size()), max(block.MaxTimestamp, largest)
	s.position, s.next = s.position+int64(h.Size()), h.NextOffset()
	return err
}

// largestTimestamp must be that of the records, because retention deletes by it.
func (s *scanner) largestTimestamp(h batch.Header) (largest int64, err error) {
	if h.NumRecords == 0 {
		return -1, nil
	} else if s.trusted {
		return h.MaxTimestamp, nil
	}
	largest = -1
	err = s.job.WithBuffer(h.Size(), func(raw []byte) error {
		if _, err := s.source.ReadAt(raw, s.position); err != nil {
			return err
		}
		return batch.ScanTimestamps(raw, h, s.job, func(_ ident.Offset, timestamp int64) bool { largest = max(largest, timestamp); return true })
	})
	return largest, err
}

func put(ctx context.Context, store objstore.Store, key string, content []byte) error {
	return objstore.PutImmutable(ctx, store, key, bytes.NewReader(content), int64(len(content)))
}
