// Package tierlog extends a replica's local log by the offsets that it has dropped after they were uploaded.
//
// The local log takes its first segment for its start. A replica that reported this as the partition's log start would have the
// history in the bucket deleted. So from the first change of either start, a tiered replica keeps the partition's start in
// CheckpointFile, and writes that file before it changes the local log. The file also has the leader epochs of the dropped
// records, so that replication and clients never wait for the bucket to compare epochs.
package tierlog

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// CheckpointFile is in the partition's directory.
const CheckpointFile = "tier-checkpoint"

// witnessFile is empty, and exists only together with CheckpointFile. It shows when that file has been lost.
const witnessFile = "tiered"

// Log is a replica's log across both tiers. It belongs to the owner of the local log. After an error, the replica must be reopened.
type Log struct {
	local *log.Log
	fsys  vfs.FS
	// stored is the content of the file, or nil. Its start is at most the local start. Its epochs count only below the local
	// start, and its Offset is unknown except during Restart.
	stored *Seed
}

// Open completes a change that a crash has interrupted. repair describes a corrupt or missing file, and is otherwise empty.
func Open(fsys vfs.FS, local *log.Log) (l *Log, repair string, err error) {
	l = &Log{local: local, fsys: fsys}
	data, err := vfs.ReadFile(fsys, l.path(CheckpointFile))
	if errors.Is(err, fs.ErrNotExist) {
		if _, err = fsys.Stat(l.path(witnessFile)); errors.Is(err, fs.ErrNotExist) {
			return l, "", nil
		}
	}
	if err != nil {
		return nil, "", err
	}
	stored, err := ParseSeed(data)
	switch l.stored = &stored; {
	case err != nil: // A start that is too low only shows deleted records until the leader or the manifest raises it.
		return l, "replaced the corrupt or missing " + CheckpointFile + ": " + err.Error(), l.store(Seed{Offset: ident.UnknownOffset})
	case stored.Offset != ident.UnknownOffset:
		return l, "", l.Restart(stored)
	case stored.Start > local.EndOffset(): // The crash has taken records that were deleted before they were flushed.
		return l, "", l.Restart(Seed{Start: stored.Start, Offset: stored.Start})
	}
	return l, "", errors.Join(l.witness(), local.SetStartOffset(stored.Start))
}

// MarkLost makes Open treat the CheckpointFile in a directory as lost, if there is none. It is for a tiered replica whose whole directory
// had vanished, because the other checkpoints know only its local start.
func MarkLost(fsys vfs.FS, dir string) error {
	return vfs.WriteFileAtomic(fsys, filepath.Join(dir, witnessFile), nil)
}

func (l *Log) path(name string) string { return filepath.Join(l.local.Dir(), name) }

func (l *Log) store(s Seed) error {
	if err := vfs.WriteFileAtomic(l.fsys, l.path(CheckpointFile), s.Encode()); err != nil {
		return err
	}
	l.stored = &s
	return l.witness()
}

// witness leaves it to the next sync of the directory to make the file durable.
func (l *Log) witness() error {
	_, err := l.fsys.Stat(l.path(witnessFile))
	if errors.Is(err, fs.ErrNotExist) {
		return vfs.WriteFile(l.fsys, l.path(witnessFile), nil, false)
	}
	return err
}

// Attached reports whether CheckpointFile determines the log start, which is then always durable.
func (l *Log) Attached() bool { return l.stored != nil }

// HasRemote reports whether some of the log's records are in the bucket only.
func (l *Log) HasRemote() bool { return l.stored != nil && l.stored.Start < l.local.StartOffset() }

// StartOffset is the partition's log start offset.
func (l *Log) StartOffset() ident.Offset {
	if l.stored == nil {
		return l.local.StartOffset()
	}
	return l.stored.Start
}

// LocalStartOffset implements replication.TieredLogView, as do the next 6 methods.
func (l *Log) LocalStartOffset() ident.Offset { return l.local.StartOffset() }

// SeedOffset is a segment boundary, because the producer state is known only there.
func (l *Log) SeedOffset(upTo ident.Offset) ident.Offset { return l.local.SnapshotOffset(upTo) }

// EndOffset is that of the local log.
func (l *Log) EndOffset() ident.Offset { return l.local.EndOffset() }

// FlushedOffset is that of the local log.
func (l *Log) FlushedOffset() ident.Offset { return l.local.FlushedOffset() }

// LastStableOffset is that of the local log, because only records of finished transactions are uploaded.
func (l *Log) LastStableOffset(highWatermark ident.Offset) ident.Offset {
	return l.local.LastStableOffset(highWatermark)
}

// LatestEpoch is that of the last dropped record if the local log has none.
func (l *Log) LatestEpoch() ident.Epoch {
	latest := l.local.LatestEpoch()
	if latest == ident.UnknownEpoch && l.HasRemote() {
		latest, _ = l.table().Latest()
	}
	return latest
}

// EpochEndOffset covers both tiers.
func (l *Log) EpochEndOffset(e ident.Epoch) (ident.Epoch, ident.Offset, bool) {
	if !l.HasRemote() {
		return l.local.EpochEndOffset(e)
	}
	if first, known := l.local.EpochAt(l.local.StartOffset()); known && e >= first {
		return l.local.EpochEndOffset(e)
	}
	return l.table().EndOffsetFor(e, l.EndOffset())
}

// EpochAt covers both tiers.
func (l *Log) EpochAt(o ident.Offset) (ident.Epoch, bool) {
	if l.HasRemote() && o < l.local.StartOffset() {
		return l.table().EpochAt(o)
	}
	return l.local.EpochAt(o)
}

// Epochs covers both tiers. Beyond MaxEpochs, the oldest are missing.
func (l *Log) Epochs() []epoch.Entry { return l.table().Entries() }

func (l *Log) table() *epoch.Table {
	table := &epoch.Table{}
	if l.HasRemote() {
		for _, e := range l.stored.Epochs {
			table.Assign(e.Epoch, e.Start)
		}
		table.TruncateFromEnd(l.local.StartOffset())
	}
	for _, e := range l.local.Epochs() {
		table.Assign(e.Epoch, e.Start)
	}
	return table
}

// Between returns the entries that cover a range of offsets, but at most the last MaxEpochs.
func Between(entries []epoch.Entry, from, below ident.Offset) []epoch.Entry {
	table := &epoch.Table{}
	for _, e := range entries {
		table.Assign(e.Epoch, e.Start)
	}
	table.TruncateFromStart(from)
	table.TruncateFromEnd(below)
	entries = table.Entries()
	return entries[max(0, len(entries)-MaxEpochs):]
}

// Seed returns the log's state before an offset from SeedOffset.
func (l *Log) Seed(at ident.Offset) (Seed, error) {
	producers, err := l.local.ProducerSnapshot(at, maxProducerBytes)
	if err != nil {
		return Seed{}, err
	}
	start := l.StartOffset()
	return Seed{Start: start, Offset: at, Epochs: Between(l.Epochs(), start, at), Producers: producers}, nil
}

// Restart replaces the whole log with a seed. After a crash, Open repeats it.
func (l *Log) Restart(s Seed) error {
	if err := l.store(s); err != nil {
		return err
	}
	if err := l.local.RestartAt(s.Offset, s.Producers); err != nil {
		return err
	}
	return l.store(Seed{Start: s.Start, Offset: ident.UnknownOffset, Epochs: s.Epochs})
}

// SetStart raises the log start.
func (l *Log) SetStart(start ident.Offset) error {
	if err := l.store(Seed{Start: start, Offset: ident.UnknownOffset, Epochs: Between(l.Epochs(), start, l.local.StartOffset())}); err != nil {
		return err
	}
	return l.dropLocal(start)
}

// Evict drops the local records below a segment boundary. The bucket must have them.
func (l *Log) Evict(below ident.Offset) error {
	start := l.StartOffset()
	if epochs := Between(l.Epochs(), start, below); l.stored == nil || !slices.Equal(epochs, l.stored.Epochs) {
		if err := l.store(Seed{Start: start, Offset: ident.UnknownOffset, Epochs: epochs}); err != nil {
			return err
		}
	}
	return l.dropLocal(below)
}

func (l *Log) dropLocal(below ident.Offset) error {
	if below == l.EndOffset() && below > l.local.StartOffset() { // The active segment would stay.
		if err := l.local.Roll(); err != nil {
			return err
		}
	}
	return l.local.SetStartOffset(below)
}

// Detach removes the files of a log that is no longer tiered, once its segments alone yield the same start after a crash.
func (l *Log) Detach() error {
	if l.stored == nil || l.stored.Start != l.local.DurableStartOffset() || l.stored.Start != l.local.Segments()[0] {
		return nil
	}
	for _, name := range []string{witnessFile, CheckpointFile} {
		if err := errors.Join(l.fsys.Remove(l.path(name)), l.fsys.SyncDir(l.local.Dir())); err != nil {
			return err
		}
	}
	l.stored = nil
	return nil
}
