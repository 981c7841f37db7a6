package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// EpochCheckpointFile holds a log's leader epochs: "0", the number of entries, then "<epoch> <start offset>".
const EpochCheckpointFile = "leader-epoch-checkpoint"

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

// AssignEpoch notes that leader epoch e starts at the log's end. A leader does so when it becomes one, before it
// writes, or back-to-back elections would hide an epoch (KAFKA-7415). It is durable with the next flush; without
// a record in it, a restart forgets it.
func (l *Log) AssignEpoch(e ident.Epoch) error {
	if l.err != nil {
		return l.err
	}
	if latest, ok := l.epochs.Latest(); ok && e < latest {
		// Entries that only corrupt batches vouch for may have a wrong digit. Their offsets go to the new epoch, because
		// extending the previous one would hide a follower's divergence. Followers keep their copies of those batches:
		// they truncate nothing below their leader's corruption.
		_, from, _ := l.EpochEndOffset(e)
		if d := l.Damage(); len(d) == 0 || d[len(d)-1].From > from || d[len(d)-1].To < l.active().next {
			return fmt.Errorf("log %s: leader epoch %d after %d", l.dir, e, latest)
		}
		l.epochs.TruncateFromEnd(from)
		l.epochs.Assign(e, from)
		l.epochsDirty, l.droppedEpoch = true, max(l.droppedEpoch, latest)
	}
	if l.epochs.Assign(e, l.active().next) {
		l.epochsDirty = true
	}
	return l.setTombstoneMarks(l.tombstones.leading(l.basisAt(l.active().next)))
}

// dropEmptyEpochs removes the leader epochs that start at the log's end. The checkpoint file can wait for the next flush,
// because recovery drops such epochs too. A former leader does this for every idle partition, and syncing each file would
// stall its replication of the busy ones (KAFKA-15046).
func (l *Log) dropEmptyEpochs(end ident.Offset) {
	latest := l.LatestEpoch()
	if l.epochs.TruncateFromEnd(end) {
		l.epochsDirty, l.droppedEpoch = true, max(l.droppedEpoch, latest)
	}
}

// admitEpoch prepares for appending records of epoch e. If the file may still list a higher epoch that was dropped, it is
// rewritten first: after a crash, recovery would take those records for corrupt.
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
	if err := vfs.WriteFileAtomic(l.fsys, filepath.Join(l.dir, EpochCheckpointFile), encodeEpochs(l.epochs.Entries())); err != nil {
		return l.poison("write leader epochs", err)
	}
	return nil
}

// epochsStored reports whether the file already has the table, as it does for most logs after a crash. The file is synced before it
// gets its name, so only its directory can still need a sync.
func (l *Log) epochsStored() bool {
	stored, err := readEpochs(l.fsys, l.dir)
	return err == nil && stored != nil && slices.Equal(stored.Entries(), l.epochs.Entries())
}

// rebuildEpochs completes the table with the epochs of the batches below its first entry.
func (l *Log) rebuildEpochs(segments []*segment) error {
	known, below := l.Epochs(), maxOffset
	if len(known) > 0 {
		below = known[0].Start
	}
	table, suspects, err := l.epochsOf(segments, below)
	if err != nil {
		return err
	}
	// A batch whose epoch has a flipped bit must not displace the entries before it.
	for _, s := range suspects {
		if _, err := l.examine(s); err != nil {
			return err
		}
	}
	if len(suspects) > 0 {
		if table, _, err = l.epochsOf(segments, below); err != nil {
			return err
		}
	}
	for _, e := range known {
		table.Assign(e.Epoch, e.Start)
	}
	l.epochs, l.epochsDirty = table, l.epochsDirty || !slices.Equal(known, table.Entries())
	return nil
}

// epochsOf reads the epochs of the batches below an offset. The suspects are the segments where the epoch falls.
func (l *Log) epochsOf(segments []*segment, below ident.Offset) (table *epoch.Table, suspects []*segment, err error) {
	err = l.examineAnd(func() error {
		table, suspects = &epoch.Table{}, nil
		var previous *segment // of the last batch
		for _, s := range segments {
			if s.base >= below || s.lost(s.size) {
				continue
			}
			if err := s.visitHeaders(func(h batch.Header, _ int64) bool {
				if h.BaseOffset >= below {
					return false
				}
				if latest, ok := table.Latest(); ok && h.LeaderEpoch < latest && h.BaseOffset > l.start {
					suspects = slices.Compact(append(suspects, previous, s))
				}
				previous = s
				table.Assign(h.LeaderEpoch, h.BaseOffset)
				return true
			}); err != nil {
				return l.readError(s, err)
			}
		}
		return nil
	})
	return table, suspects, err
}

func encodeEpochs(entries []epoch.Entry) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "0\n%d\n", len(entries))
	for _, e := range entries {
		fmt.Fprintf(&b, "%d %d\n", e.Epoch, e.Start)
	}
	return []byte(b.String())
}

func decodeEpochs(data []byte) (*epoch.Table, error) {
	var entries []epoch.Entry
	err := parseCheckpoint(data, func(fields []string) error {
		e, err := parseInts(fields, 31, 63)
		if err == nil {
			entries = append(entries, epoch.Entry{Epoch: ident.Epoch(e[0]), Start: ident.Offset(e[1])})
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return epoch.New(entries)
}

// readEpochs reads the table; it is nil, without error, when there is no file.
func readEpochs(fsys vfs.FS, dir string) (*epoch.Table, error) {
	data, err := vfs.ReadFile(fsys, filepath.Join(dir, EpochCheckpointFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	t, err := decodeEpochs(data)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrCorrupt, EpochCheckpointFile, err)
	}
	return t, nil
}
