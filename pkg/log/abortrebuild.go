package log

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// AbortsIndexedFile is an empty file which records that Config.IndexAborts has been carried out for a log. Its suffix makes
// an earlier release remove it as a leftover, so that the log is indexed again after a rollback.
const AbortsIndexedFile = "aborts-indexed" + deletedSuffix

// abortIndexError reports that a segment's abort index cannot be read.
type abortIndexError struct {
	segment *segment
	err     error
}

func (e *abortIndexError) Error() string {
	return fmt.Sprintf("read %s: %v", e.segment.path(abortsSuffix), e.err)
}

func (e *abortIndexError) Unwrap() error { return e.err }

// isBrokenIndex tells a corrupt or missing file from a disk that fails.
func isBrokenIndex(err error) bool {
	return errors.Is(err, errAbortIndexWrong) || errors.Is(err, fs.ErrNotExist)
}

// repairAborts rebuilds an index that has become unreadable while the log was open. An error poisons the log.
func (l *Log) repairAborts(s *segment) error {
	s.aborts = abortIndex{stored: true, stale: true}
	if run := l.compactor.run; run != nil {
		run.overtaken.Store(true) // it may have copied the broken entries
	}
	err := l.completeSeals(l.active().base)
	if err == nil {
		err = l.examineAnd(func() error { return l.rebuildProducers(nil) })
	}
	if err == nil {
		err = l.fsys.SyncDir(l.dir)
	}
	if err != nil {
		return l.poison("rebuild the abort index", err)
	}
	l.producers.transactions.forgottenMarker = l.active().next - 1 // a snapshot has no offsets of markers
	return nil
}

// loadAbortIndexes decides for Open which indexes its replay rebuilds. Open calls done once those are durable.
func (l *Log) loadAbortIndexes(clean bool, rec *Recovery) (done func() error, err error) {
	all, err := l.needsIndexing()
	if err != nil {
		return nil, err
	}
	var checksums map[ident.Offset]uint32
	if clean { // after a crash, the file describes an earlier state
		if checksums, err = l.readAbortChecksums(); err != nil {
			return nil, err
		}
	}
	var unindexed []*segment
	for _, s := range l.segments {
		// As in Kafka, deleting the offset index has the abort index rebuilt too, whose own absence means nothing.
		if s.aborts.unindexed && (clean || s.next < l.scanPoint) { // recovery has scanned the others
			unindexed = append(unindexed, s)
		} else if !all {
			if err := s.loadAborts(checksums, rec); err != nil {
				return nil, err
			}
			continue
		}
		s.aborts.stale = true
	}
	return func() error {
		for _, s := range unindexed { // or every start would repeat the replay
			if x, err := s.index(s.size); err == nil && s != l.active() {
				if err := s.writeIndexFiles(x); err != nil {
					return err
				}
			}
		}
		if !all {
			return nil
		}
		return vfs.WriteFile(l.fsys, filepath.Join(l.dir, AbortsIndexedFile), nil, false)
	}, nil
}

func (l *Log) needsIndexing() (bool, error) {
	if !l.cfg.IndexAborts {
		return false, nil
	}
	_, err := l.fsys.Stat(filepath.Join(l.dir, AbortsIndexedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	return false, err
}

// loadAborts counts the entries of a file as far as they fit the segment, and makes the index stale if any is left. One that
// recovery has made stale may be torn. It keeps its entries only if the segment is corrupt, because a replay could then miss
// their markers.
func (s *segment) loadAborts(checksums map[ident.Offset]uint32, rec *Recovery) (err error) {
	x := &s.aborts
	if x.stale && len(s.damage()) == 0 {
		return nil
	}
	checksum, complete := uint32(0), true
	if x.stored {
		if checksum, complete, err = s.scanAborts(); err != nil {
			return err
		}
	}
	if want, known := checksums[s.base]; known && want != checksum {
		rec.note("rebuilding the abort index of segment %d, which has changed since the shutdown", s.base)
		x.blocks, x.stale = nil, true
	} else if !complete && !x.stale {
		rec.note("rebuilding the abort index of segment %d, which is malformed from byte %d", s.base, x.blocks.bytes())
		x.stale = true
	}
	return nil
}

// scanAborts counts the file's entries up to the first that is malformed or whose marker is not in the segment. complete reports
// that there is no such entry. The checksum is that of the whole file.
func (s *segment) scanAborts() (checksum uint32, complete bool, err error) {
	f, err := s.fsys.OpenFile(s.path(abortsSuffix), os.O_RDONLY, 0)
	if err != nil {
		return 0, false, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return 0, false, err
	}
	x, buf := &s.aborts, make([]byte, min(size, abortBlockBytes))
	complete = true
	for pos := int64(0); pos < size; pos += int64(len(buf)) {
		buf = buf[:min(size-pos, abortBlockBytes)]
		if err := readFull(f, buf, pos); err != nil {
			return 0, false, err
		}
		checksum = crc32.Update(checksum, crc32.IEEETable, buf)
		for entry := range slices.Chunk(buf, abortEntryBytes) {
			if complete = complete && isAbortEntry(entry, max(s.base, x.blocks.last().lastMarker+1), s.next); complete {
				x.blocks = x.blocks.with(decodeAbort(entry), entry)
			}
		}
	}
	return checksum, complete, nil
}

// isAbortEntry reports whether an entry is well-formed and has a marker from one offset up to another.
func isAbortEntry(entry []byte, from, below ident.Offset) bool {
	if len(entry) < abortEntryBytes || entry[0] != 0 || entry[1] != 0 {
		return false
	}
	c := decodeAbort(entry)
	return c.producerID >= 0 && c.first >= 0 && c.first <= c.marker && c.stableAfter <= c.marker+1 && c.marker >= max(from, 1) && c.marker < below
}

// copyTrusted starts a stale index's replacement with the entries that stay.
func (w *abortWriter) copyTrusted() error {
	if x := &w.segment.aborts; x.stale {
		return w.segment.eachAbort(x.blocks, w.add)
	}
	return nil
}

// lostAborts returns the entries whose markers are corrupt. A replay must end their transactions nonetheless, or those would
// take the outcomes of their producers' next ones.
func (s *segment) lostAborts() (lost []completion, err error) {
	damage := s.damage()
	if len(damage) == 0 {
		return nil, nil
	}
	err = s.eachAbort(s.aborts.blocks, func(c completion) error {
		if slices.ContainsFunc(damage, func(b bad) bool { return b.from <= c.marker && c.marker < b.to }) {
			lost = append(lost, c)
		}
		return nil
	})
	if isBrokenIndex(err) { // the next lookup has it rebuilt
		err = nil
	}
	return lost, err
}

// install makes the result of a replay the segment's index. The caller syncs the directory.
func (w *abortWriter) install() (err error) {
	s := w.segment
	if len(w.index.blocks) > 0 {
		if err = w.finish(); err == nil {
			err = s.fsys.Rename(w.path(), s.path(abortsSuffix))
		}
	} else if s.aborts.stored {
		err = removeIfThere(s.fsys, s.path(abortsSuffix))
	}
	if err == nil {
		s.aborts, w.index = w.index, abortIndex{}
	}
	return err
}
