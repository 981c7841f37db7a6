package log

import (
	"container/list"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// segment is a file of batches and its indexes. The fields up to gone, and the loaded index, may be used concurrently
// with the owner. Readers get the size and end offset from the view.
type segment struct {
	fsys     vfs.FS
	files    *Files
	dir      string
	base     ident.Offset
	interval int64 // Settings.IndexIntervalBytes when it was opened
	// pinned is the writable file of a segment that is active, is being written or has unsynced bytes. The handles that
	// Files opens are read-only.
	pinned atomic.Pointer[handle]
	// gone is set once the segment has left the view. Its files may then be deleted, or belong to another segment.
	gone atomic.Bool

	opened                  atomic.Int32  // counts its open handles
	cachedFile, cachedIndex *list.Element // its entries in Files

	size        int64
	next        ident.Offset // the offset after the last batch
	maxTS       int64        // largest timestamp of a batch, -1 when there is none
	maxTSOffset ident.Offset // last offset of the first batch that has it
	firstTS     int64        // timestamp of the first batch, when firstKnown
	openedMs    int64        // Config.WallMillis when it was opened
	writtenBack int64        // the position up to which writeback was started
	sinceIndex  int64        // bytes since the last index entry
	firstKnown  bool
	dirty       bool // the file has unsynced bytes
	indexDirty  bool // the index files have unsynced bytes

	bad atomic.Pointer[[]bad] // the known corrupt ranges in order, or nil

	times  recordTimes
	aborts abortindex.Index

	loadMu sync.Mutex
	loaded atomic.Pointer[indexes] // nil until a sealed segment is first read
}

func (s *segment) path(suffix string) string {
	return filepath.Join(s.dir, logfile.Name(s.base, suffix))
}

// create creates the segment's file. It overwrites any leftover of a crash, which Open has found to be unneeded.
func (s *segment) create() error { return s.pinWith(os.O_RDWR | os.O_CREATE | os.O_TRUNC) }

// pin opens the segment's file for the owner, who may then write it, until unpin.
func (s *segment) pin() error {
	if s.pinned.Load() != nil {
		return nil
	}
	return s.pinWith(os.O_RDWR)
}

func (s *segment) pinWith(flag int) error { return s.pinFile(s.path(logSuffix), flag) }

func (s *segment) pinFile(name string, flag int) error {
	h, err := s.files.open(s, s.fsys, name, flag)
	if err == nil {
		s.pinned.Store(h)
	}
	return err
}

// unused reports whether the segment has no open handle.
func (s *segment) unused() bool { return s.opened.Load() == 0 }

// unpin gives the file to Files, once all of it is durable and nothing more will be written.
func (s *segment) unpin() {
	if h := s.pinned.Load(); h != nil {
		s.files.keep(s, h)
		s.pinned.Store(nil)
	}
}

// file is the file of a pinned segment. It belongs to the owner.
func (s *segment) file() vfs.File { return s.pinned.Load().file }

// drop closes the segment's file once it has no reader. The segment must have left the view.
func (s *segment) drop() {
	s.gone.Store(true)
	if h := s.pinned.Swap(nil); h != nil {
		h.release()
	}
	s.files.forget(s)
}

// acquire returns the segment's file, which the caller releases, or errSegmentGone if the segment was dropped. It may
// run concurrently with the owner.
func (s *segment) acquire() (*handle, error) {
	if h := s.pinned.Load(); h != nil && h.acquire() {
		return h, nil
	}
	return s.files.acquire(s)
}

// note adds the batch at pos to the segment's extent and indexes. As in Kafka, the first batch that begins more than
// the interval after the last entry gets an entry.
func (s *segment) note(x *indexes, h batch.Header, pos int64) {
	if ts := largestOf(h); ts > s.maxTS {
		s.maxTS, s.maxTSOffset = ts, h.LastOffset()
	}
	if s.sinceIndex > s.interval {
		x.addOffset(offsetEntry{relative(s.base, h.LastOffset()), uint32(pos)})
		s.noteMaxTimestamp(x)
		s.sinceIndex = 0
	}
	s.sinceIndex += int64(h.Size())
	s.size = pos + int64(h.Size())
	s.next = h.NextOffset()
}

// largestOf returns the largest timestamp of a batch's records. A batch that compaction has emptied has none, although
// its header keeps the original value.
func largestOf(h batch.Header) int64 {
	if h.NumRecords == 0 {
		return -1
	}
	return h.MaxTimestamp
}

func (s *segment) noteMaxTimestamp(x *indexes) {
	if s.maxTS >= 0 {
		x.addTime(timeEntry{s.maxTS, relative(s.base, s.maxTSOffset)})
	}
}

// writeIndexes writes both index files of a sealed segment. They are durable with the next flush; if a crash loses them
// earlier, they are rebuilt.
func (s *segment) writeIndexes() error {
	x := s.loaded.Load()
	s.noteMaxTimestamp(x)
	s.indexDirty = true
	return s.writeIndexFiles(x)
}

func (s *segment) writeIndexFiles(x *indexes) error {
	if err := vfs.WriteFile(s.fsys, s.path(indexSuffix), x.encodeOffsets(), false); err != nil {
		return err
	}
	return vfs.WriteFile(s.fsys, s.path(timeIndexSuffix), x.encodeTimes(), false)
}

// cutFile durably truncates a sealed segment's file. It removes the indexes first, so that a start after a crash rebuilds
// them and the abort index.
func (s *segment) cutFile(size int64) error {
	for _, suffix := range []string{indexSuffix, timeIndexSuffix} {
		if err := logfile.RemoveIfThere(s.fsys, s.path(suffix)); err != nil {
			return err
		}
	}
	if err := s.fsys.SyncDir(s.dir); err != nil {
		return err
	}
	f, err := s.fsys.OpenFile(s.path(logSuffix), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	if err = f.Truncate(size); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// readIndexes reads both index files.
func (s *segment) readIndexes(size int64) (*indexes, error) {
	raw, err := vfs.ReadFile(s.fsys, s.path(indexSuffix))
	if err != nil {
		return nil, err
	}
	offsets, err := decodeOffsets(raw, size)
	if err != nil {
		return nil, err
	}
	if raw, err = vfs.ReadFile(s.fsys, s.path(timeIndexSuffix)); err != nil {
		return nil, err
	}
	times, err := decodeTimes(raw)
	if err != nil {
		return nil, err
	}
	return newIndexes(offsets, times), nil
}

// index returns the indexes of a segment of this size, and reads or rebuilds them on first use. It may run concurrently
// with the owner.
func (s *segment) index(size int64) (*indexes, error) {
	if x := s.loaded.Load(); x != nil {
		if s.pinned.Load() == nil {
			s.files.touchIndex(s)
		}
		return x, nil
	}
	s.loadMu.Lock()
	defer s.loadMu.Unlock()
	if x := s.loaded.Load(); x != nil {
		return x, nil
	}
	x, err := s.readIndexes(size)
	if s.gone.Load() {
		return nil, errSegmentGone // what was read may be another segment's
	}
	if err != nil || size > s.interval && len(*x.offsets.Load()) == 0 {
		// Rebuild unusable index files from the batches. An index without entries is rebuilt too: either the segment is
		// small, or the file has lost its content.
		if x, err = s.scanIndexes(size); err != nil {
			return nil, err
		}
	}
	s.loaded.Store(x)
	s.files.keepIndex(s, x)
	return x, nil
}

// pinIndex returns the segment's index for the owner to change, and prevents its eviction.
func (s *segment) pinIndex() (*indexes, error) {
	x, err := s.index(s.size)
	if err != nil {
		return nil, err
	}
	s.loadMu.Lock()
	defer s.loadMu.Unlock()
	s.files.forgetIndex(s)
	s.loaded.Store(x) // it may have been dropped, and loaded again, since
	return x, nil
}

// replaceIndex replaces an index that has proved wrong.
func (s *segment) replaceIndex(x *indexes) {
	s.loadMu.Lock()
	defer s.loadMu.Unlock()
	counted := s.files.forgetIndex(s)
	s.loaded.Store(x)
	if counted || s.pinned.Load() == nil {
		s.files.keepIndex(s, x)
	}
}

// unpinIndex lets the index be dropped, once its files are written.
func (s *segment) unpinIndex() { s.files.keepIndex(s, s.loaded.Load()) }

// scanIndexes builds the indexes from the batch headers.
func (s *segment) scanIndexes(size int64) (*indexes, error) {
	f, err := s.acquire()
	if err != nil {
		return nil, err
	}
	defer f.release()
	shadow := &segment{base: s.base, maxTS: -1, interval: s.interval}
	x := newIndexes(nil, nil)
	if err := s.eachHeader(f.file, 0, size, func(h batch.Header, pos int64) (bool, error) {
		shadow.note(x, h, pos)
		return true, nil
	}); err != nil {
		return nil, err
	}
	shadow.noteMaxTimestamp(x)
	return x, nil
}

// loadTail sets the segment's extent from its indexes and the batches after their last entries. It returns
// errIndexWrong if the last time entry matches no batch.
func (s *segment) loadTail(f vfs.File, x *indexes) error {
	s.maxTS, s.maxTSOffset, s.next, s.sinceIndex = -1, 0, s.base, 0
	from, last := int64(0), lastTime(x, s.base, math.MaxInt64)
	if last.known {
		s.maxTS, s.maxTSOffset = last.ts, s.base+ident.Offset(last.rel)
		from = x.floor(last.rel)
	}
	lastEntry := int64(0)
	if offsets := *x.offsets.Load(); len(offsets) > 0 {
		lastEntry = int64(offsets[len(offsets)-1].pos)
		from = min(from, lastEntry)
	}
	if err := s.eachHeader(f, from, s.size, func(h batch.Header, pos int64) (bool, error) {
		if h.BaseOffset < s.next || !s.fits(h) {
			return false, fmt.Errorf("%s at %d: %w: base offset %d after offset %d",
				f.Name(), pos, batch.ErrCorrupt, h.BaseOffset, s.next)
		}
		last.meet(s.base, h)
		if ts := largestOf(h); ts > s.maxTS {
			s.maxTS, s.maxTSOffset = ts, h.LastOffset()
		}
		s.next = h.NextOffset()
		return true, nil
	}); err != nil {
		return err
	}
	s.sinceIndex = s.size - lastEntry
	return last.err()
}

// segmentView is a segment with the extent that it had at one time, for use without the lock.
type segmentView struct {
	*segment
	size int64
	next ident.Offset
}

// errSegmentGone reports that a segment of a view has been dropped since.
var errSegmentGone = errors.New("segment was deleted")

// hasRecords reports whether the segment has a record, or a Placeholder for one. Compaction may have emptied all batches.
func (s *segment) hasRecords() (bool, error) {
	file, err := s.acquire()
	if err != nil {
		return false, err
	}
	defer file.release()
	some := false
	err = s.eachHeader(file.file, 0, s.size, func(h batch.Header, _ int64) (bool, error) {
		some = h.NumRecords > 0 || isPlaceholder(h)
		return !some, nil
	})
	return some, err
}
