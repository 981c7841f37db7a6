package replicas

import (
	"io/fs"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/replicas/removal"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// clearStrays finds the directories of partitions that left this broker while it was down (KAFKA-16209), once the
// initial logs are open. It deletes those of reassigned partitions. Those of unknown topics are renamed and deleted
// after a delay, which gives an administrator time to notice wrong metadata. A directory without a topic id is kept.
func (a *applier) clearStrays(image *metadata.Image) {
	if failure := a.env.Dir.Offline(); failure != nil && !failure.Allows(vfs.OpRename) {
		return // on a disk that is only full, this is what makes room
	}
	entries, err := a.env.Dir.ReadDir(a.env.Config.DataDir)
	if err != nil {
		a.env.Logger.Error("failed to list the data directory", "dir", a.env.Config.DataDir, "error", err)
		return
	}
	a.forgetAbsent(entries)
	known := map[string]bool{}
	a.hosted.each(func(r *Replica) { known[filepath.Base(r.dir)] = true })
	var strays []removal.Dir
	for _, entry := range entries {
		if stray, ok := removal.ParseStray(entry.Name()); ok && entry.IsDir() {
			if !a.removals.IsKept(stray) {
				strays = append(strays, stray)
			}
			continue
		}
		topic, index, err := log.ParseDirName(entry.Name())
		dir := filepath.Join(a.env.Config.DataDir, entry.Name())
		if err != nil || !entry.IsDir() || topic == ident.MetadataTopic || known[entry.Name()] ||
			a.openings.inProgress[dir] != nil {
			continue
		}
		a.activity.Advance()
		if stray, ok := a.clearStray(image, dir, topic, index); ok {
			strays = append(strays, stray)
		}
	}
	a.removals.DeleteLater(strays)
	a.cleared = true
	a.env.Facts.Add(nodeapi.Fact{
		Kind: nodeapi.StraysCleared, Time: a.env.Clock.Wall().UTC(), Index: -1, Replica: a.env.Config.NodeID,
	})
}

// forgetAbsent drops the checkpoints of partitions that have no directory. A crash during a removal can leave them
// behind, and they must not apply to a later topic with the same name.
func (a *applier) forgetAbsent(entries []fs.DirEntry) {
	there := map[string]bool{}
	for _, entry := range entries {
		there[entry.Name()] = true
	}
	for key := range a.checkpoints.Partitions() {
		name := log.DirName(key.Topic, key.Index)
		if !there[name] && a.openings.inProgress[filepath.Join(a.env.Config.DataDir, name)] == nil {
			a.checkpoints.Remove(key.Topic, key.Index)
		}
	}
}

// clearStray handles the directory of a partition that is not open here. It returns it if it is to be deleted later.
func (a *applier) clearStray(image *metadata.Image, dir, topic string, index int32) (stray removal.Dir, ok bool) {
	found, err := logdir.TopicOf(a.env.Dir, dir)
	id := ident.TopicPartition{Topic: found, Index: index}
	current, exists := image.TopicByID(found) // An undone deletion can have given it another name.
	if err != nil || a.env.Assigned(image, id) && current.Name == topic {
		if a.env.Dir.Offline() == nil { // else no replica is open
			a.env.Logger.Warn("keeping a partition directory that matches no replica on this node",
				"dir", dir, "error", err)
		}
		return stray, false
	}
	a.checkpoints.Remove(topic, index)
	if !exists {
		stray, err = a.removals.MarkStray(topic, id)
		ok = err == nil
	} else {
		a.env.Logger.Info("removed a replica that was reassigned while this node was down",
			"topic", topic, "index", index, "dir", dir)
		err = a.removals.Delete(dir, topic, id, removal.Reassigned)
	}
	if err != nil {
		a.env.Logger.Error("failed to delete the directory of a removed replica", "dir", dir, "error", err)
	}
	return stray, ok
}
