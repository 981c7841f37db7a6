package log

import (
	"fmt"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// LatestEpoch is the last leader epoch, ident.UnknownEpoch when there is none.
func (l *Log) LatestEpoch() ident.Epoch {
	e, _ := l.epochs.Latest()
	return e
}

// EpochEndOffset returns the largest epoch that is not above e, and where it ends; see epoch.Table.EndOffsetFor.
func (l *Log) EpochEndOffset(e ident.Epoch) (ident.Epoch, ident.Offset, bool) {
	return l.epochs.EndOffsetFor(e, l.active().next)
}

// EpochAt returns the leader epoch in which the record at offset o was written.
func (l *Log) EpochAt(o ident.Offset) (ident.Epoch, bool) { return l.epochs.EpochAt(o) }

// Epochs returns all leader epochs and where they start.
func (l *Log) Epochs() []epoch.Entry { return l.epochs.Entries() }

// AssignEpoch records that leader epoch e starts at the log's end. A new leader calls it before it writes, or
// back-to-back elections would hide an epoch (KAFKA-7415). It is durable with the next flush, but a restart drops an
// epoch that has no records.
func (l *Log) AssignEpoch(e ident.Epoch) error {
	if l.err != nil {
		return l.err
	}
	if latest, ok := l.epochs.Latest(); ok && e < latest {
		// Entries that only corrupt batches vouch for may have a wrong digit. Their offsets go to the new epoch,
		// because extending the previous one would hide a follower's divergence. Followers keep their copies of those
		// batches: they truncate nothing below their leader's corruption.
		_, from, _ := l.EpochEndOffset(e)
		if d := l.Damage(); len(d) == 0 || d[len(d)-1].From > from || d[len(d)-1].To < l.active().next {
			return fmt.Errorf("log %s: leader epoch %d after %d", l.dir, e, latest)
		}
		l.epochs.TruncateFromEnd(from)
		l.epochs.Assign(e, from)
		l.epochsChanged()
		l.droppedEpoch = max(l.droppedEpoch, latest)
	}
	if l.epochs.Assign(e, l.active().next) {
		l.epochsChanged()
	}
	return l.compactor.lead()
}

// dropEmptyEpochs removes the leader epochs that start at the log's end. The checkpoint file can wait for the next
// flush, because recovery drops such epochs too. A former leader does this for every idle partition, and syncing each
// file would stall its replication of the busy ones (KAFKA-15046).
func (l *Log) dropEmptyEpochs(end ident.Offset) {
	latest := l.LatestEpoch()
	if l.epochs.TruncateFromEnd(end) {
		l.epochsChanged()
		l.droppedEpoch = max(l.droppedEpoch, latest)
	}
}

// admitEpoch prepares for appending records of epoch e. If the file may still list a higher epoch that was dropped, it
// is rewritten first: after a crash, recovery would take those records for corrupt.
func (l *Log) admitEpoch(e ident.Epoch) error {
	if e < 0 || e >= l.droppedEpoch {
		return nil
	}
	return l.writeEpochs()
}

func (l *Log) writeEpochs() error {
	l.syncs.mu.Lock()
	defer l.syncs.mu.Unlock()
	l.syncs.epochsOf = l.flushes
	l.droppedEpoch = 0
	l.epochsDirty, l.dirDirty = false, false // the file's directory is synced with it
	path := filepath.Join(l.dir, EpochCheckpointFile)
	if err := vfs.WriteFileAtomic(l.fsys, path, encodeEpochs(l.epochs.Entries())); err != nil {
		return l.poison("write leader epochs", err)
	}
	return nil
}
