package log

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// GapsFile is an empty file in the directory of a log that has, or once had, offsets missing between 2 batches because
// of compaction, here or on a leader. The topic's configs cannot show that, because cleanup.policy can change. Without
// the file, a gap before the last batch counts as corruption, because neither a checksum nor a later batch confirms
// that batch's base offset. Apache Kafka ignores it.
const GapsFile = "gaps"

// gapRules decides whether missing offsets are the result of compaction or a loss. It owns GapsFile and the mark of
// contiguous segments, and the owner's lock guards it. The caller must call record before it writes a gap, and
// markContiguous before the clean offset advances.
type gapRules struct {
	*store
	compactor *compactor

	seen     bool // the log has had a gap between 2 batches
	recorded bool // GapsFile exists

	contiguous offsetMark
	// foreignBelow is the highest base offset that was found to follow a gap between 2 segments.
	foreignBelow ident.Offset
}

// observe records whether a scan has found gaps.
func (g *gapRules) observe(gaps bool) { g.seen = g.seen || gaps }

// record creates GapsFile durably.
func (g *gapRules) record() error {
	if g.recorded {
		return nil
	}
	f, err := g.fsys.OpenFile(filepath.Join(g.dir, GapsFile), os.O_CREATE|os.O_WRONLY, 0o644)
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if err == nil {
		err = g.fsys.SyncDir(g.dir)
	}
	if err != nil {
		return g.poison("write "+GapsFile, err)
	}
	g.seen = true
	g.recorded = true
	return nil
}

// load checks for GapsFile.
func (g *gapRules) load() error {
	_, err := g.fsys.Stat(filepath.Join(g.dir, GapsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	g.seen = true
	g.recorded = true
	return nil
}

// possible reports whether compaction, here or on a leader, may have removed batches.
func (g *gapRules) possible() bool {
	compacted := max(g.compactor.clean, g.cfg.CleanOffset) > 0
	return !g.cfg.StopOnCorruption && (g.cfg.Compaction.Enabled || g.seen || compacted)
}

// mayFollow reports whether a batch may begin at base after one that ends at end. Compaction leaves gaps within
// segments, and followers copy them. A crash cannot create one, because batches are adjacent in the file. The metadata
// log has none.
func (g *gapRules) mayFollow(base, end ident.Offset) bool {
	return base == end || base > end && !g.cfg.StopOnCorruption
}

// This package leaves no gap between segments, even compacted ones, so that a missing or truncated file is detected.
// Kafka's cleaner can drop the end of a segment below its clean offset. The first start on a directory therefore surveys
// such gaps, and marks where they end. Any later gap above that mark is a loss.

// surveyed reports whether the gaps between segments are known.
func (g *gapRules) surveyed() bool { return g.contiguous.exists || g.cfg.CleanOffset == 0 }

// endSurvey follows a recovery, which has checked the end of every segment unless the log was surveyed.
func (g *gapRules) endSurvey() error {
	if g.surveyed() || g.cfg.StopOnCorruption {
		return nil
	}
	return g.markContiguous()
}

func (g *gapRules) markContiguous() error {
	if g.contiguous.exists {
		return nil
	}
	return g.setMark(g.foreignBelow)
}

// markMissing makes the gap of a segment that is known to have existed count as a loss, like any later one.
func (g *gapRules) markMissing(base ident.Offset) error {
	if base >= g.gapsBelow() {
		return nil
	}
	return g.setMark(base)
}

func (g *gapRules) setMark(o ident.Offset) error {
	// Recovery trusts the checkpoint once there is a mark, but another program may have compacted the log since it was written.
	if err := errors.Join(g.forgetSegments(), g.contiguous.set(o), g.fsys.SyncDir(g.dir)); err != nil {
		return g.poison("mark the segments as contiguous", err)
	}
	return nil
}

// gapsBelow returns the highest base offset that may follow a gap between 2 segments.
func (g *gapRules) gapsBelow() ident.Offset {
	if g.contiguous.exists {
		return g.contiguous.offset
	}
	return g.cfg.CleanOffset
}

// mayBegin reports whether a segment may begin at base after one that ends at end.
func (g *gapRules) mayBegin(base, end ident.Offset) bool {
	return base == end || base > end && !g.cfg.StopOnCorruption && base <= g.gapsBelow()
}

// mayEnd is mayBegin that also checks the earlier segment's time index. If Kafka's cleaner dropped the end, the index
// has no entry there.
func (g *gapRules) mayEnd(s *segment, base, end ident.Offset) bool {
	if base == end || !g.mayBegin(base, end) {
		return base == end
	}
	if indexesTimeFrom(s, end) {
		return false
	}
	g.foreignBelow = max(g.foreignBelow, base)
	return true
}

// indexesTimeFrom reports whether a segment has a readable time index with an entry at or above an offset.
func indexesTimeFrom(s *segment, o ident.Offset) bool {
	raw, err := vfs.ReadFile(s.fsys, s.path(timeIndexSuffix))
	if err != nil {
		return false
	}
	times, err := decodeTimes(raw)
	return err == nil && len(times) > 0 && s.base+ident.Offset(times[len(times)-1].rel) >= o
}
