package log

import (
	"sort"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Reclaim describes the records that a log on a full volume does not need. Retention, eviction and compaction work on
// whole sealed segments, so Reclaim seals and splits the segments that also have other records. The owner calls:
//
//	r.Seal(l), and flushes the sealed segments
//	s := r.BeginSplit(l, options)
//	s.End(s.Run()), where only Run works outside the lock
//
// It repeats the last 2 steps until BeginSplit returns nil, and then applies retention or compacts as usual.
type Reclaim struct {
	NowMs         int64
	HighWatermark ident.Offset
	// Retention has no limits unless cleanup.policy includes delete.
	Retention Limits
	// Uploaded is the offset below which tiered storage has the records, or 0.
	Uploaded ident.Offset
	// ReserveBytes is the volume's reserve.
	ReserveBytes int64
}

// Seal rolls the active segment if some of its records can be removed. No append would do that on a full volume.
func (r Reclaim) Seal(l *Log) error {
	if l.err != nil {
		return l.err
	}
	if l.Compacted() {
		return l.Roll()
	}
	s, _, err := r.nextCut(l)
	if s != l.active() {
		return err
	}
	return l.Roll()
}

// nextCut returns a segment to split and the position down to which to split it, or nil. Position 0 requests pieces that
// compaction has room for.
func (r Reclaim) nextCut(l *Log) (*segment, int64, error) {
	first := l.segments[0]
	if pos, err := r.worthCutting(first, func(x *indexes) int64 { return r.deletableBytes(l, x) }); pos > 0 || err != nil {
		return first, pos, err
	}
	if !l.Compacted() {
		return nil, 0, nil
	}
	if s := l.compactor.awaitingSplit(); s != nil {
		return s, 0, nil
	}
	n, err := l.compactor.cleanable(r.NowMs, r.HighWatermark)
	if err != nil {
		return nil, 0, err
	}
	s := l.segments[n]
	if pos, err := r.worthCutting(s, func(x *indexes) int64 { return r.cleanableBytes(l, s, x) }); pos > 0 || err != nil {
		return s, pos, err
	}
	return nil, 0, nil
}

// worthCutting returns the size of a segment's removable prefix, or 0 if that does not justify copying the remainder.
func (r Reclaim) worthCutting(s *segment, prefix func(*indexes) int64) (int64, error) {
	if s.size == 0 || len(s.damage()) > 0 {
		return 0, nil
	}
	x, err := s.index(s.size)
	if err != nil {
		return 0, s.readError(err)
	}
	if pos := prefix(x); pos < s.size && pos >= min(s.size/8, r.ReserveBytes/2) {
		return pos, nil
	}
	return 0, nil
}

// deletableBytes returns the prefix of the first segment that is deleted, uploaded or beyond a retention limit. Like the
// functions below, it rounds down to an index entry.
func (r Reclaim) deletableBytes(l *Log, x *indexes) int64 {
	s := l.segments[0]
	var expired int64
	if r.Retention.Ms >= 0 {
		expired = bytesOlderThan(s, x, r.NowMs-r.Retention.Ms)
	}
	if excess := l.Size() - r.Retention.Bytes; r.Retention.Bytes >= 0 && excess > expired {
		expired = s.size
		if excess < s.size {
			expired = x.floorPos(excess)
		}
	}
	return max(min(expired, bytesBelow(s, x, r.HighWatermark)), bytesBelow(s, x, max(l.start, r.Uploaded)))
}

// cleanableBytes returns the prefix of a segment that is stable and older than min.compaction.lag.ms.
func (r Reclaim) cleanableBytes(l *Log, s *segment, x *indexes) int64 {
	pos := bytesBelow(s, x, l.compactor.settledBelow(r.HighWatermark))
	if lag := l.cfg.Compaction.MinLagMs; lag > 0 {
		pos = min(pos, bytesOlderThan(s, x, r.NowMs-lag))
	}
	return pos
}

func bytesBelow(s *segment, x *indexes, o ident.Offset) int64 {
	switch {
	case o <= s.base:
		return 0
	case o >= s.next:
		return s.size
	}
	return x.floor(relative(s.base, o))
}

func bytesOlderThan(s *segment, x *indexes, ms int64) int64 {
	times := *x.times.Load()
	newer := sort.Search(len(times), func(i int) bool { return times[i].ts >= ms })
	switch {
	case newer == 0:
		return 0
	case newer < len(times):
		// Each offset entry adds a time entry if the largest timestamp has risen. So none had at the previous one.
		return x.floor(times[newer].rel - 1)
	case s.maxTS >= ms: // only the active segment lacks the last time entry
		return x.floorPos(s.size)
	}
	return s.size
}
