package log

import (
	"fmt"
	"math"
	"os"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// cleanedGroup is the compacted replacement of a group of segments. It is written to files with the suffix .cleaned,
// which CommitClean swaps in.
type cleanedGroup struct {
	clean   *Clean
	first   int // index of the first source in the run's segments
	sources []segmentView
	extent  *segment // describes the kept batches, with their indexes
	indexes *indexes
	aborts  abortindex.Writer

	// file is nil as long as a single source segment is unchanged, because nothing needs to be written then.
	file     vfs.File
	changed  bool // file was created
	written  int64
	limit    int64 // of the file's size
	reserved int64 // in CleanOptions.Writing
	buf      []byte

	// tombstonesBelow is the offset after the last expired tombstone that the run has removed up to this group, or 0.
	tombstonesBelow ident.Offset
	// settled is set if the sources had batches of transactions.
	settled bool
	// unindexed is set by omitIndex.
	unindexed bool
}

// newGroup returns the segment with a base offset that receives the batches of n of the run's segments.
func (c *Clean) newGroup(base ident.Offset, first, n int) *cleanedGroup {
	sources := c.segments[first : first+n]
	extent := &segment{
		fsys: c.fsys, dir: c.dir, base: base, next: base, maxTS: -1,
		interval: c.settings.IndexIntervalBytes, aborts: abortindex.New(c.fsys, c.dir, base),
	}
	return &cleanedGroup{
		clean: c, first: first, sources: sources, extent: extent,
		indexes: newIndexes(nil, nil), aborts: extent.aborts.NewWriter(cleanedSuffix),
	}
}

func (g *cleanedGroup) path(suffix string) string { return g.extent.path(suffix) }

func (g *cleanedGroup) last() segmentView { return g.sources[len(g.sources)-1] }

func (g *cleanedGroup) sourceBytes() (bytes int64) {
	for _, s := range g.sources {
		bytes += s.size
	}
	return bytes
}

// add appends the kept part of the batch at pos of its segment.
func (g *cleanedGroup) add(raw, kept []byte, pos int64) error {
	same := len(kept) == len(raw) && &kept[0] == &raw[0]
	if g.file == nil && (!same || len(g.sources) > 1) {
		if err := g.begin(pos); err != nil {
			return err
		}
	}
	if len(kept) == 0 {
		return nil
	}
	h, err := batch.ParseHeader(kept)
	if err != nil {
		return fmt.Errorf("rewritten batch at offset %d: %w", g.extent.next, err)
	}
	at := g.extent.size
	if at+int64(len(kept)) > math.MaxInt32 {
		// Compression may have been better before. Nothing is lost by leaving the segment as it is.
		return fmt.Errorf("%w: compaction would grow segment %d beyond 2 GiB", ErrTooLarge, g.extent.base)
	}
	g.extent.note(g.indexes, h, at)
	if g.file == nil {
		return nil
	}
	if len(g.buf)+len(kept) > cap(g.buf) {
		if err := g.flush(); err != nil {
			return err
		}
	}
	g.buf = append(g.buf, kept...)
	return nil
}

// create creates the file for a copy of size bytes, or for what remains of them.
func (g *cleanedGroup) create(size int64) error {
	if err := g.reserveRoom(size); err != nil {
		return err
	}
	f, err := g.clean.fsys.OpenFile(g.path(logSuffix+cleanedSuffix), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	g.file, g.changed = f, true
	g.buf = make([]byte, 0, min(cleanBytes, size))
	return nil
}

// begin creates the file, and copies the unchanged bytes before upTo.
func (g *cleanedGroup) begin(upTo int64) error {
	if err := g.create(g.sourceBytes()); err != nil {
		return err
	}
	if len(g.sources) > 1 {
		return nil
	}
	h, err := g.sources[0].acquire()
	if err != nil {
		return err
	}
	defer h.release()
	for pos := int64(0); pos < upTo; pos = g.written {
		g.buf = g.buf[:min(upTo-pos, cleanBytes)]
		if err := logfile.ReadFull(h.file, g.buf, pos); err != nil {
			return err
		}
		if err := g.flush(); err != nil {
			return err
		}
	}
	return nil
}

func (g *cleanedGroup) flush() error {
	if len(g.buf) == 0 {
		return nil
	}
	if err := g.fits(g.written + int64(len(g.buf))); err != nil {
		return err
	}
	if _, err := g.file.WriteAt(g.buf, g.written); err != nil {
		return err
	}
	n := len(g.buf)
	g.written += int64(n)
	g.clean.Stats.BytesWritten += int64(n)
	g.buf = g.buf[:0]
	return g.clean.pace(n, false)
}

// omitIndex leaves out the offset index, so that a start after a crash rebuilds the abort index.
func (g *cleanedGroup) omitIndex() { g.unindexed = true }

// finish makes the files durable under their temporary names.
func (g *cleanedGroup) finish() error {
	if g.file == nil {
		g.aborts.Discard()
		return nil
	}
	if err := g.flush(); err != nil {
		return err
	}
	g.buf = nil
	if slices.ContainsFunc(g.sources, func(s segmentView) bool { return !g.clean.aborts[s.segment].Empty() }) {
		if err := g.aborts.Finish(); err != nil {
			return err
		}
	}
	if err := g.file.Sync(); err != nil {
		return err
	}
	err := g.file.Close()
	g.file = nil
	if err != nil {
		return err
	}
	g.extent.noteMaxTimestamp(g.indexes)
	offsets, times := g.indexes.encodeOffsets(), g.indexes.encodeTimes()
	if !g.unindexed {
		if err := vfs.WriteFile(g.clean.fsys, g.path(indexSuffix+cleanedSuffix), offsets, true); err != nil {
			return err
		}
	}
	if err := vfs.WriteFile(g.clean.fsys, g.path(timeIndexSuffix+cleanedSuffix), times, true); err != nil {
		return err
	}
	return g.clean.fsys.SyncDir(g.clean.dir)
}

// discard removes the group's files. It ignores errors, because the next run or start removes what is left.
func (g *cleanedGroup) discard() {
	if g.file != nil {
		_ = g.file.Close()
	}
	g.aborts.Discard()
	if !g.changed {
		return
	}
	for _, suffix := range segmentSuffixes {
		_ = logfile.RemoveIfThere(g.clean.fsys, g.path(suffix+cleanedSuffix))
	}
}
