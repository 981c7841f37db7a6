// Package removal deletes the directories of replicas that have left the broker. A directory is renamed immediately, so
// that the partition can return, and deleted in the background. The new name lets a restart resume the deletion.
// The replicas of a deleted topic are kept first, for as long as package deletedtopic allows the deletion to be undone.
package removal

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Reasons of a removal, in nodeapi.ReplicaDeleted.
const (
	TopicDeleted = "TopicDeleted"
	Reassigned   = "Reassigned"
)

// Dir is a renamed directory that is to be deleted.
type Dir struct {
	name   string // of the directory, within the data directory
	topic  string
	id     ident.TopicPartition
	reason string
	epoch  int32 // of the partition without this replica, -1 when that is not known
}

// Remover deletes directories one at a time, in a goroutine that lives while there are any. It is safe for concurrent
// use. The caller must have closed the log, and must not open one in a directory that is being renamed.
type Remover struct {
	env         *host.Env
	checkpoints *logdir.Checkpoints
	ctx         context.Context
	cancel      context.CancelFunc
	working     sync.WaitGroup

	mu      sync.Mutex
	queue   []Dir
	running bool
	// left are the directories that are not deleted yet, whether or not they are in the queue.
	left map[string]ident.TopicPartition
	// kept are the replicas of deleted topics. keptChanges counts the changes of the map.
	kept        map[ident.TopicPartition]*keptDir
	keptChanges int
}

// New returns a Remover for the broker's data directory.
func New(env *host.Env, checkpoints *logdir.Checkpoints) *Remover {
	ctx, cancel := context.WithCancel(context.Background())
	return &Remover{
		env: env, checkpoints: checkpoints, ctx: ctx, cancel: cancel, left: map[string]ident.TopicPartition{},
		kept: map[ident.TopicPartition]*keptDir{},
	}
}

// Pending returns the partition of each directory that is waiting for deletion.
func (q *Remover) Pending() []ident.TopicPartition {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Collect(maps.Values(q.left))
}

// deleting reports whether a deletion is in progress.
func (q *Remover) deleting() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.running
}

// Go runs the preparation of a deletion in a goroutine that Stop waits for.
func (q *Remover) Go(f func()) { q.working.Go(f) }

// Wait waits until no deletion is in progress or scheduled.
func (q *Remover) Wait() { q.working.Wait() }

// Delete renames a replica's directory and queues its deletion.
func (q *Remover) Delete(dir, topic string, id ident.TopicPartition, reason string) error {
	name, err := q.mark(topic, id, deleteSuffix)
	if err == nil {
		q.add(Dir{name: name, topic: topic, id: id, reason: reason, epoch: q.partitionEpoch(id)})
		return nil
	}
	q.addPending(filepath.Base(dir), id)
	return err
}

// MarkStray renames the directory of a replica whose topic is not in the metadata.
func (q *Remover) MarkStray(topic string, id ident.TopicPartition) (Dir, error) {
	dir := filepath.Join(q.env.Config.DataDir, log.DirName(topic, id.Index))
	name, err := q.mark(topic, id, straySuffix)
	if err == nil {
		q.env.Logger.Warn("marked the directory of an unknown topic as stray; it will be deleted after a delay",
			"dir", dir, "topicId", id.Topic, "to", name, "after", q.env.Config.Timing.StrayDelay)
	}
	return Dir{name: name, topic: topic, id: id, reason: TopicDeleted, epoch: -1}, err
}

func (q *Remover) add(r Dir) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.queue = append(q.queue, r)
	q.left[r.name] = r.id
	if !q.running && q.ctx.Err() == nil {
		q.running = true
		q.working.Go(q.run)
	}
}

// DeleteLater queues stray directories after Timing.StrayDelay, except those whose partitions are assigned to this
// broker by then.
func (q *Remover) DeleteLater(list []Dir) {
	if len(list) == 0 {
		return
	}
	delay := q.env.Config.Timing.StrayDelay
	q.working.Go(func() {
		select {
		case <-q.ctx.Done():
			return
		case <-time.After(delay):
		}
		for _, r := range list {
			// A broker that has missed a deletion and its undo has copied the replica again.
			if _, undone := deletedtopic.UndoOf(q.env.Image(), r.id.Topic); !undone && q.env.Assigned(q.env.Image(), r.id) {
				q.env.Logger.Error("keeping a stray directory because its partition is now assigned to this node",
					"dir", r.name)
				continue
			}
			q.add(r)
		}
	})
}

// Stop leaves the rest to the next start. Nothing may be added any more.
func (q *Remover) Stop() {
	q.cancel()
	q.working.Wait()
}

func (q *Remover) next() (Dir, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queue) == 0 || q.ctx.Err() != nil {
		q.running = false
		return Dir{}, false
	}
	r := q.queue[0]
	q.queue = q.queue[1:]
	return r, true
}

// Pauses between attempts to delete a directory.
const (
	removalRetryMin = time.Second
	removalRetryMax = time.Minute
)

func (q *Remover) run() {
	pause := removalRetryMin
	for {
		r, ok := q.next()
		if !ok {
			return
		}
		err := q.deleteFiles(r)
		if err == nil {
			pause = removalRetryMin
			q.env.Logger.Info("deleted the directory of a removed replica", "dir", r.name)
			q.removePending(r.name)
			q.env.Facts.Add(nodeapi.Fact{
				Kind: nodeapi.ReplicaDeleted, Time: q.env.Clock.Wall().UTC(),
				TopicID: r.id.Topic, Topic: r.topic, Index: r.id.Index,
				PartitionEpoch: r.epoch, Replica: q.env.Config.NodeID, Reason: r.reason,
			})
			continue
		}
		if q.ctx.Err() != nil {
			continue
		}
		if failure := q.env.Dir.Offline(); failure != nil && !failure.Allows(vfs.OpRemove) {
			q.env.Logger.Error("the data directory is offline; removed replicas will be deleted at the next start",
				"error", err)
			q.mu.Lock()
			q.queue = nil // Resume finds them by their names
			q.mu.Unlock()
			continue
		}
		q.env.Logger.Error("failed to delete the directory of a removed replica; retrying",
			"dir", r.name, "after", pause, "error", err)
		q.mu.Lock()
		q.queue = append(q.queue, r) // at the end, so that it does not block the others
		q.mu.Unlock()
		select {
		case <-q.ctx.Done():
		case <-time.After(pause):
		}
		pause = min(2*pause, removalRetryMax)
	}
}

// deleteFiles removes a directory file by file, so that Stop need not wait for all of it.
func (q *Remover) deleteFiles(r Dir) error {
	dir := filepath.Join(q.env.Config.DataDir, r.name)
	// While the checkpoints may name the partition, this directory is the evidence of its removal. On a full disk they
	// cannot be written and freeing space comes first; the next start drops the entries that have no directory.
	if err := q.checkpoints.SyncRemoval(r.topic, r.id.Index); err != nil && q.env.Dir.Offline() == nil {
		return err
	}
	// The rename must be durable first, so that a partly deleted log never appears under its old name.
	if err := q.env.Dir.SyncDir(q.env.Config.DataDir); err != nil {
		return err
	}
	entries, err := q.env.Dir.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if err := q.ctx.Err(); err != nil {
			return err
		}
		if err := q.env.Dir.RemoveAll(filepath.Join(dir, entry.Name())); err != nil {
			return err
		}
	}
	if err := q.env.Dir.RemoveAll(dir); err != nil {
		return err
	}
	return q.env.Dir.SyncDir(q.env.Config.DataDir)
}

// Resume queues the deletions that a shutdown or a crash interrupted. It must precede the opening of logs. It drops the
// checkpoints of partitions that have only a renamed directory.
func (q *Remover) Resume() error {
	entries, err := q.env.Dir.ReadDir(q.env.Config.DataDir)
	if err != nil {
		return err
	}
	there := map[string]bool{}
	for _, entry := range entries {
		there[entry.Name()] = true
	}
	absent := map[string][]string{} // by markedStem, the full names of topics that have checkpoints and no directory
	for key := range q.checkpoints.Partitions() {
		if stem := markedStem(key.Topic, key.Index); !there[log.DirName(key.Topic, key.Index)] {
			absent[stem] = append(absent[stem], key.Topic)
		}
	}
	for _, entry := range entries {
		topic, id, ok := parseMarked(entry.Name(), deleteSuffix)
		aside, stray, isStray := parseMarked(entry.Name(), straySuffix)
		if isStray {
			topic, id = aside, stray
		}
		if !ok && !isStray {
			continue
		}
		for _, fullName := range absent[markedStem(topic, id.Index)] {
			q.checkpoints.Remove(fullName, id.Index)
			topic = fullName
		}
		if isStray && entry.IsDir() && hasNote(q.env.Dir, q.path(entry.Name())) {
			q.loadKept(Dir{name: entry.Name(), topic: topic, id: id, reason: TopicDeleted, epoch: -1})
		}
		if !ok || !entry.IsDir() {
			continue
		}
		q.env.Logger.Info("resuming the deletion of a replica", "dir", entry.Name())
		q.add(Dir{name: entry.Name(), topic: topic, id: id, epoch: -1})
	}
	return nil
}

// partitionEpoch returns the partition's epoch in the current image, or -1.
func (q *Remover) partitionEpoch(id ident.TopicPartition) int32 {
	if p, ok := q.env.Image().Partition(id); ok {
		return p.PartitionEpoch
	}
	return -1
}

// addPending notes a directory that could not be renamed and is not deleted before the next start.
func (q *Remover) addPending(name string, id ident.TopicPartition) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.left[name] = id
}

// removePending notes that a directory is gone.
func (q *Remover) removePending(name string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.left, name)
}
