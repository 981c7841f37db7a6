package removal

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Kafka's suffixes for the directories of removed replicas and of unknown topics.
const deleteSuffix, straySuffix = "-delete", "-stray"

// mark renames a replica's directory to <topic>-<index>.<topic id><suffix>. A number follows the id while an earlier
// copy is still being deleted.
func (q *Remover) mark(topic string, id ident.TopicPartition, suffix string) (string, error) {
	return q.rename(log.DirName(topic, id.Index), topic, id, suffix)
}

// rename is mark for a directory with any name.
func (q *Remover) rename(from, topic string, id ident.TopicPartition, suffix string) (string, error) {
	dir := filepath.Join(q.env.Config.DataDir, from)
	for n := 0; ; n++ {
		name := markedName(markedStem(topic, id.Index), id.Topic, n, suffix)
		if _, err := q.env.Dir.Stat(filepath.Join(q.env.Config.DataDir, name)); err == nil {
			continue
		} else if !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		return name, q.env.Dir.Rename(dir, filepath.Join(q.env.Config.DataDir, name))
	}
}

// maxMarkedTopic truncates a topic's name of up to 249 bytes, so that a marked name fits in 255 (KAFKA-4893).
const maxMarkedTopic = 200

// markedStem is how the marked names of a partition's directory begin.
func markedStem(topic string, index int32) string {
	return log.DirName(topic[:min(len(topic), maxMarkedTopic)], index)
}

func markedName(dir string, topic ident.UUID, n int, suffix string) string {
	number := ""
	if n > 0 {
		number = "~" + strconv.Itoa(n)
	}
	return dir + "." + topic.String() + number + suffix
}

// parseMarked parses a marked name. It is strict, because the name of a topic may end with the same suffix.
func parseMarked(name, suffix string) (topic string, id ident.TopicPartition, ok bool) {
	stem, marked := strings.CutSuffix(name, suffix)
	dot := strings.LastIndexByte(stem, '.')
	if !marked || dot < 0 {
		return "", id, false
	}
	topic, index, err := log.ParseDirName(stem[:dot])
	if err != nil {
		return "", id, false
	}
	text, number, numbered := strings.Cut(stem[dot+1:], "~")
	if _, err := strconv.ParseUint(number, 10, 31); numbered && err != nil {
		return "", id, false
	}
	uuid, err := ident.ParseUUID(text)
	return topic, ident.TopicPartition{Topic: uuid, Index: index}, err == nil
}

// ParseStray recognizes the name of a directory that MarkStray has renamed.
func ParseStray(name string) (Dir, bool) {
	topic, id, ok := parseMarked(name, straySuffix)
	return Dir{name: name, topic: topic, id: id, reason: TopicDeleted, epoch: -1}, ok
}
