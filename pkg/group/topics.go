package group

import (
	"iter"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Topic is what the coordinator needs to know about a topic.
type Topic struct {
	ID         ident.UUID
	Name       string
	Partitions int32
}

// Topics is an immutable view of the cluster's topics. The lookups return the zero Topic for one that does not exist.
type Topics interface {
	ByName(name string) (Topic, bool)
	ByID(id ident.UUID) (Topic, bool)
	All() iter.Seq[Topic]
	// Restorable reports whether an id is that of a deleted topic whose deletion can be undone.
	Restorable(id ident.UUID) bool
	// PausedMillis returns how much of the time between 2 wall-clock times a topic has spent in a backup, or deleted.
	PausedMillis(name string, since, now int64) int64
}

// TopicsOf returns the topics of a metadata image.
func TopicsOf(image *metadata.Image) Topics { return imageTopics{image} }

// ChangesTopics reports whether a metadata change creates, grows or deletes a topic, and so calls for
// Shard.TopicsChanged. deleted is also set when a deletion is undone or becomes final.
func ChangesTopics(before, after *metadata.Image, delta *metadata.Delta) (changed, deleted bool) {
	if len(delta.DeletedTopics()) > 0 || deletedtopic.Records(before) != deletedtopic.Records(after) {
		return true, true
	}
	for _, id := range delta.ChangedTopics() {
		old, _ := topicOf(before.TopicByID(id))
		if now, _ := topicOf(after.TopicByID(id)); now != old {
			return true, false
		}
	}
	return false, false
}

type imageTopics struct{ image *metadata.Image }

func (t imageTopics) ByName(name string) (Topic, bool) { return topicOf(t.image.Topic(name)) }
func (t imageTopics) ByID(id ident.UUID) (Topic, bool) { return topicOf(t.image.TopicByID(id)) }

func (t imageTopics) Restorable(id ident.UUID) bool { return deletedtopic.Has(t.image, id) }

func (t imageTopics) PausedMillis(name string, since, now int64) int64 {
	return marks.PausesOf(t.image, name, now).After(since)
}

func (t imageTopics) All() iter.Seq[Topic] {
	return func(yield func(Topic) bool) {
		for stored := range t.image.Topics() {
			if topic, _ := topicOf(stored, true); !yield(topic) {
				return
			}
		}
	}
}

func topicOf(t *metadata.Topic, exists bool) (Topic, bool) {
	if !exists {
		return Topic{}, false
	}
	return Topic{ID: t.ID, Name: t.Name, Partitions: int32(t.NumPartitions())}, true
}
