package log

import (
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// This file supports an owner that keeps older records in tiered storage. The log itself knows only its own segments.

// Abort is an aborted transaction, from its first record to its marker.
type Abort struct {
	ProducerID    int64
	First, Marker ident.Offset
}

// Aborts returns the aborted transactions that overlap a range below the last stable offset. If the range has more than
// limit markers, it is shortened. It belongs to the owner.
func (l *Log) Aborts(from, below ident.Offset, limit int) (aborts []Abort, end ident.Offset, err error) {
	found, end, err := l.abortedBetween(from, below, limit)
	for _, c := range found {
		aborts = append(aborts, Abort{c.ProducerID, c.First, c.Marker})
	}
	return aborts, end, err
}

// BytesFrom returns the size of the batches from an offset on. Like Read it needs no lock. Corruption makes it count a
// whole segment.
func (l *Log) BytesFrom(from ident.Offset) (bytes int64) {
	v := l.view.Load()
	for i := v.find(from); i < v.count() && from < v.end; i++ {
		s := v.at(i)
		bytes += s.size
		if s.base < from {
			if pos, _, err := s.locate(s.size, from); err == nil {
				bytes -= pos
			}
		}
	}
	return bytes
}

// MayHaveGaps reports whether compaction may have removed batches. It belongs to the owner.
func (l *Log) MayHaveGaps() bool { return l.gaps.possible() }

// HeadersHaveTimestamps reports whether the batch headers in a range have the largest timestamps of their records. Like
// Read it needs no lock. It reads the records that this replica did not validate itself.
func (l *Log) HeadersHaveTimestamps(from, below ident.Offset, job *compression.Job) (right bool, err error) {
	err = l.onView(func(v *view) error {
		right = true
		for i := v.find(from); i < v.count() && v.at(i).base < below && right; i++ {
			prefix, err := v.at(i).verifyTimes(job, func(p verifiedPrefix) bool { return p.wrongHeaders })
			if err != nil {
				return v.at(i).readError(err)
			}
			right = !prefix.wrongHeaders
		}
		return nil
	})
	return right, err
}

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
	if err := l.completeSeals(at); err != nil {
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
