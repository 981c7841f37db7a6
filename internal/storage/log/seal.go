package log

import (
	"sync"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// seal has the pending files of a sealed segment: its indexes, and the producer snapshot at its end. Background
// maintenance or the segment's flush writes them, whichever comes first.
type seal struct {
	segment  *segment
	indexes  *indexes
	snapshot string // a path; empty if the snapshot is already written
	content  []byte

	mu        sync.Mutex
	done      bool
	cancelled bool
	err       error
}

// write writes the files once. They are durable with the next flush; if a crash loses them earlier, they are rebuilt.
func (s *seal) write() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.done {
		s.done = true
		s.err = s.writeFiles()
	}
	return s.err
}

func (s *seal) writeFiles() error {
	if err := s.segment.writeIndexFiles(s.indexes); err != nil {
		return err
	}
	if s.snapshot == "" {
		return nil
	}
	return vfs.WriteFile(s.segment.fsys, s.snapshot, s.content, false)
}

// cancel prevents any later write, because the segment is being removed or becomes active again.
func (s *seal) cancel() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.done = true
	s.cancelled = true
}

func (s *seal) state() (done, cancelled bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.done, s.cancelled
}

// sealQueue owns the seals whose files are not written yet. The owner's lock guards it.
//
// Invariant: a seal is written or cancelled before its segment is replaced, truncated or removed. A late write would
// otherwise overwrite the files of another segment.
type sealQueue struct {
	*store

	pending []*seal // in offset order
}

// add queues the files of the active segment, which gets no more batches.
func (q *sealQueue) add(s *segment) {
	x := s.loaded.Load()
	s.noteMaxTimestamp(x)
	s.indexDirty = true
	p := &seal{segment: s, indexes: x}
	if q.producers.NoteSnapshot(s.next) {
		p.snapshot = q.producers.SnapshotPath(s.next)
		p.content = q.producers.Encode()
	}
	q.pending = append(q.pending, p)
}

// complete writes the pending files of the segments below an offset.
func (q *sealQueue) complete(below ident.Offset) error {
	for _, p := range q.pending {
		if p.segment.base >= below {
			break
		}
		q.dirDirty = true
		if err := p.write(); err != nil {
			return q.poison("write index", err)
		}
	}
	q.collect()
	return nil
}

// cancel drops the pending files of the segments at or above an offset. The caller must forget their producer
// snapshots, which are never written.
func (q *sealQueue) cancel(from ident.Offset) {
	for _, p := range q.pending {
		if p.segment.base >= from {
			p.cancel()
		}
	}
	q.collect()
}

// collect drops the seals that are written. Their indexes can be reloaded, so they need not stay in memory.
func (q *sealQueue) collect() {
	kept := q.pending[:0]
	for _, p := range q.pending {
		switch done, cancelled := p.state(); {
		case !done:
			kept = append(kept, p)
		case !cancelled && p.err == nil && !p.segment.gone.Load():
			p.segment.unpinIndex()
		}
	}
	clear(q.pending[len(kept):])
	q.pending = kept
}
