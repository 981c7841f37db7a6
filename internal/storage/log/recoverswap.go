package log

import (
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// finishSwaps completes the swaps of compacted segments that a crash has interrupted, including those of Kafka's
// cleaner, which also splits segments that way. It takes the directory's file names and returns the new ones. swap.go,
// split.go and repairswap.go describe the steps.
func (r *recovery) finishSwaps(names []string) ([]string, error) {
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
		return r.fsys.Remove(filepath.Join(r.dir, name))
	}
	var complete []ident.Offset
	for _, base := range swaps {
		name := logfile.Name(base, logSuffix+swapSuffix)
		if firstCleaned >= 0 && base >= firstCleaned {
			r.report.note("removed %s, left by an incomplete compaction", name)
			if err := remove(name); err != nil {
				return nil, err
			}
			continue
		}
		end, wrong, err := r.verifySwap(base)
		if err != nil {
			return nil, err
		}
		source, cut, err := r.unfinishedSplit(slices.Sorted(maps.Keys(left)), base)
		if err == nil && source != nil && wrong == nil {
			err = r.finishSplit(source, cut, left)
		}
		if err != nil {
			return nil, err
		}
		if wrong != nil && (source != nil || left[logfile.Name(base, logSuffix)]) {
			// The old segments are removed in order, and the first one still exists, so all of them do.
			r.report.note("removed corrupt compaction output %s and kept the original segments: %v", name, wrong)
			if err := remove(name); err != nil {
				return nil, err
			}
			continue
		}
		if wrong != nil {
			// It is the only copy of these records. Without its index, this or a later start examines it.
			r.report.note("compaction output %s is corrupt, and the original segments are already deleted: %v",
				name, wrong)
			for _, suffix := range segmentSuffixes[:2] {
				if index := logfile.Name(base, suffix+swapSuffix); left[index] {
					if err := remove(index); err != nil {
						return nil, err
					}
				}
			}
		}
		r.exchanged = max(r.exchanged, end)
		// Once the first old segment is gone, the abort index under its name is the new one, or the new one will
		// replace it.
		newAborts := ""
		if !left[logfile.Name(base, logSuffix)] {
			newAborts = logfile.Name(base, abortsSuffix)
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
		r.report.note("finished the compaction of segment %d, which now extends to offset %d", base, end)
		complete = append(complete, base)
	}
	if len(complete) > 0 {
		// An old segment that reappeared after a crash would overlap the new one.
		if err := r.fsys.SyncDir(r.dir); err != nil {
			return nil, err
		}
	}
	for _, base := range complete {
		for _, suffix := range append(slices.Clip(indexSuffixes), logSuffix) {
			from, to := logfile.Name(base, suffix+swapSuffix), logfile.Name(base, suffix)
			if !left[from] {
				continue
			}
			rename := r.fsys.Rename
			if suffix == abortsSuffix {
				rename = r.renameDurably
			}
			if err := rename(filepath.Join(r.dir, from), filepath.Join(r.dir, to)); err != nil {
				return nil, err
			}
			delete(left, from)
			left[to] = true
		}
	}
	if len(swaps) > 0 {
		if err := r.fsys.SyncDir(r.dir); err != nil {
			return nil, err
		}
	}
	return slices.Sorted(maps.Keys(left)), nil
}

// verifySwap checks a compacted segment. It returns the offset after its last intact batch, and the fault of the last
// corrupt one.
func (r *recovery) verifySwap(base ident.Offset) (end ident.Offset, wrong, err error) {
	f, err := r.cfg.Files.open(nil, r.fsys, filepath.Join(r.dir, logfile.Name(base, logSuffix+swapSuffix)), os.O_RDONLY)
	if err != nil {
		return 0, nil, err
	}
	defer f.release()
	c, err := r.looseChecker(f.file, base)
	if err != nil {
		return 0, nil, err
	}
	end = base
	for c.pos < c.size {
		h, corrupt, err := c.step()
		switch {
		case err != nil:
			return 0, nil, err
		case corrupt != nil:
			wrong = corrupt.err
		default:
			end = h.NextOffset()
		}
	}
	return end, wrong, nil
}

// looseChecker returns a checker for a segment whose neighbours and leader epochs are not known yet.
func (r *recovery) looseChecker(f vfs.File, base ident.Offset) (checker, error) {
	size, err := f.Size()
	return checker{
		f: f, base: base, size: size, limit: noOffset, gaps: true, following: ident.UnknownEpoch,
		start: r.cfg.StartOffset, next: base, epoch: ident.UnknownEpoch,
	}, err
}
