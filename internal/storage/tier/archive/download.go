package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/epoch"
)

// isRestored reports whether a leader of this cluster has completed the log. Such a leader appends in its own epoch only after the
// last record of the source: first the markers of the open transactions, which a crash can tear, and then its clients' records.
func isRestored(r *Restore, s exec.ArchiveState, epochs []epoch.Entry) bool {
	i := slices.IndexFunc(epochs, func(e epoch.Entry) bool { return e.Epoch >= r.FirstEpoch })
	return i >= 0 && epochs[i].Start < s.End && s.FirstOpen >= epochs[i].Start
}

// downloader copies the source's records into the log of a held, untiered replica.
type downloader struct {
	*Archiver
	policy Policy
	source History
	nowMs  int64
	// invalid is the callback of Options for the store of source.
	invalid func(key string)
	// aborts are those of the last object.
	aborts  []log.Abort
	skipped layout.Ranges
}

// download always starts over, because a compacted partition's objects may have been replaced since an earlier attempt.
func (a *Archiver) download(ctx context.Context, now Time, p Policy) (err error) {
	d := downloader{Archiver: a, policy: p, nowMs: now.WallMillis, invalid: a.o.InvalidInSource}
	if d.source, err = a.source(ctx, p); err != nil {
		return err
	}
	s, epochs, err := a.snapshot()
	if err != nil {
		return err
	}
	if d.source.Manifest == nil {
		// A log gets an epoch of this cluster only after a complete download, which nothing could replace now.
		if n := len(epochs); n > 0 && epochs[n-1].Epoch >= p.Restore.FirstEpoch && s.FirstOpen == s.End {
			return nil
		}
		if err := a.recordSkipped(ctx, allOffsets); err != nil {
			return err
		}
		d.source.Manifest = &layout.Manifest{}
	}
	// A log whose own records were all deleted no longer shows that it was restored. Starting over would reuse their offsets.
	if s.Start == s.End && s.Start >= d.source.End {
		return nil
	}
	d.holdLastObject(ctx)
	start := d.source.Start
	if err := a.o.Replica(func(replica exec.Archive) error { return replica.Restart(start, start, nil) }); err != nil {
		return err
	}
	if err := d.extents(ctx); err != nil {
		return err
	}
	if err := a.recordSkipped(ctx, d.skipped...); err != nil {
		return err
	}
	return d.finish()
}

// extents appends the source's records from its start.
func (d *downloader) extents(ctx context.Context) error {
	for _, e := range d.source.Extents {
		objects, err := d.source.objects(ctx, e)
		if err = d.skip(ctx, e, e.Range(), err); err != nil {
			return err
		}
		for _, object := range objects[layout.Find(objects, d.source.Start):] {
			if err := d.object(ctx, object); err != nil {
				return err
			}
		}
	}
	return nil
}

// holdLastObject reads a small last object first. A live source replaces it with every upload, so a download that takes longer than
// that would never finish. The later read reports any error.
func (d *downloader) holdLastObject(ctx context.Context) {
	extents, limit := d.source.Extents, d.o.ObjectBytes/smallObjectRatio
	if len(extents) == 0 {
		return
	}
	if last := extents[len(extents)-1]; !last.IsPage() && last.Bytes < limit && last.IndexBytes < limit {
		if data, err := objstore.Read(ctx, d.source.Own, last.Key(), last.Bytes+last.IndexBytes); err == nil {
			d.source.Own = heldObject{d.source.Own, last.Key(), data}
		}
	}
}

// heldObject is a store that serves one object from memory.
type heldObject struct {
	objstore.Store
	key  string
	data []byte
}

func (h heldObject) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if key != h.key {
		return h.Store.Get(ctx, key, offset, length)
	}
	return io.NopCloser(io.NewSectionReader(bytes.NewReader(h.data), offset, length)), nil
}

func (d *downloader) object(ctx context.Context, object layout.Extent) error {
	index, err := d.source.Index(ctx, object)
	if err != nil {
		return d.skip(ctx, object, object.Range(), err)
	}
	d.aborts = index.Aborts
	offsets := layout.Range{Below: object.Base}
	for _, block := range index.Blocks[index.Find(d.source.Start) : index.Find(object.End-1)+1] {
		offsets = layout.Range{From: offsets.Below, Below: min(block.End, object.End)}
		data, err := d.source.block(ctx, object, block)
		if err == nil {
			data, _, err = layout.Selection{From: d.source.Start, Below: object.End, MaxBytes: len(data)}.Apply(data)
		}
		if err == nil && d.policy.Restore.Rewrite != nil {
			data, err = d.policy.Restore.Rewrite(ctx, data)
		}
		if err == nil && len(data) > 0 {
			err = d.append(data)
		}
		if err = d.skip(ctx, object, offsets, err); err != nil {
			return err
		}
	}
	return nil
}

func (d *downloader) append(batches []byte) error {
	err := d.o.Replica(func(replica exec.Archive) error { return replica.Append(batches, d.policy.Restore.FirstEpoch) })
	if errors.Is(err, exec.ErrRejected) {
		return fmt.Errorf("%w: %w", layout.ErrInvalid, err)
	}
	return err
}

// skip returns nil if the download can continue after an error, which may be nil. It then aborts the open transactions, because the
// skipped records may hold their abort markers, and their producers' next markers would commit them.
func (d *downloader) skip(ctx context.Context, e layout.Extent, offsets layout.Range, err error) error {
	return unlessReplaced(ctx, d.source, e, err, func(err error) error {
		notifyInvalid(d.invalid, err)
		s, _, stateErr := d.snapshot()
		if stateErr != nil {
			return stateErr
		}
		if s.FirstOpen < s.End { // The loss includes the earlier records of those transactions.
			offsets.From = min(offsets.From, s.FirstOpen)
		}
		h := d.source
		if !d.policy.SkipInvalid {
			return d.refusal(err, d.absent.with(ctx, h, h.Own, offsets).Within(h.Start, h.End)...)
		}
		d.skipped = append(d.skipped, offsets).Within(h.Start, h.End)
		return d.o.Replica(func(replica exec.Archive) error {
			return replica.EndTransactions(d.nowMs, replica.Log().LatestEpoch(), func(int64) bool { return false })
		})
	})
}

// finish makes the log durable and complete.
func (d *downloader) finish() error {
	var l *log.Log
	if err := d.o.Replica(func(replica exec.Archive) error { l = replica.Log(); return nil }); err != nil {
		return err
	}
	if end := d.source.End; l.EndOffset() < end { // The last records were skipped, and groups may have committed their offsets.
		last, _ := entryAt(d.source.Epochs, end-1)
		if err := d.append(log.Placeholder(end-1, last.Epoch)); err != nil {
			return err
		}
	}
	if err := syncSegments(l); err != nil {
		return err
	}
	// Only finished transactions are uploaded, but their markers can lie beyond the end. The new markers have this leader's epoch, so
	// that a follower discards them if another leader downloads more records.
	committed := func(id int64) bool {
		return !slices.ContainsFunc(d.aborts, func(t log.Abort) bool { return t.ProducerID == id && t.Marker >= d.source.End })
	}
	return d.o.Replica(func(replica exec.Archive) error {
		if replica.State().AwaitsMarkers {
			return replica.Flush()
		}
		return errors.Join(replica.EndTransactions(d.nowMs, d.o.LeaderEpoch, committed), replica.Flush())
	})
}

// syncSegments does most of the work of a flush without the replica's mutex, which the broker's other partitions can be waiting for.
func syncSegments(l *log.Log) error {
	chunk, err := l.Read(max(l.FlushedOffset(), l.StartOffset()), math.MaxInt, l.EndOffset(), true)
	defer chunk.Release()
	for _, part := range chunk.Ranges {
		err = errors.Join(err, part.File.Sync())
	}
	return err
}
