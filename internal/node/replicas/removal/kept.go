package removal

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// keptDir is immutable.
type keptDir struct {
	Dir
	Kept
	// changed is set if the segments differ from those that were kept.
	changed bool
}

// Keep renames the directory of a deleted topic's replica, whose log must be closed. It waits for the disk.
func (q *Remover) Keep(topic string, id ident.TopicPartition, kept Kept) error {
	dir := q.path(log.DirName(topic, id.Index))
	segments, err := listSegments(q.env.Dir, dir)
	if err != nil {
		return err
	}
	kept.Checksum = kept.checksum(segments)
	if err := writeNote(q.env.Dir, dir, kept); err != nil {
		return err
	}
	name, err := q.mark(topic, id, straySuffix)
	if err != nil {
		return err
	}
	// The checkpoints must outlast the old name. Without them, deleted records would return.
	if err := q.env.Dir.SyncDir(q.env.Config.DataDir); err != nil {
		return err
	}
	q.checkpoints.Remove(topic, id.Index)
	q.addKept(&keptDir{Dir{name: name, topic: topic, id: id, reason: TopicDeleted, epoch: -1}, kept, false})
	return nil
}

// Attach moves the kept directory of a partition, if there is one, to where its log is opened. A directory that is
// there must have no topic id, and becomes a stray.
func (q *Remover) Attach(topic string, id ident.TopicPartition) (attached bool, err error) {
	q.mu.Lock()
	k := q.kept[id]
	q.mu.Unlock()
	if k == nil || !q.takeKept(k) {
		return false, nil
	}
	name := log.DirName(topic, id.Index)
	if _, err := q.env.Dir.Stat(q.path(name)); err == nil {
		stray, err := q.MarkStray(topic, ident.TopicPartition{Index: id.Index})
		if err != nil {
			return false, err
		}
		q.DeleteLater([]Dir{stray})
	}
	q.checkpoints.Set(topic, id.Index, k.HighWatermark, k.RecoveryPoint, k.LogStart)
	q.checkpoints.SetCleanOffset(topic, id.Index, k.CleanOffset)
	if err := q.checkpoints.Write(); err != nil {
		return false, fmt.Errorf("write the checkpoints: %w", err)
	}
	if _, err := q.env.Dir.Stat(q.path(k.name)); errors.Is(err, fs.ErrNotExist) {
		return false, nil // The checkpoints now show the loss, as for any missing directory.
	}
	if err := q.env.Dir.Rename(q.path(k.name), q.path(name)); err != nil {
		return false, err
	}
	// The note must outlast the old name, or a crash would leave a suspect replica.
	if err := q.env.Dir.SyncDir(q.env.Config.DataDir); err != nil {
		return false, err
	}
	q.env.Logger.Info("attached the replica of a deleted topic", "topic", topic, "index", id.Index, "dir", k.name)
	return true, removeNote(q.env.Dir, q.path(name))
}

// IsKept reports whether a stray directory is a kept one, which DeleteLater must not get.
func (q *Remover) IsKept(stray Dir) bool {
	return q.keptAs(stray.id).name == stray.name || hasNote(q.env.Dir, q.path(stray.name))
}

// keptAs returns the kept directory of a partition, or the zero value.
func (q *Remover) keptAs(id ident.TopicPartition) Dir {
	q.mu.Lock()
	defer q.mu.Unlock()
	if k := q.kept[id]; k != nil {
		return k.Dir
	}
	return Dir{}
}

// KeepStrays keeps the directories that have lost their note. The metadata decides whether a replica is still needed,
// and a missing file does not. It must precede the opening of logs.
func (q *Remover) KeepStrays(image *metadata.Image) error {
	entries, err := q.env.Dir.ReadDir(q.env.Config.DataDir)
	for _, entry := range entries {
		stray, isStray := ParseStray(entry.Name())
		if !isStray || !entry.IsDir() || q.keptAs(stray.id) != (Dir{}) {
			continue
		}
		_, undone := deletedtopic.UndoOf(image, stray.id.Topic)
		if deletedtopic.Has(image, stray.id.Topic) || undone && q.env.Assigned(image, stray.id) {
			q.loadKept(stray)
		}
	}
	return err
}

// loadKept registers a kept directory. Without a usable note, the replica is suspect and its log is scanned.
func (q *Remover) loadKept(stray Dir) {
	kept, changed, err := readNote(q.env.Dir, q.path(stray.name))
	if err != nil {
		q.env.Logger.Warn("failed to read the state of a deleted topic's replica", "dir", stray.name, "error", err)
		kept = Kept{Suspect: true}
	}
	q.addKept(&keptDir{stray, kept, changed})
}

// verify compares a kept directory with its note. It returns nil if the directory is gone or unreadable.
func (q *Remover) verify(k *keptDir) *keptDir {
	segments, err := listSegments(q.env.Dir, q.path(k.name))
	if err != nil {
		return nil
	}
	return &keptDir{k.Dir, k.Kept, !k.describes(segments)}
}

func (q *Remover) addKept(k *keptDir) {
	q.mu.Lock()
	replaced := q.kept[k.id]
	q.mu.Unlock()
	if replaced != nil {
		q.dropKept(replaced)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.kept[k.id] = k
	q.keptChanges++
}

// takeKept reports whether the caller now owns the directory.
func (q *Remover) takeKept(k *keptDir) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.kept[k.id] != k {
		return false
	}
	delete(q.kept, k.id)
	q.keptChanges++
	return true
}

// dropKept queues the deletion of a kept directory. The new name keeps a restart from taking a part for the whole.
func (q *Remover) dropKept(k *keptDir) {
	if !q.takeKept(k) {
		return
	}
	name, err := q.rename(k.name, k.topic, k.id, deleteSuffix)
	if err != nil {
		q.env.Logger.Error("failed to delete the replica of a deleted topic; it is deleted after the next start",
			"dir", k.name, "error", err)
		return
	}
	dir := k.Dir
	dir.name = name
	q.add(dir)
}

// allKept returns a copy of the kept directories, and a number that changes with them.
func (q *Remover) allKept() (map[ident.TopicPartition]*keptDir, int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return maps.Clone(q.kept), q.keptChanges
}

// KeptBytes returns the size of the logs of deleted topics that can still be restored.
func (q *Remover) KeptBytes() (bytes int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, k := range q.kept {
		bytes += k.Bytes
	}
	return bytes
}

func (q *Remover) path(names ...string) string {
	return filepath.Join(q.env.Config.DataDir, filepath.Join(names...))
}
