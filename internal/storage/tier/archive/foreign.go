package archive

import (
	"context"
	"errors"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// This file compares a log with a manifest that a newer state of the cluster may have written. A cluster on older
// volumes reuses leader epochs, so equal epochs do not prove equal records here.

// Beyond returns the listed offsets that a log lacks, or for which it has other records. The range may be empty.
func (h History) Beyond(ctx context.Context, l *log.Log, epochs []epoch.Entry) (layout.Range, error) {
	end := commonEnd(h.Manifest, epochs, l.EndOffset())
	for end > max(h.Start, l.StartOffset()) {
		differs, err := h.differsAt(ctx, l, end-1)
		if err != nil {
			return layout.Range{}, err
		} else if !differs {
			break
		}
		entry, _ := entryAt(epochs, end-1) // The histories part at a restart, and so at the start of an epoch.
		end = max(entry.Start, l.StartOffset())
	}
	return layout.Range{From: max(end, h.Start), Below: h.End}, nil
}

// differsAt reports whether both sides have a batch at an offset, and compaction does not explain their difference.
func (h History) differsAt(ctx context.Context, l *log.Log, offset ident.Offset) (bool, error) {
	listed, _, _, err := h.Read(ctx, layout.Selection{From: offset, Below: h.End, MaxBytes: 1, MinOne: true})
	if err != nil && !errors.Is(err, layout.ErrInvalid) && !errors.Is(err, errNoSource) {
		return false, err
	}
	chunk, readErr := l.Read(offset, 1, l.EndOffset(), true)
	defer chunk.Release()
	local, copyErr := chunk.AppendTo(nil)
	ours, ourErr := batch.ParseHeader(local)
	theirs, theirErr := batch.ParseHeader(listed)
	readable := errors.Join(readErr, copyErr, ourErr, theirErr) == nil
	return readable && isOriginal(ours, offset) && isOriginal(theirs, offset) && ours.CRC != theirs.CRC, nil
}

// isOriginal reports whether a batch has an offset, and is as its producer wrote it.
func isOriginal(h batch.Header, offset ident.Offset) bool {
	_, cleaned := h.DeleteHorizon()
	return h.BaseOffset <= offset && h.NumRecords == h.LastOffsetDelta+1 && !cleaned
}

// Disown marks the manifest of the partition whose prefix is the store's root as Foreign. Any leader can then claim
// it, and its topic counts as deleted if the metadata lacks it.
func Disown(ctx context.Context, store objstore.Store) error {
	m, sequence, err := Latest(ctx, store)
	if errors.Is(err, layout.ErrInvalid) { // Its leader reports it.
		return nil
	} else if m == nil || m.Foreign {
		return err
	}
	m.Foreign, m.LeaderEpoch, m.MetadataOffset = true, 0, 0
	return writeManifest(ctx, store, sequence+1, m)
}

// foreignEnd returns the offset up to which a leader keeps a Foreign manifest.
func (a *Archiver) foreignEnd(ctx context.Context, m *layout.Manifest, s exec.ArchiveState) (ident.Offset, error) {
	// The log then has all shared records, and also those that the other history has deleted or compacted away.
	if !s.Tiered || m.Start > s.LocalStart {
		return 0, nil
	}
	var l *log.Log
	var epochs []epoch.Entry
	if err := a.o.Replica(func(r exec.Archive) error { l, epochs = r.Log(), r.Epochs(); return nil }); err != nil {
		return 0, err
	}
	newer, err := a.history(m).Beyond(ctx, l, epochs)
	fork := min(newer.From, s.End)
	if err != nil || fork <= max(m.Start, s.LocalStart) {
		return fork, err
	}
	end, err := a.decidedBelow(ctx, m, fork)
	return max(end, s.LocalStart), err
}

// recoverBesideForeign is recoverLog without taking over the records of a Foreign manifest.
func (a *Archiver) recoverBesideForeign(ctx context.Context, now Time, p Policy) error {
	s, epochs, err := a.snapshot()
	if err != nil {
		return err
	}
	if p.Restore != nil && !isRestored(p.Restore, s, epochs) {
		return a.recoverLog(ctx, now, p, nil)
	}
	return a.o.Replica(func(r exec.Archive) error { r.Release(); return nil })
}
