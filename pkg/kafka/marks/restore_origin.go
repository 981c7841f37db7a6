package marks

import (
	"iter"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const originPrefix = "origin."

// Origin is where the records of a single restored topic come from. The metadata keeps it for the life of the topic.
type Origin struct {
	// Requester is the UID of the Topic object.
	Requester string `json:"requester"`
	// Bucket and Prefix are empty if they are the cluster's own.
	Bucket string        `json:"bucket,omitempty"`
	Prefix string        `json:"prefix,omitempty"`
	Source RestoreSource `json:"source"`
	// Topic, TopicID and Partitions describe the topic in the source. The restored one has another id.
	Topic      string     `json:"topic"`
	TopicID    ident.UUID `json:"topicId"`
	Partitions int32      `json:"partitions"`
	// Deleted is set if the restore was to undo a deletion, but the deleted replicas were gone.
	Deleted bool `json:"deleted,omitempty"`
	// OffsetsID and OffsetsPartitions describe the source's __consumer_offsets, and are zero if it has none.
	OffsetsID         ident.UUID `json:"offsetsId,omitzero"`
	OffsetsPartitions int32      `json:"offsetsPartitions,omitempty"`
}

// OriginOf returns false for a topic that was created empty, or restored with the whole cluster.
func OriginOf(image *metadata.Image, topic ident.UUID) (Origin, bool) {
	if restoreConfigs(image).Len() == 0 {
		return Origin{}, false
	}
	return readRestore[Origin](image, originPrefix+topic.String())
}

// WithOrigin iterates over the ids that have an Origin. That of a deleted topic remains until the controller removes it.
func WithOrigin(image *metadata.Image) iter.Seq[ident.UUID] { return idsWith(image, originPrefix) }

// Record returns the record that stores the origin of a topic.
func (o Origin) Record(topic ident.UUID) *metadata.ConfigRecord {
	return restoreRecord(originPrefix+topic.String(), encodeRestore(o))
}

// OriginRemoval returns the records that remove the losses of a deleted topic, and then its origin.
func OriginRemoval(image *metadata.Image, topic ident.UUID) []metadata.Record {
	var records []metadata.Record
	for key := range restoreConfigs(image).All() {
		if strings.HasPrefix(key, lossKeyPrefix(topic)) {
			records = append(records, restoreRecord(key, nil))
		}
	}
	return append(records, restoreRecord(originPrefix+topic.String(), nil))
}

// SourceOf returns the source of a topic's own restore, or else of the cluster's. It is zero without either.
func SourceOf(image *metadata.Image, topic string) RestoreSource {
	if restoreConfigs(image).Len() == 0 {
		return RestoreSource{}
	}
	if t, exists := image.Topic(topic); exists {
		if origin, restored := OriginOf(image, t.ID); restored {
			return origin.Source
		}
	}
	source, _ := Imported(image)
	return source
}

// ClusterLosses returns the Losses without those of the topics that have an Origin.
func ClusterLosses(image *metadata.Image) (losses []Loss) {
	for _, loss := range Losses(image) {
		if _, single := OriginOf(image, loss.Topic); !single {
			losses = append(losses, loss)
		}
	}
	return losses
}
