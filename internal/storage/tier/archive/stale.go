package archive

import (
	"context"
	"errors"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// staleLog is the log of a held leader, compared with a manifest that has committed records beyond it. A manifest also
// lists objects that the bucket has lost, so the log may be the last copy of its records. It is discarded only after
// they have been read from the bucket.
type staleLog struct {
	manifest layout.Manifest
	// start is the log start after the recovery. It keeps the deletions of the bucket and of the replica.
	start ident.Offset
	// The local records from localStart up to common belong to the manifest's history. Later ones were never committed.
	localStart, common ident.Offset
	compacted          bool
}

func compareStale(m layout.Manifest, s exec.ArchiveState, epochs []epoch.Entry) staleLog {
	common := commonEnd(&m, epochs, s.End)
	start := max(m.Start, min(s.Start, common))
	return staleLog{manifest: m, start: start, localStart: max(start, s.LocalStart), common: common, compacted: s.Compacted}
}

// isReplaceable reports whether the bucket can supply every committed record of the log. A compacted log that it cannot
// replace needs consent, because the log may have values whose tombstones the bucket no longer has.
func (a *Archiver) isReplaceable(ctx context.Context, p Policy, stale staleLog) (bool, error) {
	if stale.localStart >= stale.common {
		return true, nil
	}
	needed := layout.Range{From: stale.localStart, Below: stale.common}
	if stale.compacted { // The only value of a key can be in any later object.
		needed.Below = stale.manifest.End
	}
	err := a.history(&stale.manifest).verifyRange(ctx, needed)
	failed, isObject := errors.AsType[*objectError](err)
	if !isObject || !errors.Is(err, layout.ErrInvalid) {
		return err == nil, err
	}
	notifyInvalid(a.o.Invalid, err)
	if stale.compacted && !p.SkipInvalid {
		return false, a.refusal(err, failed.extent.Range())
	}
	a.o.Warn("keeping the local records, because the bucket cannot replace them: " + err.Error())
	return false, nil
}

// extendStale keeps the committed records of the log, and appends the later ones from the bucket.
func (a *Archiver) extendStale(ctx context.Context, now Time, p Policy, stale staleLog) error {
	var end ident.Offset
	err := a.o.Replica(func(r exec.Archive) error {
		err := r.Trim(stale.start, stale.common)
		end = r.State().End
		return err
	})
	if err != nil {
		return err
	}
	return a.appendBackup(ctx, now, p, stale.manifest, end)
}

// appendBackup appends the records of the partition's own manifest to a log that ends at from.
func (a *Archiver) appendBackup(ctx context.Context, now Time, p Policy, m layout.Manifest, from ident.Offset) error {
	m.Start, m.Extents = from, m.Extents[layout.Find(m.Extents, from):]
	p.Restore = &Restore{FirstEpoch: a.o.LeaderEpoch}
	d := downloader{Archiver: a, policy: p, source: a.history(&m), nowMs: now.WallMillis, invalid: a.o.Invalid}
	if err := d.extents(ctx); err != nil {
		return err
	}
	if len(d.skipped) > 0 { // The undo or the unclean election has already reported that records may be lost.
		a.o.Warn("the leader continues without " + d.skipped.String())
	}
	return d.finish()
}

// verifyRange reads the blocks that have a range of offsets, and checks their checksums.
func (h History) verifyRange(ctx context.Context, offsets layout.Range) error {
	for next := offsets.From; next < offsets.Below; {
		object, index, err := h.indexAt(ctx, next)
		if err != nil {
			return err
		}
		last := min(offsets.Below, object.End) - 1
		if err := h.verifyBlocks(ctx, object, index.Blocks[index.Find(next):index.Find(last)+1]); err != nil {
			return err
		}
		next = object.End
	}
	return nil
}
