package archive

import (
	"context"
	"errors"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Undo describes the undone deletion of an untiered topic. The topic has its old id, so the leader of a partition
// without an in-sync replica finds the partition's last backup under its own prefix.
type Undo struct {
	// FirstEpoch is the first leader epoch after the deletion.
	FirstEpoch ident.Epoch
	// Committed returns the outcome of a transaction that was open at the deletion.
	Committed func(producerID int64) bool
}

// completeFromBackup gives a held leader the records of its backup that its log lacks, and releases it. backup may be nil.
func (a *Archiver) completeFromBackup(ctx context.Context, now Time, p Policy, backup *layout.Manifest) error {
	s, epochs, err := a.snapshot()
	if err != nil {
		return err
	}
	last, _ := entryAt(epochs, s.End-1)
	// An earlier leader epoch may have served clients, whose transactions are still running.
	served := isRestored(&Restore{FirstEpoch: p.Undo.FirstEpoch}, s, epochs)
	switch {
	case backup == nil || served:
		backup = nil
	case last.Epoch <= backup.ComparedEpoch && commonEnd(backup, epochs, s.End) < backup.End:
		err = a.downloadOwn(ctx, now, p, *backup, s, epochs)
	default:
		backup = new(*backup)
		backup.Open, err = a.history(backup).openAtEnd(ctx)
	}
	if err != nil {
		return err
	}
	return a.o.Replica(func(r exec.Archive) error {
		if !served && !s.AwaitsMarkers {
			err := errors.Join(
				r.RepeatMarkers(now.WallMillis, backup), r.EndTransactions(now.WallMillis, a.o.LeaderEpoch, p.Undo.Committed), r.Flush())
			if err != nil {
				return err
			}
		}
		r.Release()
		return nil
	})
}

// downloadOwn appends the rest of the backup to a log that is a prefix of it, and replaces any other log. It also
// replaces a compacted one, which may have values whose tombstones the backup no longer has.
func (a *Archiver) downloadOwn(ctx context.Context, now Time, p Policy, m layout.Manifest, s exec.ArchiveState, epochs []epoch.Entry) error {
	common := commonEnd(&m, epochs, s.End)
	if common == s.End && s.Start >= m.Start && !s.Compacted {
		m.Start = s.End
	} else {
		m.Start = max(m.Start, min(s.Start, common)) // The deletions that the replica knows of stay.
		if err := a.o.Replica(func(r exec.Archive) error { return r.Restart(m.Start, m.Start, nil) }); err != nil {
			return err
		}
	}
	m.Extents = m.Extents[layout.Find(m.Extents, m.Start):]
	p.Restore = &Restore{FirstEpoch: a.o.LeaderEpoch}
	d := downloader{Archiver: a, policy: p, source: a.history(&m), nowMs: now.WallMillis, invalid: a.o.Invalid}
	if err := d.extents(ctx); err != nil {
		return err
	}
	if len(d.skipped) > 0 { // The undo has already named the partition as incomplete.
		a.o.Warn("the undo continues without " + d.skipped.String())
	}
	return d.finish()
}
