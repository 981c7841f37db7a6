package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/highwater-io/highwater/pkg/compression"
)

var (
	// ErrTooLarge reports a batch above max.message.bytes or a decompression limit. Kafka: MESSAGE_TOO_LARGE (10).
	ErrTooLarge = compression.ErrTooLarge
	// ErrTimestamp reports a timestamp that the topic does not allow. Kafka: INVALID_TIMESTAMP (32).
	ErrTimestamp = errors.New("invalid timestamp")
)

// Rules are the topic configs that apply to a produced batch.
type Rules struct {
	// MaxBytes is max.message.bytes; 0 means no limit.
	MaxBytes int
	// MaxRecordBytes is max.decompressed.message.bytes, which applies only to compressed batches; 0 means no limit.
	MaxRecordBytes int
	// RequireKeys is set for compacted topics.
	RequireKeys bool
	// LogAppendTime is set if the leader replaces the timestamps, which are then not checked.
	LogAppendTime bool
	// TimestampAfterMaxMs is how far a timestamp may be ahead of NowMs; negative means no limit.
	TimestampAfterMaxMs int64
	// NowMs is the wall clock in ms since 1970.
	NowMs int64
	// TimestampBeforeMaxMs is how far a timestamp may be behind NowMs. It applies only if LimitAge is set.
	TimestampBeforeMaxMs int64
	LimitAge             bool
	// Compression is the topic's codec, for Validated.Recompress.
	Compression Target
}

// Validated is a batch that passed Validate: its checksum is correct and its header agrees with its records.
type Validated struct {
	bytes      []byte
	header     Header
	plainBytes int64               // of the decompressed records
	hasValue   bool                // of any record
	owned      *compression.Output // holds bytes after recompression
}

// Bytes returns the slice that was passed to Validate, or the batch that Recompress encoded.
func (v Validated) Bytes() []byte { return v.bytes }

// Header returns the corrected header.
func (v Validated) Header() Header { return v.header }

// OnlyTombstones reports whether every record has a null value.
func (v Validated) OnlyTombstones() bool { return !v.hasValue }

// Validate checks the records of one partition of a Produce request, as a Kafka leader does. They must be exactly one
// batch. It corrects the maximum timestamp in place and clears the attributes that only a broker may set; a rejected
// batch is left unchanged. job may be nil.
//
// An error wraps, in order of precedence, ErrTooLarge, ErrTimestamp, ErrInvalid, ErrTruncated, ErrCompression or
// ErrCorrupt, or reports that job has ended. Missing keys and invalid timestamps are listed in an *InvalidRecordsError.
func Validate(records []byte, rules Rules, job *compression.Job) (Validated, error) {
	h, err := validateHeader(records, rules)
	if err != nil {
		return Validated{}, err
	}
	found, err := validateRecords(records, h, rules, job)
	if err != nil {
		return Validated{}, err
	}
	const brokerOnly = attrLogAppendTime | attrDeleteHorizon
	if h.MaxTimestamp != found.maxTimestamp || h.Attributes&brokerOnly != 0 {
		h.MaxTimestamp = found.maxTimestamp
		h.Attributes &^= brokerOnly
		setTimestampType(records, &h)
	}
	return Validated{bytes: records, header: h, plainBytes: found.plainBytes, hasValue: found.hasValue}, nil
}

func validateHeader(records []byte, rules Rules) (Header, error) {
	_, rest, h, err := Next(records)
	switch {
	case errors.Is(err, errFieldRange):
		return h, fmt.Errorf("%w: %w", ErrInvalid, err)
	case err != nil:
		return h, err
	case len(rest) > 0:
		return h, fmt.Errorf("%w: a produce request holds exactly one record batch per partition", ErrInvalid)
	case rules.MaxBytes > 0 && len(records) > rules.MaxBytes:
		return h, fmt.Errorf("%w: it has %d bytes, max.message.bytes is %d", ErrTooLarge, len(records), rules.MaxBytes)
	}
	// Corruption in transit must get the retriable error, and a correction must not give it a valid checksum.
	if err := VerifyCRC(records, h); err != nil {
		return h, err
	}
	return h, CheckFromClient(h)
}

// summary describes the records of a valid batch.
type summary struct {
	maxTimestamp int64 // -1 if no record has one
	plainBytes   int64
	hasValue     bool
}

// validateRecords scans a batch. As in Kafka, malformed records take precedence over invalid timestamps, and those over
// missing keys.
func validateRecords(batch []byte, h Header, rules Rules, job *compression.Job) (summary, error) {
	s := openScanner(batch, h, compression.Options{Job: job, Strict: true})
	defer s.close()
	maxTimestamp, hasValue := int64(-1), false
	var invalid InvalidRecordsError
	claimsLogAppendTime := rules.LogAppendTime && h.IsLogAppendTime()
	maxRecordBytes := rules.maxEncodedRecord(h)
	for start := int64(0); s.next(); start = s.end {
		if s.end-start > maxRecordBytes {
			return summary{}, fmt.Errorf("%w: record %d exceeds max.decompressed.message.bytes, which is %d",
				ErrInvalid, s.index+1, rules.MaxRecordBytes)
		}
		switch {
		case s.offsetDelta != int64(s.index):
			s.fail(fmt.Sprintf("offset delta is %d, expected %d", s.offsetDelta, s.index))
		case rules.RequireKeys && !s.hasKey:
			invalid.addMissingKey(s.index)
		case claimsLogAppendTime:
			invalid.addTimestamp(s.index, timestampError{logAppendTime: true})
		case rules.tooFarAhead(s.timestamp):
			invalid.addTimestamp(s.index, timestampError{timestamp: s.timestamp, nowMs: rules.NowMs, limitMs: rules.TimestampAfterMaxMs})
		case rules.LimitAge && rules.tooOld(s.timestamp):
			invalid.addTimestamp(s.index, timestampError{timestamp: s.timestamp, nowMs: rules.NowMs, limitMs: rules.TimestampBeforeMaxMs})
		}
		maxTimestamp, hasValue = max(maxTimestamp, s.timestamp), hasValue || s.view.HasValue
	}
	switch {
	case compression.IsLimit(s.err):
		return summary{}, s.err
	case s.err != nil:
		return summary{}, fmt.Errorf("%w: %w", ErrInvalid, s.err)
	case invalid.Count > 0:
		return summary{}, new(invalid) // a copy, so that a valid batch allocates nothing
	}
	return summary{maxTimestamp, s.end, hasValue}, nil
}

// maxEncodedRecord adds the field with a record's length to MaxRecordBytes, because Kafka does not count it.
func (r *Rules) maxEncodedRecord(h Header) int64 {
	if r.MaxRecordBytes == 0 || h.Compression() == None {
		return math.MaxInt64
	}
	var length [binary.MaxVarintLen64]byte
	return int64(r.MaxRecordBytes) + int64(binary.PutVarint(length[:], int64(r.MaxRecordBytes)))
}

func (r *Rules) tooFarAhead(timestamp int64) bool {
	return timestamp > r.NowMs && !r.LogAppendTime && r.TimestampAfterMaxMs >= 0 && timestamp-r.NowMs > r.TimestampAfterMaxMs
}

// tooOld is false for -1, which means that the record has no timestamp.
func (r *Rules) tooOld(timestamp int64) bool {
	return timestamp != -1 && !r.LogAppendTime && timestamp < r.NowMs-r.TimestampBeforeMaxMs
}
