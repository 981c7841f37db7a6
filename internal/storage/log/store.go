package log

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// store is the base that all parts of a log share: its directory, its segments with their offsets and leader epochs,
// the producer state, and the first write error. The owner's lock guards it, except for view and flushed. After changing
// the segments or the log start, the caller must publish them before it removes any file (invariant 4).
type store struct {
	fsys vfs.FS
	dir  string
	cfg  Config
	err  error // see poison

	segments  []*segment // in offset order; the last is the active one; never empty
	deletions deletions
	start     ident.Offset
	decided   offsetMark   // see decideStart
	durable   ident.Offset // DurableStartOffset
	flushed   atomic.Int64
	epochs    *epoch.Table
	producers *producerstate.State
	// truncations counts them, so that a concurrent flush or scrub can discard its result.
	truncations int
	// synced is the number of leading segments that the next flush may skip. Once the log is open, only the active
	// segment gets unsynced writes, and publish resets this when an older one can become active again.
	synced int

	epochsDirty bool // the table differs from its file
	epochsStale bool // the table differs from the view's copy
	dirDirty    bool // files were created since the directory was synced

	abortChecksums string // the content of AbortChecksumsFile

	tail tail
	view atomic.Pointer[view]
}

// epochsChanged must follow each change of the leader epochs of an open log, unless leaderEpochs.checkpoint and publish(true) do.
func (st *store) epochsChanged() {
	st.epochsDirty = true
	st.epochsStale = true
}

func (st *store) active() *segment { return st.segments[len(st.segments)-1] }

// holding returns the last segment that begins at or below an offset, or the first one.
func (st *store) holding(o ident.Offset) *segment { return st.segments[st.indexHolding(o)] }

func (st *store) indexHolding(o ident.Offset) int {
	return max(sort.Search(len(st.segments), func(i int) bool { return st.segments[i].base > o })-1, 0)
}

// endOf returns where segment i ends, including records that are missing from its end. The segment carries the only
// note of those, so it must stay until they are deleted too.
func (st *store) endOf(i int) ident.Offset {
	if i+1 < len(st.segments) {
		return st.segments[i+1].base
	}
	return st.segments[i].next
}

// isBase reports whether a segment begins at an offset.
func (st *store) isBase(o ident.Offset) bool { return st.holding(o).base == o }

func (st *store) newSegment(base ident.Offset) *segment {
	s := &segment{
		fsys: st.fsys, files: st.cfg.Files, dir: st.dir, base: base, next: base, maxTS: -1,
		interval: st.cfg.IndexIntervalBytes, aborts: abortindex.New(st.fsys, st.dir, base),
	}
	if st.cfg.WallMillis != nil {
		s.openedMs = st.cfg.WallMillis()
	}
	return s
}

// newActive is an empty segment whose file is yet to be created.
func (st *store) newActive(base ident.Offset) *segment {
	s := st.newSegment(base)
	s.loaded.Store(newIndexes(nil, nil))
	return s
}

// replaceSegments publishes other segments in place of n that begin with first. Readers keep their handles to the old ones.
func (st *store) replaceSegments(first *segment, n int, with ...*segment) {
	at := slices.Index(st.segments, first)
	old := st.segments[at : at+n]
	st.segments = slices.Concat(st.segments[:at], with, st.segments[at+n:])
	st.publish(true)
	for _, s := range old {
		s.drop()
	}
}

// removeSegments removes segments that the view no longer holds, the last one first, so that a crash leaves a
// log without gaps.
func (st *store) removeSegments(gone []*segment) error {
	for i := len(gone) - 1; i >= 0; i-- {
		if err := st.deletions.add(gone[i]); err != nil {
			return st.poison("remove segment", err)
		}
	}
	if len(gone) > 0 {
		if err := st.fsys.SyncDir(st.dir); err != nil {
			return st.poison("sync directory", err)
		}
	}
	return nil
}

// poison records the first write error and returns it. The state of the disk is unknown afterwards, so all later writes
// fail.
func (st *store) poison(what string, err error) error {
	if st.err == nil {
		st.err = fmt.Errorf("log %s: %s: %w", st.dir, what, err)
	}
	return st.err
}

// decideStart records a log start. It must precede the removal of any segment below it (invariant 7).
func (st *store) decideStart(start ident.Offset) error {
	// A snapshot decides the start of a metadata log, so it needs no mark. One that exists must not become outdated.
	if st.cfg.StopOnCorruption && !st.decided.exists || start == st.decided.offset {
		return nil
	}
	if err := st.decided.set(start); err != nil {
		return st.poison("record the log start", err)
	}
	st.dirDirty = true
	return nil
}

// lower has the owner durably lower the checkpointed recovery point and log start.
func (st *store) lower(recoveryPoint, start ident.Offset) error {
	if st.cfg.LowerCheckpoints == nil {
		return nil
	}
	if err := st.cfg.LowerCheckpoints(recoveryPoint, start); err != nil {
		return st.poison("write the checkpoints", err)
	}
	return nil
}

// newestRecord returns the largest record timestamp of a segment, or -1 if it has none. If a record is, or may be,
// after cutoffMs, the result is only guaranteed to be after cutoffMs too.
func (st *store) newestRecord(s *segment, cutoffMs int64) (int64, error) {
	v := segmentView{s, s.size, s.next}
	if !st.cfg.VerifyTimestampsApart {
		if err := v.verifyUntil(cutoffMs, nil); err != nil {
			return 0, s.readError(err)
		}
	}
	if prefix := s.times.verified(); v.covers(prefix) {
		return prefix.largest, nil
	}
	return math.MaxInt64, nil
}

// headersBehind returns the headers of the first n batches after a segment. It stops at one that is unreadable.
func (st *store) headersBehind(s *segment, n int) (headers []batch.Header) {
	for _, next := range st.segments {
		for pos := int64(0); next.base > s.base && pos < next.size && len(headers) < n; {
			h, err := next.headerAt(pos, next.size)
			if err != nil {
				return headers
			}
			headers = append(headers, h)
			pos += int64(h.Size())
		}
	}
	return headers
}

func (st *store) renameDurably(from, to string) error {
	if err := st.fsys.Rename(from, to); err != nil {
		return err
	}
	return st.fsys.SyncDir(st.dir)
}
