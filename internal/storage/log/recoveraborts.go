package log

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// AbortsIndexedFile is an empty file which records that Config.IndexAborts has been carried out for a log. Its suffix
// makes an earlier release remove it as a leftover, so that the log is indexed again after a rollback.
const AbortsIndexedFile = "aborts-indexed" + deletedSuffix

// loadAbortIndexes decides which indexes the replay rebuilds.
func (r *recovery) loadAbortIndexes(clean bool) (err error) {
	r.indexAll, err = r.needsIndexing()
	if err != nil {
		return err
	}
	checksums := abortindex.ParseChecksums([]byte(r.abortChecksums))
	for i, s := range r.segments {
		if !clean && s.next >= r.scanPoint {
			delete(checksums, s.base) // The segment was scanned, and may have grown since.
		}
		switch {
		case r.unindexed[s] && (clean || s.next < r.scanPoint): // the others were scanned
			// As in Kafka, deleting the offset index has the abort index rebuilt too, whose own absence means nothing.
			r.reindexed = append(r.reindexed, s)
			s.aborts.MarkStale()
		case r.indexAll:
			s.aborts.MarkStale()
		default:
			fault, err := s.aborts.Load(r.endOf(i), len(s.damage()) > 0, checksums)
			if err != nil {
				return err
			}
			if fault != "" {
				r.report.note("rebuilding the abort index of segment %d, which %s", s.base, fault)
			}
		}
	}
	return nil
}

// markIndexed keeps the next start from repeating the replay. The rebuilt abort indexes must be durable.
func (r *recovery) markIndexed() error {
	for _, s := range r.reindexed {
		if x, err := s.index(s.size); err == nil && s != r.active() {
			if err := s.writeIndexFiles(x); err != nil {
				return err
			}
		}
	}
	if !r.indexAll {
		return nil
	}
	return vfs.WriteFile(r.fsys, filepath.Join(r.dir, AbortsIndexedFile), nil, false)
}

func (r *recovery) needsIndexing() (bool, error) {
	if !r.cfg.IndexAborts {
		return false, nil
	}
	_, err := r.fsys.Stat(filepath.Join(r.dir, AbortsIndexedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	return false, err
}
