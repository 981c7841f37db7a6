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

// downloadOwn appends the rest of the backup to a log that is a prefix of it. It replaces any other log, unless the backup
// lacks some of its records. It also replaces a compacted one, which may have values whose tombstones the backup no
// longer has.
func (a *Archiver) downloadOwn(ctx context.Context, now Time, p Policy, m layout.Manifest, s exec.ArchiveState, epochs []epoch.Entry) error {
	stale := compareStale(m, s, epochs)
	if stale.common == s.End && s.Start >= m.Start && !s.Compacted {
		return a.appendBackup(ctx, now, p, m, s.End)
	}
	replaceable, err := a.isReplaceable(ctx, p, stale)
	if err != nil {
		return err
	}
	if !replaceable {
		return a.extendStale(ctx, now, p, stale)
	}
	if err := a.o.Replica(func(r exec.Archive) error { return r.Restart(stale.start, stale.start, nil) }); err != nil {
		return err
	}
	return a.appendBackup(ctx, now, p, m, stale.start)
}
