package log

import (
	"errors"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// headerTimestamp estimates the time of a batch without reading its records. Some clients leave the maximum unset.
func headerTimestamp(h batch.Header) int64 {
	if _, isHorizon := h.DeleteHorizon(); h.MaxTimestamp < 0 && !isHorizon {
		return h.BaseTimestamp
	}
	return h.MaxTimestamp
}

// withVerified calls use with the batch at pos, after verifying its checksum.
func (r *headerReader) withVerified(pos int64, h batch.Header, job *compression.Job, use func(raw []byte) error) error {
	if err := job.Err(); err != nil {
		return err
	}
	verify := func(raw []byte) error {
		if err := batch.VerifyCRC(raw, h); err != nil {
			return err
		}
		return use(raw)
	}
	if start := pos - r.pos; start >= 0 && start+int64(h.Size()) <= int64(r.n) {
		return verify(r.buf[start:][:h.Size()])
	}
	return job.WithBuffer(h.Size(), func(raw []byte) error {
		if err := logfile.ReadFull(r.f, raw, pos); err != nil {
			return err
		}
		return verify(raw)
	})
}

// scanTimestamps calls visit for the records of the batch at pos, starting at offset from, until visit returns false.
// The header represents records that are malformed or too large to decode.
func (r *headerReader) scanTimestamps(
	pos int64, h batch.Header, from ident.Offset, job *compression.Job, visit func(ident.Offset, int64) bool,
) error {
	return r.withVerified(pos, h, job, func(raw []byte) error {
		err := batch.ScanTimestamps(raw, h, job, func(o ident.Offset, ts int64) bool {
			return o < from || visit(o, ts)
		})
		if err == nil || errors.Is(err, compression.ErrBusy) {
			return err
		}
		visit(max(h.BaseOffset, from), headerTimestamp(h))
		return nil
	})
}

// largestFrom returns the largest timestamp of a batch's records at or after an offset, or -1. It verifies the checksum
// even if the header suffices: a flipped bit must not expire records, because followers adopt the new log start.
func (r *headerReader) largestFrom(pos int64, h batch.Header, from ident.Offset, job *compression.Job) (int64, error) {
	if h.NumRecords == 0 || h.IsLogAppendTime() && from <= h.BaseOffset {
		return largestOf(h), r.withVerified(pos, h, job, func([]byte) error { return nil })
	}
	largest := int64(-1)
	err := r.scanTimestamps(pos, h, from, job, func(_ ident.Offset, ts int64) bool {
		largest = max(largest, ts)
		return true
	})
	return largest, err
}

// firstNotBefore returns the first record of a batch, at or after an offset, whose timestamp is at least target.
func (r *headerReader) firstNotBefore(
	pos int64, h batch.Header, from ident.Offset, target int64, job *compression.Job,
) (found TimestampOffset, ok bool, err error) {
	err = r.scanTimestamps(pos, h, from, job, func(o ident.Offset, ts int64) bool {
		ok = ts >= target
		if ok {
			found = TimestampOffset{ts, o, h.LeaderEpoch}
		}
		return !ok
	})
	return found, ok, err
}
