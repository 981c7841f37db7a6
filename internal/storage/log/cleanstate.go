package log

import "github.com/highwater-io/highwater/pkg/ident"

// CleanState reports how dirty a log is.
type CleanState struct {
	// CleanBytes are already compacted, and DirtyBytes could be compacted now.
	CleanBytes, DirtyBytes int64
	// Overdue is set if a record has been dirty for longer than MaxLagMs.
	Overdue bool
	// DueBelow is the offset that compaction should reach because of MaxLagMs or MinDirtyRatio, or 0. If Late is set,
	// MaxLagMs requires it, and it may lie beyond what can be compacted yet.
	DueBelow ident.Offset
	Late     bool
	// Corrupt is set if sealed dirty records lie in or after a corrupt segment, which compaction does not pass.
	Corrupt bool
}

// Ratio returns the dirty share of the cleanable bytes, from 0 to 1.
func (s CleanState) Ratio() float64 {
	if s.DirtyBytes == 0 {
		return 0
	}
	return float64(s.DirtyBytes) / float64(s.CleanBytes+s.DirtyBytes)
}

// state reports how dirty the log is below upTo, the high watermark.
func (k *compactor) state(nowMs int64, upTo ident.Offset, pastMaxLag func(*segment) (bool, error)) (CleanState, error) {
	var state CleanState
	if k.err != nil {
		return state, k.err
	}
	n, err := k.cleanable(nowMs, upTo)
	if err != nil {
		return state, err
	}
	for i, s := range k.segments[:len(k.segments)-1] {
		dirty := s.next > k.firstDirty()
		switch {
		case i >= n:
			state.Corrupt = state.Corrupt || dirty && len(k.segments[n].damage()) > 0
		case dirty:
			state.DirtyBytes += s.size
		default:
			state.CleanBytes += s.size
		}
		if !dirty || state.Late {
			continue
		}
		state.Late, err = pastMaxLag(s)
		if err != nil {
			return state, err
		}
		if state.Late {
			state.DueBelow = s.next
			state.Overdue = i < n
		}
	}
	if !state.Late && state.Ratio() > k.cfg.Compaction.MinDirtyRatio {
		state.DueBelow = k.segments[n-1].next
	}
	return state, nil
}

func (k *compactor) firstDirty() ident.Offset { return max(k.dirtyFrom(), k.start) }

// cleanable returns how many of the oldest segments may be compacted: those that are sealed, intact, stable, flushed
// and older than MinLagMs. They must be flushed because a rewrite is durable immediately: if a crash then took the
// record that replaced an older one, both would be lost.
func (k *compactor) cleanable(nowMs int64, upTo ident.Offset) (int, error) {
	minLag, upTo := k.cfg.Compaction.MinLagMs, k.settledBelow(upTo)
	for i, s := range k.segments[:len(k.segments)-1] {
		if s.next > min(upTo, ident.Offset(k.flushed.Load())) || len(s.damage()) > 0 {
			return i, nil
		}
		if minLag > 0 && s.next > k.firstDirty() {
			largest, err := k.newestRecord(s, nowMs-minLag)
			if err != nil {
				return 0, err
			}
			if largest > nowMs-minLag {
				return i, nil
			}
		}
	}
	return len(k.segments) - 1, nil
}

// settledBelow returns the offset below which compaction may act on the outcomes of transactions: their markers are
// flushed and below the high watermark, and no corruption lies before them.
func (k *compactor) settledBelow(highWatermark ident.Offset) ident.Offset {
	below := k.producers.SettledBelow(k.start, highWatermark)
	if ranges := k.corruptRanges(); len(ranges) > 0 {
		// A transaction whose commit marker is corrupt seems to be part of the producer's next one, which may be
		// aborted.
		for _, s := range k.segments {
			below = min(below, s.aborts.LowestFirst(ranges[0].From))
		}
	}
	return below
}
