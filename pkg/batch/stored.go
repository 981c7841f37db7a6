package batch

import (
	"encoding/binary"
	"fmt"

	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// maxControlBytes is far above the size of any control batch of a data partition.
const maxControlBytes = 64 << 10

// ValidateStored checks a batch from another cluster's log, which Next has returned. Unlike a client's, it may be a control
// batch, and compaction may have removed any of its records. job may be nil. The batch is not changed.
func ValidateStored(batch []byte, h Header, job *compression.Job) error {
	return scanStored(batch, h, job, (*scanner).next)
}

// scanStored validates a stored batch, and reads each of its records with next.
func scanStored(batch []byte, h Header, job *compression.Job, next func(*scanner) bool) error {
	if err := VerifyCRC(batch, h); err != nil {
		return err
	}
	switch {
	case h.Compression() > Zstd:
		return fmt.Errorf("%w %d", ErrCompression, h.Compression())
	case int64(h.NumRecords) > int64(h.LastOffsetDelta)+1:
		return fmt.Errorf("%w: %d records, but last offset delta %d", ErrCorrupt, h.NumRecords, h.LastOffsetDelta)
	case h.IsTransactional() && (!h.HasProducer() || h.ProducerEpoch < 0):
		return fmt.Errorf("%w: transactional without a producer", ErrCorrupt)
	case h.IsControl() && (h.Compression() != None || h.Size() > maxControlBytes):
		return fmt.Errorf("%w: a compressed or oversized control batch", ErrCorrupt)
	case h.IsControl():
		if _, _, err := ParseMarker(batch, h); err != nil {
			return err
		}
	}
	if h.NumRecords == 0 && h.Size() == HeaderSize {
		return nil
	}
	s := openScanner(batch, h, compression.Options{Job: job})
	defer s.close()
	for previous := int64(-1); next(s); previous = s.offsetDelta {
		if s.offsetDelta <= previous || s.offsetDelta > int64(h.LastOffsetDelta) {
			s.fail(fmt.Sprintf("offset delta %d is out of order", s.offsetDelta))
		}
	}
	return s.err
}

// Checksums calls f with the offset of each record, and a CRC-32C of its timestamp, key, value and headers. That does not depend
// on the batch's compression or other records. It rejects what ValidateStored does, except malformed fields in a record.
func Checksums(batch []byte, h Header, job *compression.Job, f func(offset ident.Offset, checksum uint32)) error {
	return scanStored(batch, h, job, func(s *scanner) bool {
		if s.err != nil || !s.nextPrefix() {
			return false
		}
		timestamp := s.timestamp
		if h.IsLogAppendTime() {
			timestamp = h.MaxTimestamp
		}
		checksum := UpdateCRC(0, binary.BigEndian.AppendUint64(nil, uint64(timestamp)))
		s.read(s.remaining(), func(piece []byte) { checksum = UpdateCRC(checksum, piece) })
		f(h.BaseOffset+ident.Offset(s.offsetDelta), checksum)
		return true
	})
}
