package logdir

import (
	"path/filepath"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// topicIDPrefix begins the name of an empty file in a replica's directory, and the topic's id ends it. A directory with
// another id than its topic's is deleted, so that must not depend on partition.metadata alone: the file has no checksum,
// and a corrupt or older copy looks like that of a recreated topic.
const topicIDPrefix = "topic-"

// TopicOf returns the id of the topic that a replica's directory belongs to. For a directory that MarkTopic has not
// marked, it is log.ReadPartitionMetadata.
func TopicOf(fsys vfs.FS, dir string) (ident.UUID, error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return ident.UUID{}, err
	}
	for _, entry := range entries {
		text, marks := strings.CutPrefix(entry.Name(), topicIDPrefix)
		if !marks {
			continue
		}
		if id, err := ident.ParseUUID(text); err == nil {
			return id, nil
		}
	}
	return log.ReadPartitionMetadata(fsys, dir)
}

// MarkTopic records the topic of a replica's directory in a file name. It needs no sync, because partition.metadata is durable.
func MarkTopic(fsys vfs.FS, dir string, id ident.UUID) error {
	name := filepath.Join(dir, topicIDPrefix+id.String())
	if _, err := fsys.Stat(name); err == nil {
		return nil
	}
	return vfs.WriteFile(fsys, name, nil, false)
}
