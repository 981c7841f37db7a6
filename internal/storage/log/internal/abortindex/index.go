// Package abortindex owns a segment's abort index, "<base offset>.txnindex", in Kafka's format. The file has an entry
// for each abort marker that ended a transaction, in offset order: version 0 and the 4 fields of a [Transaction]. A
// segment without aborts needs no file.
//
// Unlike the other indexes, it is not a hint. A missing entry exposes aborted records, and an entry without its marker
// hides the producer's later transactions. So the caller must append to it before its markers can be read, sync it
// before they count as flushed, truncate it with them, replace it together with its segment, and rebuild it from the
// batches if it is stale.
package abortindex

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Suffix ends the name of the file.
const Suffix = ".txnindex"

// Index summarizes a segment's file. The lock of the log's owner guards it; other goroutines use a View.
type Index struct {
	// The location never changes, so a View may read it concurrently.
	fsys vfs.FS
	dir  string
	base ident.Offset

	summary
}

type summary struct {
	blocks blocks
	stored bool // there is a file
	dirty  bool // it has unsynced bytes
	stale  bool // the next replay must rebuild all but the entries in blocks
}

// New returns the empty index of the segment with a base offset.
func New(fsys vfs.FS, dir string, base ident.Offset) Index {
	return Index{fsys: fsys, dir: dir, base: base}
}

func (x *Index) path() string { return filepath.Join(x.dir, logfile.Name(x.base, Suffix)) }

// Empty reports whether the index has no entries.
func (x *Index) Empty() bool { return len(x.blocks) == 0 }

// Stored reports whether the index has a file.
func (x *Index) Stored() bool { return x.stored }

// MarkStored records that the directory has the file, which Load then reads.
func (x *Index) MarkStored() { x.stored = true }

// Dirty reports whether the file has unsynced bytes.
func (x *Index) Dirty() bool { return x.dirty }

// MarkSyncing records that a flush is about to sync the file.
func (x *Index) MarkSyncing() { x.dirty = false }

// Stale reports whether the next replay must rebuild the index.
func (x *Index) Stale() bool { return x.stale }

// MarkStale makes the next replay add the entries after those that the index has.
func (x *Index) MarkStale() { x.stale = true }

// Invalidate makes the next replay rebuild all entries.
func (x *Index) Invalidate() { x.summary = summary{stored: true, stale: true} }

// Lacks reports whether a replay must add the entry of an abort marker.
func (x *Index) Lacks(marker ident.Offset) bool {
	return x.stale && marker > x.blocks.last().lastMarker
}

// LowestFirst returns a lower bound for the first offsets of the transactions whose markers are at or above an offset.
func (x *Index) LowestFirst(marker ident.Offset) ident.Offset {
	lowest := ident.Offset(math.MaxInt64)
	for _, b := range x.blocks[x.blocks.firstFrom(marker):] {
		lowest = min(lowest, b.lowestFirst)
	}
	return lowest
}

// Append extends the index of the active segment. Aborts are rare, so the file does not stay open.
func (x *Index) Append(aborted []Transaction) error {
	f, err := x.fsys.OpenFile(x.path(), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	pos, entries := x.blocks.bytes(), make([]byte, 0, len(aborted)*entryBytes)
	for _, c := range aborted {
		entries = x.encode(entries, c)
	}
	x.stored = true
	x.dirty = true
	_, err = f.WriteAt(entries, pos)
	return errors.Join(err, f.Close())
}

// Truncate durably removes the entries whose markers are at or above an offset.
func (x *Index) Truncate(end ident.Offset) error {
	i := x.blocks.firstFrom(end)
	if i == len(x.blocks) {
		return nil
	}
	r := x.reader()
	defer r.Close()
	kept := summary{blocks: slices.Clone(r.blocks[:i]), stored: true}
	entries, err := r.block(i)
	for _, c := range entries {
		if c.Marker < end {
			kept.encode(nil, c)
		}
	}
	if isBroken(err) {
		x.Invalidate() // a replay follows every truncation
		return nil
	}
	if err != nil {
		return err
	}
	f, err := x.fsys.OpenFile(x.path(), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	if err = f.Truncate(kept.blocks.bytes()); err == nil {
		err = f.Sync()
	}
	x.summary = kept
	return errors.Join(err, f.Close())
}
