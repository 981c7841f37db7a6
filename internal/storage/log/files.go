package log

import (
	"container/list"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// Files caches the open files and in-memory indexes of sealed segments. All logs of a node share one (Config.Files), so
// its limits apply to the node. The least recently used entries are evicted first, but a file stays open until its
// readers release it. It is safe for concurrent use.
//
// Active segments and those with unflushed bytes are not in the cache. Their files stay open, because the kernel
// reports a failed writeback only to descriptors that were open at the time.
type Files struct {
	mu      sync.Mutex
	handles lru[*handle]
	indexes lru[*indexes]
	opened  atomic.Int64
}

// The limits for a log without Config.Files.
const (
	defaultOpenFiles  = 64
	defaultIndexBytes = 16 << 20
)

// NewFiles returns a cache with limits on the idle open files and on the bytes of indexes. It always keeps at least one
// file and one index.
func NewFiles(openFiles int, indexBytes int64) *Files {
	return &Files{
		handles: lru[*handle]{limit: int64(openFiles), drop: func(s *segment, h *handle) {
			s.cachedFile = nil
			h.release()
		}},
		indexes: lru[*indexes]{limit: indexBytes, drop: func(s *segment, _ *indexes) {
			s.cachedIndex = nil
			s.loaded.Store(nil)
		}},
	}
}

// FilesStats describes the current use of files and memory.
type FilesStats struct {
	// SegmentFiles counts the open segment files, including those of active segments and of readers.
	SegmentFiles int64
	// IndexBytes is the memory of the indexes of sealed segments.
	IndexBytes int64
}

// Stats returns the current use.
func (f *Files) Stats() FilesStats {
	f.mu.Lock()
	defer f.mu.Unlock()
	return FilesStats{SegmentFiles: f.opened.Load(), IndexBytes: f.indexes.used}
}

// handle is an open file of a segment. It is closed when the last reference is released.
type handle struct {
	file    vfs.File
	files   *Files
	segment *segment     // nil until it is assigned to a segment
	refs    atomic.Int32 // 1 for its holder, and 1 for each range that is being read
}

// acquire takes a reference, unless the file is closed already.
func (h *handle) acquire() bool {
	for {
		n := h.refs.Load()
		if n == 0 {
			return false
		}
		if h.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

func (h *handle) release() {
	switch n := h.refs.Add(-1); {
	case n == 0:
		// The error has no receiver and no consequence: everything that had to be durable was synced.
		_ = h.file.Close()
		h.files.opened.Add(-1)
		if h.segment != nil {
			h.segment.opened.Add(-1)
		}
	case n < 0:
		panic(fmt.Sprintf("log: file %s released more often than acquired", h.file.Name()))
	}
}

// open opens a segment's current or future file. The caller holds the only reference.
func (f *Files) open(s *segment, fsys vfs.FS, name string, flag int) (*handle, error) {
	file, err := fsys.OpenFile(name, flag, 0o644)
	for tries := 0; tries < 8 && (errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)); tries++ {
		if !f.closeHalf() {
			break
		}
		file, err = fsys.OpenFile(name, flag, 0o644)
	}
	if err != nil {
		return nil, err
	}
	h := &handle{file: file, files: f, segment: s}
	h.refs.Store(1)
	f.opened.Add(1)
	if s != nil {
		s.opened.Add(1)
	}
	return h, nil
}

// closeHalf closes half of the idle files, because the process has run out of descriptors. It reports whether there
// were any.
func (f *Files) closeHalf() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.handles.shrink(f.handles.used / 2)
}

// acquire returns the file of a sealed segment, which the caller releases. It returns errSegmentGone if the segment was
// dropped.
func (f *Files) acquire(s *segment) (*handle, error) {
	f.mu.Lock()
	if e := s.cachedFile; e != nil {
		h := f.handles.touch(e)
		h.refs.Add(1)
		f.mu.Unlock()
		return h, nil
	}
	f.mu.Unlock()
	h, err := f.open(s, s.fsys, s.path(logSuffix), os.O_RDONLY)
	if s.gone.Load() {
		if err == nil {
			h.release() // a file of that name may be another segment's by now
		}
		return nil, errSegmentGone
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %w", errFileMissing, err)
	}
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if e := s.cachedFile; e != nil { // another reader was faster
		h.release()
		h = f.handles.touch(e)
		h.refs.Add(1)
		return h, nil
	}
	if !s.gone.Load() {
		h.refs.Add(1)
		s.cachedFile = f.handles.add(s, h, 1)
	}
	return h, nil
}

// errFileMissing reports that a segment of the log is not in its directory.
var errFileMissing = errors.New("the segment's file is missing")

// keep takes over a reference to the handle, so that the file stays open until it is evicted.
func (f *Files) keep(s *segment, h *handle) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s.cachedFile != nil || s.gone.Load() {
		h.release()
		return
	}
	s.cachedFile = f.handles.add(s, h, 1)
}

// forget removes a dropped segment's file and index from the cache. The file closes once it has no reader.
func (f *Files) forget(s *segment) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if e := s.cachedFile; e != nil {
		s.cachedFile = nil
		f.handles.remove(e).release()
	}
	f.forgetIndexLocked(s)
}

// keepIndex adds a sealed segment's loaded index to the cache, which may evict it.
func (f *Files) keepIndex(s *segment, x *indexes) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s.cachedIndex == nil && !s.gone.Load() {
		s.cachedIndex = f.indexes.add(s, x, x.bytes())
	}
}

// touchIndex notes that an index is in use.
func (f *Files) touchIndex(s *segment) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s.cachedIndex != nil {
		f.indexes.touch(s.cachedIndex)
	}
}

// forgetIndex removes a segment's index from the cache, so that it cannot be evicted. It reports whether it was there.
func (f *Files) forgetIndex(s *segment) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.forgetIndexLocked(s)
}

func (f *Files) forgetIndexLocked(s *segment) bool {
	e := s.cachedIndex
	if e == nil {
		return false
	}
	s.cachedIndex = nil
	f.indexes.remove(e)
	return true
}

// lru holds a value for each segment, up to a limit on their total cost but at least one. It evicts the least recently
// used first.
type lru[T any] struct {
	order list.List // of *lruEntry[T], the most recently used first
	limit int64
	used  int64
	drop  func(*segment, T) // called for each evicted value
}

type lruEntry[T any] struct {
	segment *segment
	value   T
	cost    int64
}

func (c *lru[T]) add(s *segment, value T, cost int64) *list.Element {
	e := c.order.PushFront(&lruEntry[T]{s, value, cost})
	c.used += cost
	c.shrink(c.limit)
	return e
}

// shrink evicts down to a limit, but keeps one value. It reports whether it evicted any.
func (c *lru[T]) shrink(limit int64) (shrunk bool) {
	for c.used > limit && c.order.Len() > 1 {
		e := c.order.Back()
		s := e.Value.(*lruEntry[T]).segment
		c.drop(s, c.remove(e))
		shrunk = true
	}
	return shrunk
}

func (c *lru[T]) touch(e *list.Element) T {
	c.order.MoveToFront(e)
	return e.Value.(*lruEntry[T]).value
}

func (c *lru[T]) remove(e *list.Element) T {
	entry := c.order.Remove(e).(*lruEntry[T])
	c.used -= entry.cost
	return entry.value
}
