package log

import (
	"hash/fnv"
	"math"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/pkg/ident"
)

// roller applies segment.bytes, segment.ms and max.compaction.lag.ms to the active segment. The owner's lock guards it.
//
// Invariant: the new segment begins at the offset where the sealed one ends, so that a missing file is detected.
type roller struct {
	*store
	corruption *corruption
	seals      *sealQueue
	flusher    *flusher
	maintainer *maintainer
}

// Roll seals the active segment, unless it is empty, and starts the next one at the log's end. Appends roll by
// themselves when the segment is full or old.
func (ro *roller) Roll() error {
	if err := ro.roll(); err != nil {
		return err
	}
	return ro.maintainer.settle()
}

// roll is fast, because it leaves the sealed segment's index files and snapshot to background maintenance, unless those
// of the previous segment are still pending. Only a log that has used a Journal waits for syncs here.
func (ro *roller) roll() error {
	if ro.err != nil {
		return ro.err
	}
	sealed := ro.active()
	if sealed.size == 0 {
		return nil
	}
	if err := ro.seals.complete(sealed.base); err != nil {
		return err
	}
	if err := ro.flusher.leaveJournal(); err != nil {
		return err
	}
	ro.seals.add(sealed)
	next := ro.newActive(sealed.next)
	if err := ro.maintainer.createNext(next); err != nil {
		return ro.poison("create segment", err)
	}
	ro.dirDirty = true
	ro.segments = append(ro.segments, next)
	if !sealed.dirty && !ro.flusher.syncing(sealed) {
		sealed.unpin()
	}
	ro.publishRoll()
	return nil
}

// rollFor rolls if an append of this size, last offset and largest timestamp belongs in a new segment.
func (ro *roller) rollFor(bytes int64, last ident.Offset, ts int64) error {
	a := ro.active()
	if a.size == 0 {
		return nil
	}
	full := ro.isFull(a, bytes, last)
	if !full && ro.cfg.SegmentMs > 0 {
		age, err := ro.age(a, ts)
		if err != nil {
			return ro.poison("age of the segment", a.readError(err))
		}
		full = age > ro.cfg.SegmentMs-ro.jitter(a.base)
	}
	if !full {
		return nil
	}
	return ro.roll()
}

// isFull reports whether an append of this size and last offset does not fit.
func (ro *roller) isFull(a *segment, bytes int64, last ident.Offset) bool {
	entries := int64(len(*a.loaded.Load().offsets.Load()))
	return a.size+bytes > ro.cfg.SegmentBytes || last-a.base > math.MaxInt32 ||
		(entries+1)*offsetEntryBytes > ro.cfg.IndexBytes
}

// age is how old the segment is, in ms, for an append of records with timestamps up to ts. As in Kafka, records that
// are older than the segment's first do not age it, and the wall clock counts only where that first has no timestamp.
func (ro *roller) age(a *segment, ts int64) (int64, error) {
	first, err := ro.firstTimestamp(a)
	switch {
	case err != nil:
		return 0, err
	case first >= 0:
		return ts - first, nil
	case ro.cfg.WallMillis == nil:
		return 0, nil
	}
	return ro.cfg.WallMillis() - a.openedMs, nil
}

// firstTimestamp is the largest timestamp of a segment's first batch, -1 when it has none.
func (ro *roller) firstTimestamp(s *segment) (int64, error) {
	if pos := skipBad(s.damage(), 0); !s.firstKnown && pos < s.size {
		h, err := s.headerAt(pos, s.size)
		switch {
		case isCorrupt(err):
			ro.corruption.suspect(s.readError(err))
			return -1, nil
		case err != nil:
			return 0, err
		}
		s.firstTS = headerTimestamp(h)
		s.firstKnown = true
	}
	if !s.firstKnown {
		return -1, nil
	}
	return s.firstTS, nil
}

// jitter returns a segment's share of Settings.SegmentJitterMs. It is the same on every replica and after a restart.
func (ro *roller) jitter(base ident.Offset) int64 {
	limit := min(ro.cfg.SegmentJitterMs, ro.cfg.SegmentMs)
	if limit == 0 {
		return 0
	}
	h := fnv.New64a()
	h.Write([]byte(filepath.Join(filepath.Base(ro.dir), logfile.Name(base, logSuffix))))
	return int64(h.Sum64() % uint64(limit))
}

// RollForCompaction seals the active segment if its first batch is committed and older than MaxLagMs. It does not wait
// for the whole segment to be committed: under steady writes, a follower's high watermark never reaches its log end.
// upTo is the high watermark, and nowMs is in ms since 1970. It belongs to the owner.
func (ro *roller) RollForCompaction(nowMs int64, upTo ident.Offset) error {
	if ro.err != nil || !ro.cfg.Compaction.Enabled {
		return ro.err
	}
	late, err := ro.pastMaxLag(ro.active(), nowMs, upTo)
	if err != nil {
		return ro.poison("age of the segment", err)
	}
	if !late {
		return nil
	}
	return ro.Roll()
}

// pastMaxLag reports whether a segment's first batch is committed and older than MaxLagMs. A batch without a timestamp
// ages from the time when its segment was opened.
func (ro *roller) pastMaxLag(s *segment, nowMs int64, upTo ident.Offset) (bool, error) {
	maxLag := ro.cfg.Compaction.MaxLagMs
	if maxLag == 0 || s.size == 0 || s.base >= upTo {
		return false, nil
	}
	first, err := ro.firstTimestamp(s)
	if err != nil {
		return false, s.readError(err)
	}
	if first < 0 && ro.cfg.WallMillis != nil {
		first = s.openedMs
	}
	return first >= 0 && nowMs-first > maxLag, nil
}
