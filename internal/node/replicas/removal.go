package replicas

import (
	"fmt"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/replicas/removal"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// removeReplica closes a replica that the committed metadata no longer assigns to this broker, and deletes its
// directory unless the topic's deletion can be undone.
func (a *applier) removeReplica(image *metadata.Image, r *Replica, topicExists bool) {
	if deleted, kept := deletedtopic.Find(image, r.topic, r.id.Topic); kept && a.env.Dir.Offline() == nil {
		a.keepReplica(r, deleted.CrashedSince(image, a.env.Config.NodeID))
		return
	}
	a.hosted.remove(r)
	rest := r.discard()
	a.checkpoints.Remove(r.topic, r.id.Index)
	reason := removal.TopicDeleted
	if topicExists {
		reason = removal.Reassigned
	}
	a.env.Logger.Info("replica removed", "topic", r.topic, "index", r.id.Index, "reason", reason)
	if rest == nil {
		a.deleteReplica(r, reason)
		return
	}
	// A flush is in progress. Metadata must not wait for it, but a new replica in the same directory must.
	a.openings.occupy(r.topic, r.id, r.dir)
	a.removals.Go(func() {
		rest()
		a.mu.Lock()
		defer a.mu.Unlock()
		a.deleteReplica(r, reason)
		a.release(r)
	})
}

// release lets the next replica have the directory of a removed one. applier.mu is held.
func (a *applier) release(r *Replica) {
	delete(a.openings.inProgress, r.dir)
	a.applyDirectory(a.env.Image(), r.topic, r.id)
	a.noteProgress()
}

// deleteReplica queues the deletion of a discarded replica's directory. applier.mu is held.
func (a *applier) deleteReplica(r *Replica, reason string) {
	if err := a.removals.Delete(r.dir, r.topic, r.id, reason); err != nil {
		// A disk that fails a rename cannot be trusted with writes.
		a.env.TakeOffline(fmt.Errorf("remove the replica %s-%d: %w", r.topic, r.id.Index, err))
	}
}

// removeUnopened deletes the directory of a removed replica whose log was never opened, because the data directory was
// full at startup. That frees the space which the broker needs to recover.
func (a *applier) removeUnopened(image *metadata.Image, topic string, id ident.TopicPartition) {
	failure := a.env.Dir.Offline()
	if failure == nil || !failure.Allows(vfs.OpRename) {
		return
	}
	dir := filepath.Join(a.env.Config.DataDir, log.DirName(topic, id.Index))
	if _, hosted := a.hosted.get(id); hosted || a.openings.inProgress[dir] != nil {
		return
	}
	if a.env.Assigned(image, id) {
		return
	}
	reason := removal.TopicDeleted
	if _, exists := image.TopicByID(id.Topic); exists {
		reason = removal.Reassigned
	}
	if found, err := logdir.TopicOf(a.env.Dir, dir); err != nil || found != id.Topic {
		return // it was never here
	}
	a.checkpoints.Remove(topic, id.Index)
	a.env.Logger.Info("replica removed", "topic", topic, "index", id.Index, "reason", reason)
	if err := a.removals.Delete(dir, topic, id, reason); err != nil {
		a.env.Logger.Error("failed to delete the directory of a removed replica", "dir", dir, "error", err)
	}
}
