package log

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// makeDir durably creates a directory and its parents.
func makeDir(fsys vfs.FS, dir string) error {
	if _, err := fsys.Stat(dir); err == nil {
		return nil
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(filepath.Clean(dir))
	if err := makeDir(fsys, parent); err != nil {
		return err
	}
	if err := fsys.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return fsys.SyncDir(parent)
}

// list records the segments and producer snapshots without opening them, and removes the leftovers of a crash. unused
// is set if the directory has no file of a log.
func (r *recovery) list() (unused bool, err error) {
	entries, err := r.fsys.ReadDir(r.dir)
	if err != nil {
		return false, err
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if names, err = r.finishSwaps(names); err != nil {
		return false, err
	}
	if slices.Contains(names, AbortChecksumsFile) {
		if err := r.loadAbortChecksums(); err != nil {
			return false, err
		}
	}
	r.spliced = offsetMark{log: r.store, kind: splicedMark}
	for _, mark := range []*offsetMark{&r.decided, &r.gaps.contiguous, &r.replayer.skipped, &r.spliced, &r.corruption.guessed} {
		if err := mark.load(names); err != nil {
			return false, err
		}
	}
	var bases []ident.Offset
	for _, name := range names {
		if base, ok := parseFileName(name, logSuffix); ok {
			bases = append(bases, base)
		} else if o, ok := parseFileName(name, snapshotSuffix); ok {
			r.producers.FoundSnapshot(o)
		}
	}
	for _, base := range bases {
		s := r.newSegment(base)
		info, err := r.fsys.Stat(s.path(logSuffix))
		if err != nil {
			return false, err
		}
		s.size = info.Size()
		if _, stored := slices.BinarySearch(names, logfile.Name(base, abortsSuffix)); stored {
			s.aborts.MarkStored()
		}
		if _, indexed := slices.BinarySearch(names, logfile.Name(base, indexSuffix)); !indexed {
			r.unindexed[s] = true
		}
		r.segments = append(r.segments, s)
	}
	for i, s := range r.segments[:max(0, len(r.segments)-1)] {
		s.next = r.segments[i+1].base
	}
	if err := r.markFirstMissing(names); err != nil {
		return false, err
	}
	for _, name := range names {
		base, ofSegment := segmentFile(name)
		_, hasLog := slices.BinarySearch(bases, base)
		if isLeftover(name) || ofSegment && !hasLog {
			if err := r.fsys.Remove(filepath.Join(r.dir, name)); err != nil {
				return false, err
			}
			if !strings.HasSuffix(name, deletedSuffix) && name != nextSegmentFile { // any crash can leave these
				r.report.note("removed leftover file %s", name)
			}
		}
	}
	return len(entries) == 0 || len(entries) == 1 && entries[0].Name() == PartitionMetadataFile, nil
}

// isLeftover reports whether a start removes a file.
func isLeftover(name string) bool {
	if name == AbortsIndexedFile || name == AbortChecksumsFile || IsMark(name) {
		return false
	}
	return strings.HasSuffix(name, deletedSuffix) || strings.HasSuffix(name, cleanedSuffix) ||
		strings.HasSuffix(name, swapSuffix) || strings.HasSuffix(name, swapSuffix+tempSuffix) ||
		name == TombstoneCheckpointFile+tempSuffix || name == EpochCheckpointFile+tempSuffix ||
		name == nextSegmentFile || name == SegmentCheckpointFile+tempSuffix || name == DamageCheckpointFile+tempSuffix
}

// RecoveryBytes returns how many bytes Open would have to verify after an unclean shutdown: the size of the segments
// from the recovery point on, or 0 if the directory is missing.
func RecoveryBytes(fsys vfs.FS, dir string, recoveryPoint ident.Offset) (int64, error) {
	entries, err := fsys.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	var bases []ident.Offset
	for _, e := range entries {
		if base, ok := parseFileName(e.Name(), logSuffix); ok {
			bases = append(bases, base)
		}
	}
	total := int64(0)
	for i, base := range bases {
		if i < len(bases)-1 && bases[i+1] < recoveryPoint {
			continue // as firstToScan
		}
		info, err := fsys.Stat(filepath.Join(dir, logfile.Name(base, logSuffix)))
		if err != nil {
			return total, err
		}
		total += info.Size()
	}
	return total, nil
}

// LacksSegments reports whether something other than the log has removed all segments from its directory. A crash
// during TruncateFully also leaves none, but their renamed files and a recovery point of 0.
func LacksSegments(fsys vfs.FS, dir string, recoveryPoint ident.Offset) (bool, error) {
	entries, err := fsys.ReadDir(dir)
	return err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		name := e.Name()
		return strings.Contains(name, logSuffix) && (recoveryPoint == 0 || !strings.HasSuffix(name, deletedSuffix))
	}), err
}
