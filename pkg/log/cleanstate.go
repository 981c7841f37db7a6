package log

import "github.com/highwater-io/highwater/pkg/ident"

// CleanState says how dirty a log is.
type CleanState struct {
	// CleanBytes were compacted before, DirtyBytes could be now.
	CleanBytes, DirtyBytes int64
	// Overdue: something has been dirty for longer than MaxLagMs.
	Overdue bool
	// DueBelow is the offset that compaction should reach because of MaxLagMs or MinDirtyRatio, or 0. If Late is set,
	// MaxLagMs requires it, and it may lie beyond what can be compacted yet.
	DueBelow ident.Offset
	Late     bool
	// Corrupt: sealed dirty records lie in or after a corrupt segment, which compaction does not pass.
	Corrupt bool
}

// Ratio is how much of what could be compacted is dirty, from 0 to 1.
func (s CleanState) Ratio() float64 {
	if s.DirtyBytes == 0 {
		return 0
	}
	return float64(s.DirtyBytes) / float64(s.CleanBytes+s.DirtyBytes)
}

// RollForCompaction seals the active segment if its first batch is committed and older than MaxLagMs. It does not wait
// for the whole segment to be committed: under steady writes, a follower's high watermark never reaches its log end.
// upTo is the high watermark, and nowMs is in ms since 1970. It belongs to the owner.
func (l *Log) RollForCompaction(nowMs int64, upTo ident.Offset) error {
	if l.err != nil || !l.cfg.Compaction.Enabled {
		return l.err
	}
	late, err := l.pastMaxLag(l.active(), nowMs, upTo)
	if err != nil {
		return l.poison("age of the segment", err)
	}
	if !late {
		return nil
	}
	return l.Roll()
}

// pastMaxLag reports whether a segment's first batch is committed and older than MaxLagMs. A batch without a timestamp
// ages from the time when its segment was opened.
func (l *Log) pastMaxLag(s *segment, nowMs int64, upTo ident.Offset) (bool, error) {
	maxLag := l.cfg.Compaction.MaxLagMs
	if maxLag == 0 || s.size == 0 || s.base >= upTo {
		return false, nil
	}
	first, err := l.firstTimestamp(s)
	if err != nil {
		return false, l.readError(s, err)
	}
	if first < 0 && l.cfg.WallMillis != nil {
		first = s.openedMs
	}
	return first >= 0 && nowMs-first > maxLag, nil
}

// CleanState says how dirty the log is below upTo, the high watermark. It belongs to the owner. nowMs is in ms since
// 1970.
func (l *Log) CleanState(nowMs int64, upTo ident.Offset) (CleanState, error) {
	var state CleanState
	if l.err != nil {
		return state, l.err
	}
	n, err := l.cleanable(nowMs, upTo)
	if err != nil {
		return state, err
	}
	for i, s := range l.segments[:len(l.segments)-1] {
		dirty := s.next > l.dirtyFrom()
		switch {
		case i >= n:
			state.Corrupt = state.Corrupt || dirty && len(l.segments[n].damage()) > 0
		case dirty:
			state.DirtyBytes += s.size
		default:
			state.CleanBytes += s.size
		}
		if !dirty || state.Late {
			continue
		}
		if state.Late, err = l.pastMaxLag(s, nowMs, upTo); err != nil {
			return state, err
		}
		if state.Late {
			state.DueBelow, state.Overdue = s.next, i < n
		}
	}
	if !state.Late && state.Ratio() > l.cfg.Compaction.MinDirtyRatio {
		state.DueBelow = l.segments[n-1].next
	}
	return state, nil
}

func (l *Log) dirtyFrom() ident.Offset { return max(l.compactor.dirtyFrom(), l.start) }

// cleanable returns how many of the oldest segments may be compacted: those that are sealed, intact, stable, flushed
// and older than MinLagMs. They must be flushed because a rewrite is durable immediately: if a crash then took the record
// that replaced an older one, both would be lost.
func (l *Log) cleanable(nowMs int64, upTo ident.Offset) (int, error) {
	minLag, upTo := l.cfg.Compaction.MinLagMs, l.settledBelow(upTo)
	for i, s := range l.segments[:len(l.segments)-1] {
		if s.next > min(upTo, l.FlushedOffset()) || len(s.damage()) > 0 {
			return i, nil
		}
		if minLag > 0 && s.next > l.dirtyFrom() {
			largest, err := l.newestRecord(s, nowMs-minLag)
			if err != nil {
				return 0, err
			}
			if largest > nowMs-minLag {
				return i, nil
			}
		}
	}
	return len(l.segments) - 1, nil
}
