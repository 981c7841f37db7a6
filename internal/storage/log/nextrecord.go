package log

import (
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// headerPrecisionMs is the longest time that a batch may span for its first timestamp to represent all of its records.
const headerPrecisionMs = 1000

// ErrSearchLimit reports that a search for a record met too many markers, aborted batches and empty batches.
var ErrSearchLimit = errors.New("no record within the search limit")

// RecordSearch selects the first record that a consumer receives from the offsets From up to Below.
type RecordSearch struct {
	From, Below ident.Offset
	// Committed skips aborted records. Below must then not exceed the last stable offset.
	Committed bool
	// Job, which may be nil, limits decompression.
	Job *compression.Job
	// AsOwner is called to read the abort indexes. It may skip the call if the log is closed.
	AsOwner func(func())
}

// NextTimestamp returns the timestamp of the record that q selects, to within headerPrecisionMs, and false if there is no
// such record. It reads at most MaxTailBatches headers, and a batch's records only if its header does not suffice. It runs
// concurrently with the owner.
func (af *abortFinder) NextTimestamp(q RecordSearch) (timestamp int64, found bool, err error) {
	err = af.reader.onView(func(v *view) error {
		if q.From < v.start {
			return fmt.Errorf("log %s: %w: %d is below %d", af.reader.name, ErrOffsetOutOfRange, q.From, v.start)
		}
		walk := recordWalk{RecordSearch: q, finder: af, budget: MaxTailBatches}
		corrupt, intactBelow := v.corruptionAt(q.From, q.Below)
		if walk.Below = intactBelow; corrupt != nil {
			walk.Below = q.From
		}
		for i := v.find(q.From); i < v.count() && max(v.at(i).base, q.From) < walk.Below && !walk.found; i++ {
			if err := walk.segment(v.at(i)); err != nil {
				return v.at(i).readError(err)
			}
		}
		if timestamp, found = walk.timestamp, walk.found; !found && walk.Below < q.Below {
			return fmt.Errorf("log %s: %w at offset %d", af.reader.name, ErrCorrupt, walk.Below)
		}
		return nil
	})
	return timestamp, found, err
}

// recordWalk is the state of one NextTimestamp.
type recordWalk struct {
	RecordSearch
	finder *abortFinder
	budget int
	// aborted covers the batches from the current one up to abortedBelow.
	aborted      abortindex.Set
	abortedBelow ident.Offset

	timestamp int64
	found     bool
}

func (w *recordWalk) segment(s *segmentView) error {
	if s.size == 0 || s.next <= w.From {
		return nil
	}
	pos, _, err := s.locate(s.size, w.From)
	if err != nil {
		return err
	}
	f, err := s.acquire()
	if err != nil {
		return err
	}
	defer f.release()
	buf := lookUpBuffers.Get().(*[]byte)
	defer lookUpBuffers.Put(buf)
	r := headerReader{f: f.file, size: s.size, buf: *buf, least: s.base}
	for pos = skipBad(s.damage(), pos); pos < s.size && !w.found; pos = skipBad(s.damage(), pos) {
		h, err := r.at(pos)
		if err != nil || h.BaseOffset >= w.Below {
			return err
		}
		if w.budget--; w.budget < 0 {
			return ErrSearchLimit
		}
		if err := w.batch(&r, pos, h); err != nil {
			return err
		}
		pos += int64(h.Size())
	}
	return nil
}

func (w *recordWalk) batch(r *headerReader, pos int64, h batch.Header) error {
	if h.IsControl() || h.NumRecords == 0 {
		return nil
	}
	if aborted, err := w.isAborted(h); aborted || err != nil {
		return err
	}
	if w.timestamp, w.found = commonTimestamp(h); w.found {
		return nil
	}
	return r.scanTimestamps(pos, h, w.From, w.Job, func(_ ident.Offset, timestamp int64) bool {
		w.timestamp, w.found = timestamp, true
		return false
	})
}

// isAborted reads the abort indexes in windows of doubling size, so that it rarely takes the owner's lock.
func (w *recordWalk) isAborted(h batch.Header) (bool, error) {
	if !w.Committed || !h.IsTransactional() {
		return false, nil
	}
	if h.BaseOffset >= w.abortedBelow {
		var found []abortindex.Transaction
		err, below := ErrClosed, min(h.NextOffset()+max(h.BaseOffset-w.From, 0), w.Below)
		w.AsOwner(func() { found, w.abortedBelow, err = w.finder.between(h.BaseOffset, below, MaxTailBatches) })
		if err != nil {
			return false, err
		}
		w.aborted = abortindex.NewSet(found)
	}
	return w.aborted.Contains(h), nil
}

// commonTimestamp returns a timestamp that represents a record at each offset of a batch, if the header has one. It has
// none once compaction has removed records or replaced the first timestamp with a delete horizon.
func commonTimestamp(h batch.Header) (int64, bool) {
	_, isHorizon := h.DeleteHorizon()
	switch {
	case h.NumRecords-1 != h.LastOffsetDelta:
		return 0, false
	case h.IsLogAppendTime():
		return h.MaxTimestamp, true
	}
	span := h.MaxTimestamp - h.BaseTimestamp
	return h.BaseTimestamp, !isHorizon && h.BaseTimestamp >= 0 && span >= 0 && span <= headerPrecisionMs
}
