package log

import (
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// The leader epochs determine where followers truncate, so one wrong digit in their file could remove committed records
// or hide a divergence. Kafka's format has no checksum, and a batch's checksum does not cover its epoch. Open therefore
// compares the two.

// verifyEpochs compares the leader epochs with the segments that recovery does not scan. It returns the table, or nil if
// the batches prove it wrong. If only one batch contradicts it, a flipped bit in that batch is as likely, and the batch is
// recorded as corrupt.
func (l *Log) verifyEpochs(table *epoch.Table, segments []*segment, rec *Recovery) (*epoch.Table, error) {
	l.epochs = table
	contradictions := 0
	err := l.examineAnd(func() error {
		s, err := l.contradictsAtABoundary(segments)
		if s == nil || err != nil {
			return err
		}
		if contradictions, err = l.countContradictions(segments); contradictions == 1 {
			_, err = l.examine(s)
		}
		return err
	})
	if contradictions > 1 {
		rec.note("rebuilding leader epochs from the batches, which contradict %s", EpochCheckpointFile)
		return nil, err
	}
	return table, err
}

// contradictsAtABoundary returns a segment in which the first or last batch of an epoch contradicts the leader epochs, or
// nil. Epochs only rise, so the batches in between need not be read.
func (l *Log) contradictsAtABoundary(segments []*segment) (*segment, error) {
	last := segments[len(segments)-1].next - 1
	boundaries := []ident.Offset{l.start, last}
	for _, e := range l.epochs.Entries() {
		boundaries = append(boundaries, e.Start)
	}
	for _, o := range boundaries {
		// First the batch at the boundary, then the one before it, which compaction may have left far below.
		for range 2 {
			s := l.holding(o)
			if o < l.start || o > last || s.lost(s.size) {
				break
			}
			n, previousEnd, err := l.contradictionsAt(s, o)
			if err != nil || n > 0 {
				return s, l.readError(s, err)
			}
			o = previousEnd - 1
		}
	}
	return nil, nil
}

// contradictionsAt checks the batch that holds or follows an offset, and returns where the batch before it ends.
func (l *Log) contradictionsAt(s *segment, o ident.Offset) (n int, previousEnd ident.Offset, err error) {
	var pos int64
	if err := s.lookUp(s.size, func(f vfs.File, x *indexes) (err error) {
		if pos, _, err = s.locateBy(f, x, s.size, o); err != nil || pos >= s.size {
			return err
		}
		r := headerReader{f: f, size: s.size, buf: make([]byte, batch.HeaderSize)}
		h, err := r.at(pos)
		n = l.contradictions(h)
		return err
	}); err != nil {
		return 0, 0, err
	}
	previousEnd, err = s.endBefore(s.size, pos)
	return n, previousEnd, err
}

func (l *Log) countContradictions(segments []*segment) (n int, err error) {
	for _, s := range segments {
		if s.lost(s.size) {
			continue
		}
		if err := s.visitHeaders(func(h batch.Header, _ int64) bool {
			n += l.contradictions(h)
			return n < 2
		}); err != nil {
			return 0, l.readError(s, err)
		}
	}
	return n, nil
}

// contradictions returns 1 if a batch is listed under another epoch. It returns 2 if an epoch is said to start inside the
// batch, which no flipped bit in the batch's epoch explains.
func (l *Log) contradictions(h batch.Header) int {
	last, listed := l.EpochAt(h.LastOffset())
	if !listed || h.NextOffset() <= l.start {
		return 0
	}
	switch first, listed := l.EpochAt(max(h.BaseOffset, l.start)); {
	case listed && first != last:
		return 2
	case last != h.LeaderEpoch:
		return 1
	}
	return 0
}
