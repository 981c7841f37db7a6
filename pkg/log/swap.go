package log

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Compacted segments take the place of the old ones in steps, Kafka's, each durable before the next:
//
//  1. the new files, written and synced as .cleaned, become .swap. From now on the new content counts;
//  2. the old files become .deleted;
//  3. the .swap files get their names.
//
// What a start finds of it: .cleaned files only, and the old segments are all there; or .swap files, and it does what
// is left to do. A .swap file whose like a .cleaned file still awaits goes, since step 2 had not begun.
//
// A lost abort index could not be detected, so in steps 1 and 3 it is durably renamed before the batches are. If an old
// segment has entries in one, the new segment has one too, even if it is empty.

// segmentSuffixes are the files of a segment; the batches come last, for they say that the others are there.
var segmentSuffixes = []string{indexSuffix, timeIndexSuffix, logSuffix}

// indexSuffixes are the files that are derived from a segment's batches.
var indexSuffixes = []string{indexSuffix, timeIndexSuffix, abortsSuffix}

// swap replaces a group's sources with its new segment, on the disk and in the log.
func (l *Log) swap(g *cleanedGroup) error {
	if err := l.completeSeals(g.last().next); err != nil {
		return err
	}
	if err := l.renameGroup(g, cleanedSuffix, swapSuffix); err != nil {
		return err
	}
	// Readers first: the names of the files that they use must not change. The new segment stays open under its .swap name
	// until it has its own.
	s, err := l.replace(g)
	if err != nil {
		return err
	}
	for _, old := range g.sources {
		if err := l.doom(old.segment); err != nil {
			return err
		}
	}
	if err := l.fsys.SyncDir(l.dir); err != nil {
		return err
	}
	if err := l.renameGroup(g, swapSuffix, ""); err != nil {
		return err
	}
	s.unpinIndex()
	s.unpin()
	if err := l.removeStraySnapshots(); err != nil {
		return err
	}
	return l.settle()
}

// renameGroup durably changes the last suffix of a group's files.
func (l *Log) renameGroup(g *cleanedGroup, from, to string) error {
	if g.aborts.index.stored {
		if err := l.renameDurably(g.path(abortsSuffix+from), g.path(abortsSuffix+to)); err != nil {
			return err
		}
	}
	for _, suffix := range segmentSuffixes {
		if err := l.fsys.Rename(g.path(suffix+from), g.path(suffix+to)); err != nil {
			return err
		}
	}
	return l.fsys.SyncDir(l.dir)
}

func (l *Log) renameDurably(from, to string) error {
	if err := l.fsys.Rename(from, to); err != nil {
		return err
	}
	return l.fsys.SyncDir(l.dir)
}

// replace puts a group's new segment into the view. Readers keep what they have of the old ones.
func (l *Log) replace(g *cleanedGroup) (*segment, error) {
	s := l.newSegment(g.extent.base)
	if err := s.pinFile(s.path(logSuffix+swapSuffix), os.O_RDONLY); err != nil {
		return nil, err
	}
	size, err := s.file().Size()
	if err == nil && size != g.extent.size {
		err = fmt.Errorf("compacted segment %d has %d bytes, %d were written", s.base, size, g.extent.size)
	}
	if err != nil {
		s.drop()
		return nil, err
	}
	s.size, s.next, s.openedMs = size, g.last().next, g.sources[0].openedMs
	s.maxTS, s.maxTSOffset = g.extent.maxTS, g.extent.maxTSOffset
	s.aborts = g.aborts.index
	s.loaded.Store(g.indexes)
	at := slices.Index(l.segments, g.sources[0].segment)
	l.segments = slices.Concat(l.segments[:at], []*segment{s}, l.segments[at+len(g.sources):])
	l.publish(true)
	for _, old := range g.sources {
		old.drop()
	}
	return s, nil
}

// finishSwaps does what is left of an exchange of compacted segments that a crash cut short, Kafka's exchanges
// included, whose cleaner also splits segments so. names are those of the directory; it returns them as they are then.
func (l *Log) finishSwaps(names []string, rec *Recovery) ([]string, error) {
	firstCleaned := ident.Offset(-1)
	var swaps []ident.Offset
	left := map[string]bool{}
	for _, name := range names {
		left[name] = true
		if base, ok := parseFileName(name, logSuffix+cleanedSuffix); ok && firstCleaned < 0 {
			firstCleaned = base
		}
		if base, ok := parseFileName(name, logSuffix+swapSuffix); ok {
			swaps = append(swaps, base)
		}
	}
	remove := func(name string) error {
		delete(left, name)
		return l.fsys.Remove(filepath.Join(l.dir, name))
	}
	var whole []ident.Offset
	for _, base := range swaps {
		name := fileName(base, logSuffix+swapSuffix)
		if firstCleaned >= 0 && base >= firstCleaned {
			rec.note("removed %s, left by an incomplete compaction", name)
			if err := remove(name); err != nil {
				return nil, err
			}
			continue
		}
		end, wrong, err := l.verifySwap(base)
		if err != nil {
			return nil, err
		}
		if wrong != nil && left[fileName(base, logSuffix)] {
			// The old segments go one after the other, the first one first: all of them are there still.
			rec.note("removed corrupt compaction output %s and kept the original segments: %v", name, wrong)
			if err := remove(name); err != nil {
				return nil, err
			}
			continue
		}
		if wrong != nil {
			// Nothing but it has these records. Without its index it is checked when it is opened, at whichever start.
			rec.note("compaction output %s is corrupt, and the original segments are already deleted: %v", name, wrong)
			for _, suffix := range segmentSuffixes[:2] {
				if index := fileName(base, suffix+swapSuffix); left[index] {
					if err := remove(index); err != nil {
						return nil, err
					}
				}
			}
		}
		l.exchanged = max(l.exchanged, end)
		// Once the first old segment is gone, the abort index under its name is the new one, or the new one will replace it.
		newAborts := ""
		if !left[fileName(base, logSuffix)] {
			newAborts = fileName(base, abortsSuffix)
		}
		for _, old := range names {
			stem, ok := segmentFile(old)
			if !ok || !left[old] || stem < base || stem >= max(end, base+1) || old == newAborts {
				continue
			}
			if err := remove(old); err != nil {
				return nil, err
			}
		}
		rec.note("finished the compaction of segment %d, which now extends to offset %d", base, end)
		whole = append(whole, base)
	}
	if len(whole) > 0 {
		// An old segment that came back beside the new one would be its contradiction.
		if err := l.fsys.SyncDir(l.dir); err != nil {
			return nil, err
		}
	}
	for _, base := range whole {
		for _, suffix := range append(slices.Clip(indexSuffixes), logSuffix) {
			from, to := fileName(base, suffix+swapSuffix), fileName(base, suffix)
			if !left[from] {
				continue
			}
			rename := l.fsys.Rename
			if suffix == abortsSuffix {
				rename = l.renameDurably
			}
			if err := rename(filepath.Join(l.dir, from), filepath.Join(l.dir, to)); err != nil {
				return nil, err
			}
			delete(left, from)
			left[to] = true
		}
	}
	if len(swaps) > 0 {
		if err := l.fsys.SyncDir(l.dir); err != nil {
			return nil, err
		}
	}
	return slices.Sorted(maps.Keys(left)), nil
}

// segmentFile returns the base offset of a segment that a file belongs to.
func segmentFile(name string) (ident.Offset, bool) {
	for _, suffix := range []string{logSuffix, indexSuffix, timeIndexSuffix, abortsSuffix} {
		if base, ok := parseFileName(name, suffix); ok {
			return base, true
		}
	}
	return 0, false
}

// verifySwap checks all of a compacted segment that is to replace others, and returns the offset behind its last batch
// that is whole, and what is wrong with those that are not.
func (l *Log) verifySwap(base ident.Offset) (end ident.Offset, wrong, err error) {
	f, err := l.cfg.Files.open(nil, l.fsys, filepath.Join(l.dir, fileName(base, logSuffix+swapSuffix)), os.O_RDONLY)
	if err != nil {
		return 0, nil, err
	}
	defer f.release()
	size, err := f.file.Size()
	if err != nil {
		return 0, nil, err
	}
	c := checker{f: f.file, base: base, size: size, limit: noOffset, gaps: true, following: ident.UnknownEpoch, start: l.cfg.StartOffset, next: base, epoch: ident.UnknownEpoch}
	end = base
	for c.pos < size {
		h, damage, err := c.step()
		switch {
		case err != nil:
			return 0, nil, err
		case damage != nil:
			wrong = damage.err
		default:
			end = h.NextOffset()
		}
	}
	return end, wrong, nil
}

// isLeftover says whether a file is one that a start removes.
func isLeftover(name string) bool {
	return strings.HasSuffix(name, deletedSuffix) || strings.HasSuffix(name, cleanedSuffix) ||
		strings.HasSuffix(name, swapSuffix) || strings.HasSuffix(name, swapSuffix+tempSuffix) ||
		name == TombstoneCheckpointFile+tempSuffix || name == EpochCheckpointFile+tempSuffix ||
		name == nextSegmentFile || name == SegmentCheckpointFile+tempSuffix || name == DamageCheckpointFile+tempSuffix
}
