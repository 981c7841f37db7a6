package log

import (
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// replayer derives producer state and abort indexes from the stored batches, and is their producerstate.History. It has
// no state of its own. The caller holds the owner's lock, and examines the segment that a CorruptError names.
type replayer struct {
	*store
	compactor *compactor
	gaps      *gapRules
}

// rebuild derives the producers' state from a snapshot and the batches after it. On the way, it rebuilds the abort
// indexes that are stale.
func (rp *replayer) rebuild(rec *Recovery) error {
	rp.producers.BeginReplay(rp.active().next)
	latest := maxOffset
	if i := slices.IndexFunc(rp.segments, hasStaleAborts); i >= 0 {
		latest = rp.segments[i].base
	}
	from, err := rp.restore(len(rp.producers.Snapshots()), latest, rec)
	if err != nil {
		return err
	}
	// Without a snapshot, the replay lacks the producers of removed segments. It then switches to the first usable one.
	incomplete := from > 0 && !slices.Contains(rp.producers.Snapshots(), from)
	for i, s := range rp.segments {
		wasStale := s.aborts.Stale()
		if err := rp.replay(s, from); err != nil {
			return s.readError(err)
		}
		if incomplete && s.next >= rp.compactor.compactedBelow() && slices.Contains(rp.producers.Snapshots(), s.next) {
			return rp.rebuild(rec)
		}
		// One broken index in a large log must not cost a replay of all later segments.
		if wasStale && s.next < rp.producers.NewestSnapshot() && !slices.ContainsFunc(rp.segments[i:], hasStaleAborts) {
			return rp.rebuild(rec)
		}
	}
	rp.producers.EndReplay()
	return nil
}

func hasStaleAborts(s *segment) bool { return s.aborts.Stale() }

func (rp *replayer) replay(s *segment, from ident.Offset) error {
	index := s.aborts.NewWriter(swapSuffix + tempSuffix)
	defer index.Discard()
	if err := index.CopyTrusted(); err != nil {
		return err
	}
	lost, err := s.lostAborts()
	if err != nil {
		return err
	}
	endLost := func(below ident.Offset) {
		for ; len(lost) > 0 && lost[0].Marker < below; lost = lost[1:] {
			rp.producers.EndLost(lost[0])
		}
	}
	if s.next > from && !s.lost(s.size) {
		if err := rp.replaySegment(s, from, &index, endLost); err != nil {
			return err
		}
	}
	endLost(maxOffset)
	if !s.aborts.Stale() {
		return nil
	}
	rp.dirDirty = rp.dirDirty || s.aborts.Stored() || !index.Empty()
	return index.Install()
}

// replaySegment calls before with the offset of each batch that it is about to apply.
func (rp *replayer) replaySegment(
	s *segment, from ident.Offset, index *abortindex.Writer, before func(ident.Offset),
) error {
	pos := int64(0)
	if from > s.base {
		var err error
		pos, _, err = s.locate(s.size, from)
		if err != nil {
			return err
		}
	}
	f, err := s.acquire()
	if err != nil {
		return err
	}
	defer f.release()
	return s.eachHeader(f.file, pos, s.size, func(h batch.Header, pos int64) (bool, error) {
		if h.LastOffset() < from || !h.HasProducer() {
			return true, nil
		}
		before(h.BaseOffset)
		raw, err := readMarker(f.file, pos, h)
		if err != nil {
			return false, err
		}
		c, o, err := rp.producers.Update(h, raw)
		if o == producerstate.Aborted && s.aborts.Lacks(c.Marker) {
			err = index.Add(c)
		}
		return true, err
	})
}

// readMarker returns the batch at pos if it is a marker. The producer state needs only the header of any other.
func readMarker(f vfs.File, pos int64, h batch.Header) ([]byte, error) {
	if !h.IsControl() {
		return nil, nil
	}
	raw := make([]byte, h.Size())
	return raw, logfile.ReadFull(f, raw, pos)
}

// restore loads the newest usable one of the first n snapshots at or below an offset, and returns the offset to
// replay from.
func (rp *replayer) restore(n int, latest ident.Offset, rec *Recovery) (ident.Offset, error) {
	bounds := producerstate.Bounds{
		First: rp.segments[0].base, Latest: latest, CompactedBelow: rp.compactor.compactedBelow(),
	}
	return rp.producers.Restore(n, bounds, func(err error) {
		if rec != nil {
			rec.note("removed a producer snapshot that can't be read: %v", err)
		}
	})
}

// lostAborts returns the entries whose markers are corrupt. A replay must end their transactions nonetheless, or those
// would take the outcomes of their producers' next ones.
func (s *segment) lostAborts() (lost []abortindex.Transaction, err error) {
	ranges := s.damage()
	if len(ranges) == 0 {
		return nil, nil
	}
	return s.aborts.Select(func(marker ident.Offset) bool {
		return slices.ContainsFunc(ranges, func(b bad) bool { return b.from <= marker && marker < b.to })
	})
}
