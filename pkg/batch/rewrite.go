package batch

import (
	"encoding/binary"
	"fmt"

	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// RecordView is a record as it is encoded. It is valid during the call that gets it.
type RecordView struct {
	Offset   ident.Offset
	Key      []byte // nil when there is none
	HasValue bool   // a record of a compacted log without a value is a tombstone

	timestamp int64
}

const (
	// keptBytes is the largest output buffer that a Rewriter keeps for the next batch.
	keptBytes = 8 << 20
	// maxGrowthBytes is how much a Rewriter with a Job lets a batch grow beyond twice its size. A producer may have
	// compressed it better than the Rewriter does.
	maxGrowthBytes = 16 << 20
)

// Rewriter removes records from batches, for log compaction. It streams the records and reuses its output buffer. Its
// zero value is ready; it is not safe for concurrent use.
type Rewriter struct {
	// Job, if not nil, limits memory and CPU, and errors may then report its limits. To bound memory, the part of a
	// RecordView.Key beyond 64 KiB is then replaced by its SHA-256.
	Job *compression.Job

	keep []byte
	out  []byte
}

// Filter says what Rewrite does.
type Filter struct {
	// Keep says whether a record stays.
	Keep func(*RecordView) bool
	// DeleteHorizonMs is set as the horizon of a batch that keeps a tombstone and has no horizon yet.
	DeleteHorizonMs int64
	// AlwaysSetHorizon also sets it in a batch without a tombstone, such as a transaction marker.
	AlwaysSetHorizon bool
	// KeepEmpty makes a batch without records of one that loses all of them: its offsets and its producer's last
	// sequence number stand in it still.
	KeepEmpty bool
}

// Rewritten is the outcome.
type Rewritten struct {
	// Batch is the batch as it is to be kept; nil when nothing is. It shares memory with what was given, when
	// nothing has changed, or with the Rewriter until its next use.
	Batch []byte
	// Changed says that it is not the same as before.
	Changed bool
	// Records were in the batch; Kept of them stay.
	Records, Kept int
}

// Walk calls f for each record of a whole batch, decompressing where needed. Errors wrap ErrCorrupt or
// ErrCompression, or are f's own. The checksum is not looked at.
func (w *Rewriter) Walk(batch []byte, h Header, f func(*RecordView) error) error {
	s := openScanner(batch, h, compression.Options{Job: w.Job})
	defer s.close()
	s.readKeys = true
	for s.err == nil && s.next() {
		if s.offsetDelta < 0 || s.offsetDelta > int64(h.LastOffsetDelta) {
			s.fail("offset is outside the batch")
			break
		}
		s.view.Offset, s.view.timestamp = h.BaseOffset+ident.Offset(s.offsetDelta), s.timestamp
		s.err = f(&s.view)
	}
	if s.err != nil {
		return fmt.Errorf("batch at offset %d: %w", h.BaseOffset, s.err)
	}
	return nil
}

// Rewrite returns a whole batch without the records that f does not keep. What stays has the same offsets,
// timestamps and order, compressed as before; base offset, last offset, leader epoch, producer and sequence numbers
// stay in the header, as Kafka's cleaner leaves them. Errors are those of Walk; the batch is then as it was.
func (w *Rewriter) Rewrite(batch []byte, h Header, f Filter) (Rewritten, error) {
	res := Rewritten{Batch: batch, Records: int(h.NumRecords)}
	w.keep = w.keep[:0]
	index, tombstone := 0, false
	maxTimestamp := int64(-1)
	err := w.Walk(batch, h, func(r *RecordView) error {
		if index%8 == 0 {
			w.keep = append(w.keep, 0)
		}
		if f.Keep(r) {
			w.keep[index/8] |= 1 << (index % 8)
			maxTimestamp = max(maxTimestamp, r.timestamp)
			tombstone = tombstone || !r.HasValue
			res.Kept++
		}
		index++
		return nil
	})
	if err != nil {
		return Rewritten{}, err
	}
	_, hasHorizon := h.DeleteHorizon()
	setHorizon := (tombstone || f.AlwaysSetHorizon) && !hasHorizon
	switch {
	case res.Kept == res.Records && !setHorizon && (res.Kept > 0 || f.KeepEmpty):
		return res, nil
	case res.Kept == 0 && !f.KeepEmpty:
		res.Batch, res.Changed = nil, true
		return res, nil
	}
	res.Changed = true
	if cap(w.out) > keptBytes || len(w.out) > 0 && &w.out[0] == &batch[0] { // the input may be the previous result
		w.out = nil
	}
	e := reencoding{header: h, keep: w.keep, maxBytes: MaxBytes}
	e.header.NumRecords = int32(res.Kept)
	if res.Kept == 0 {
		w.out = h.Emptied(w.out)
		res.Batch = w.out
		return res, nil
	}
	if !h.IsLogAppendTime() {
		e.header.MaxTimestamp = maxTimestamp
	}
	if setHorizon {
		e.header.Attributes |= attrDeleteHorizon
		e.header.BaseTimestamp = f.DeleteHorizonMs
	}
	if w.Job != nil {
		e.maxBytes = min(MaxBytes, 2*h.Size()+maxGrowthBytes)
	}
	if w.out, err = e.apply(w.out, batch, h, w.Job); err != nil {
		return Rewritten{}, fmt.Errorf("batch at offset %d: %w", h.BaseOffset, err)
	}
	res.Batch = w.out
	return res, nil
}

// Emptied returns the batch without its records, in the memory of buf. It keeps the offsets and sequence numbers.
func (h Header) Emptied(buf []byte) []byte {
	h.Attributes &^= attrCompression | attrDeleteHorizon
	h.NumRecords, h.BaseTimestamp = 0, -1
	return setLengthAndCRC(h.appendTo(buf[:0]))
}

// WithoutTransaction returns a copy of a batch that no longer belongs to a transaction, in the memory of buf. Unless
// keepProducer is set, it also loses its producer id, epoch and sequence number.
func WithoutTransaction(buf, batch []byte, keepProducer bool) ([]byte, error) {
	h, err := ParseHeader(batch)
	if err != nil {
		return nil, err
	}
	if h.Attributes &^= attrTransactional; !keepProducer {
		h.ProducerID, h.ProducerEpoch, h.BaseSequence = -1, -1, -1
	}
	return setLengthAndCRC(append(h.appendTo(buf[:0]), batch[HeaderSize:]...)), nil
}

// Compress returns an uncompressed batch in another compression. It is valid until the Rewriter's next use.
func (w *Rewriter) Compress(batch []byte, c Compression) ([]byte, error) {
	h, err := ParseHeader(batch)
	if err != nil {
		return nil, err
	}
	if h.Compression() != None {
		return nil, fmt.Errorf("batch at offset %d is compressed already", h.BaseOffset)
	}
	if c > Zstd {
		return nil, fmt.Errorf("batch at offset %d: %w %d", h.BaseOffset, ErrCompression, c)
	}
	h.Attributes |= int16(c)
	encoder, err := compression.NewWriter(h.appendTo(nil), MaxBytes, compression.Codec(c), false)
	if err != nil {
		return nil, err
	}
	encoder.Append(batch[HeaderSize:h.Size()])
	out, err := encoder.Finish()
	if err != nil {
		return nil, fmt.Errorf("batch at offset %d: compress: %w", h.BaseOffset, err)
	}
	return setLengthAndCRC(out), nil
}

// appendTo encodes the header with a checksum of nothing.
func (h Header) appendTo(dst []byte) []byte {
	be := binary.BigEndian
	dst = be.AppendUint64(dst, uint64(h.BaseOffset))
	dst = be.AppendUint32(dst, uint32(h.Length))
	dst = be.AppendUint32(dst, uint32(h.LeaderEpoch))
	dst = append(dst, Magic, 0, 0, 0, 0)
	dst = be.AppendUint16(dst, uint16(h.Attributes))
	dst = be.AppendUint32(dst, uint32(h.LastOffsetDelta))
	dst = be.AppendUint64(dst, uint64(h.BaseTimestamp))
	dst = be.AppendUint64(dst, uint64(h.MaxTimestamp))
	dst = be.AppendUint64(dst, uint64(h.ProducerID))
	dst = be.AppendUint16(dst, uint16(h.ProducerEpoch))
	dst = be.AppendUint32(dst, uint32(h.BaseSequence))
	return be.AppendUint32(dst, uint32(h.NumRecords))
}
