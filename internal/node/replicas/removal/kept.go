package removal

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// KeptFile is in the directory of a deleted topic's replica once its log is flushed and closed. The directory has the
// name of a stray.
const KeptFile = "deleted-replica.json"

// Kept is the content of KeptFile.
type Kept struct {
	// The offsets replace those in the checkpoint files, which belong to the next topic with the same name.
	HighWatermark ident.Offset `json:"highWatermark"`
	RecoveryPoint ident.Offset `json:"recoveryPoint"`
	LogStart      ident.Offset `json:"logStart"`
	CleanOffset   ident.Offset `json:"cleanOffset,omitempty"`

	Bytes int64 `json:"bytes"`
	// Suspect is set if the log may lack records that it has acknowledged.
	Suspect bool `json:"suspect,omitempty"`
	// Open has the ids of the producers with an open transaction.
	Open []int64 `json:"open,omitempty"`
}

// keptDir is immutable.
type keptDir struct {
	Dir
	Kept
}

// Keep renames the directory of a deleted topic's replica, whose log must be closed. It waits for the disk.
func (q *Remover) Keep(topic string, id ident.TopicPartition, kept Kept) error {
	data, err := json.Marshal(kept)
	if err != nil {
		return err
	}
	if err := vfs.WriteFileAtomic(q.env.Dir, q.path(log.DirName(topic, id.Index), KeptFile), data); err != nil {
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
	q.addKept(&keptDir{Dir{name: name, topic: topic, id: id, reason: TopicDeleted, epoch: -1}, kept})
	return nil
}

// Attach moves the kept directory of a partition, if there is one, to where its log is opened. A directory that is
// there must have no valid partition.metadata, and becomes a stray.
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
	if err := q.env.Dir.Rename(q.path(k.name), q.path(name)); err != nil {
		return false, err
	}
	// The file must outlast the old name, or a crash would leave an ordinary stray.
	if err := q.env.Dir.SyncDir(q.env.Config.DataDir); err != nil {
		return false, err
	}
	q.env.Logger.Info("attached the replica of a deleted topic", "topic", topic, "index", id.Index, "dir", k.name)
	return true, q.env.Dir.Remove(q.path(name, KeptFile))
}

// IsKept reports whether a stray directory is a kept one, which DeleteLater must not get.
func (q *Remover) IsKept(stray Dir) bool {
	_, err := q.env.Dir.Stat(q.path(stray.name, KeptFile))
	return err == nil
}

// loadKept registers a stray directory that has a KeptFile. If that is unreadable, the log is scanned and suspect.
func (q *Remover) loadKept(stray Dir) {
	data, err := vfs.ReadFile(q.env.Dir, q.path(stray.name, KeptFile))
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var kept Kept
	if err == nil {
		err = json.Unmarshal(data, &kept)
	}
	if err != nil {
		q.env.Logger.Warn("failed to read the state of a deleted topic's replica", "dir", stray.name, "error", err)
		kept = Kept{Suspect: true}
	}
	q.addKept(&keptDir{stray, kept})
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
