package log

import (
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// This file supports an owner that keeps older records in tiered storage. The log itself knows only its own segments.

// MayHaveGaps reports whether compaction may have removed batches. It belongs to the owner.
func (l *Log) MayHaveGaps() bool { return l.gaps.possible() }

// SnapshotOffset returns the last segment base at or below an offset for which there is a producer snapshot, or else
// the log's start. It belongs to the owner.
func (l *Log) SnapshotOffset(upTo ident.Offset) ident.Offset {
	for _, o := range slices.Backward(l.producers.Snapshots()) {
		if o <= upTo && o > l.start && l.holding(o).base == o {
			return o
		}
	}
	return l.start
}

// ProducerSnapshot returns the state of the producers before an offset from SnapshotOffset, or nil if its file is
// missing or corrupt. Beyond maxBytes, it omits the producers that have been idle the longest, and open transactions
// last. It belongs to the owner.
func (l *Log) ProducerSnapshot(at ident.Offset, maxBytes int) ([]byte, error) {
	if err := l.seals.complete(at); err != nil {
		return nil, err
	}
	data, intact, err := l.producers.SnapshotFile(at)
	if !intact {
		return nil, err
	}
	return producerstate.TrimSnapshot(data, maxBytes), nil
}

// TransactionSnapshot returns a snapshot for RestartAt with open transactions. It uses only each producer's ID, Epoch
// and TransactionStart, so the producers may continue with any sequence number.
func TransactionSnapshot(open []ProducerState) []byte {
	if len(open) == 0 {
		return nil
	}
	described := make([]producerstate.Description, len(open))
	for i, t := range open {
		described[i] = producerstate.Description(t)
	}
	return producerstate.EncodeOpen(described)
}

// RestartAt is TruncateFully for a log that continues another replica's from an offset, with its ProducerSnapshot. A
// snapshot that is empty or malformed is ignored.
func (l *Log) RestartAt(start ident.Offset, snapshot []byte) error {
	if err := l.TruncateFully(start); err != nil || len(snapshot) == 0 {
		return err
	}
	l.producers.NoteSnapshot(start)
	l.dirDirty = true
	err := vfs.WriteFile(l.fsys, l.producers.SnapshotPath(start), snapshot, false)
	if err == nil {
		err = l.replayer.rebuild(nil)
	}
	if err != nil {
		return l.poison("store the producer snapshot", err)
	}
	_, err = l.Flush()
	return err
}
