package marks

import (
	"encoding/json"
	"iter"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// RestoreResource is the name of the resource of type metadata.ResourceBroker.
const RestoreResource = "highwater.restore"

const (
	progressKey = "import"
	// A mark's key ends with the topic id, so that a recreated topic with the same name does not inherit it.
	markPrefix = "topic."
)

// RestoreSource identifies the metadata that a cluster is restored from.
type RestoreSource struct {
	ClusterID string `json:"clusterId"`
	// AtMs is the time of the metadata, in ms since 1970.
	AtMs int64 `json:"atMs"`
	// Offset is that of its last record.
	Offset ident.Offset `json:"offset"`
	// Point is the id of a restore point, and PointAtMs its time. They are zero for the source's current backup.
	Point     string `json:"point,omitempty"`
	PointAtMs int64  `json:"pointAtMs,omitempty"`
	// RecoveryPointMs is a time up to which the source's bucket has all records, or 0 if that is unknown.
	RecoveryPointMs int64 `json:"recoveryPointMs,omitempty"`
	// StartedAtMs is when the restore began. It is 0 if release 0.4.0 or earlier restored a cluster from its current backup.
	StartedAtMs int64 `json:"startedAtMs,omitempty"`
	// AccessOffset and AccessAtMs identify later metadata of the source, which limits the restored credentials and ACLs.
	// They are zero if there is none.
	AccessOffset ident.Offset `json:"accessOffset,omitempty"`
	AccessAtMs   int64        `json:"accessAtMs,omitempty"`
	// Deleted is set for the restore of a cluster.
	Deleted Deletions `json:"deleted,omitzero"`
}

// Deletions summarizes the topics that were deleted shortly before a backup, which is often why it is restored.
type Deletions struct {
	Count    int    `json:"count"`
	Last     string `json:"last"`
	LastAtMs int64  `json:"lastAtMs"`
}

// RestoreProgress is the state of the import of the source's metadata. It changes in the same batch as the records that it counts.
type RestoreProgress struct {
	Source RestoreSource `json:"source"`
	// Items is how many of the source's entries the controller has handled, and Partitions how many of the next one's.
	Items      int   `json:"items,omitempty"`
	Partitions int32 `json:"partitions,omitempty"`
	Done       bool  `json:"done,omitempty"`
}

// Restore is on a topic whose partitions are still being restored.
type Restore struct {
	Epoch ident.Epoch `json:"firstEpoch"`
	// Partitions is the topic's partition count in the source.
	Partitions int32 `json:"partitions"`
}

// EpochGap covers the source's elections after its metadata was uploaded, whose epochs clients and records can have.
const EpochGap = 10_000

// FirstEpoch is the leader epoch at which every restored partition of the topic starts. It is at least EpochGap above
// each leader epoch of the topic in the source's metadata.
func (m Restore) FirstEpoch() ident.Epoch { return m.Epoch }

// WasRestored distinguishes the topics of a restored cluster from those created in it later, by their leader epoch.
func WasRestored(image *metadata.Image, name string) bool {
	topic, exists := image.Topic(name)
	if !exists {
		return false
	}
	first, exists := topic.Partition(0)
	return exists && first.LeaderEpoch >= EpochGap
}

// RestoreStarted returns the progress of an import that has begun or is done.
func RestoreStarted(image *metadata.Image) (RestoreProgress, bool) {
	return readRestore[RestoreProgress](image, progressKey)
}

// AwaitsImport reports whether an import is in progress, or has yet to begin in a cluster that has a source. A cluster with topics
// of its own never begins one.
func AwaitsImport(image *metadata.Image, hasSource bool) bool {
	if progress, started := RestoreStarted(image); started {
		return !progress.Done
	}
	return hasSource && image.NumTopics() == 0
}

// Imported returns the source of a restore, and whether all of its metadata has been imported. The source is zero until the
// import begins.
func Imported(image *metadata.Image) (source RestoreSource, done bool) {
	p, _ := RestoreStarted(image)
	return p.Source, p.Done
}

// RestoreOf returns the mark of a topic whose partitions are still being restored.
func RestoreOf(image *metadata.Image, topic string) (Restore, bool) {
	t, ok := image.Topic(topic)
	if !ok || restoreConfigs(image).Len() == 0 {
		return Restore{}, false
	}
	return readRestore[Restore](image, markPrefix+t.ID.String())
}

// RestorePending returns the number of marked topics.
func RestorePending(image *metadata.Image) int {
	n := 0
	for id := range RestoreMarked(image) {
		if _, ok := image.TopicByID(id); ok {
			n++
		}
	}
	return n
}

// RestoreMarked iterates over the ids that have a mark. The mark of a deleted topic remains until the controller removes it.
func RestoreMarked(image *metadata.Image) iter.Seq[ident.UUID] { return idsWith(image, markPrefix) }

func idsWith(image *metadata.Image, prefix string) iter.Seq[ident.UUID] {
	return func(yield func(ident.UUID) bool) {
		for key := range restoreConfigs(image).All() {
			text, matches := strings.CutPrefix(key, prefix)
			if id, err := ident.ParseUUID(text); matches && err == nil && !yield(id) {
				return
			}
		}
	}
}

// Record returns the record that stores the progress.
func (p RestoreProgress) Record() *metadata.ConfigRecord {
	return restoreRecord(progressKey, encodeRestore(p))
}

// Record returns the record that marks a topic.
func (m Restore) Record(topic ident.UUID) *metadata.ConfigRecord {
	return restoreRecord(markPrefix+topic.String(), encodeRestore(m))
}

// RestoreRemoval returns the record that removes a topic's mark.
func RestoreRemoval(topic ident.UUID) *metadata.ConfigRecord {
	return restoreRecord(markPrefix+topic.String(), nil)
}

func restoreConfigs(image *metadata.Image) metadata.Config {
	return image.Config(metadata.ResourceBroker, RestoreResource)
}

func restoreRecord(key string, value *string) *metadata.ConfigRecord {
	return &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: RestoreResource, Name: key, Value: value}
}

func encodeRestore[T RestoreProgress | Restore | Origin | Pauses | Loss](value T) *string {
	text, _ := json.Marshal(value) // Their fields always encode.
	return new(string(text))
}

func readRestore[T RestoreProgress | Restore | Origin | Pauses](image *metadata.Image, key string) (T, bool) {
	var value, none T
	if text, set := restoreConfigs(image).Get(key); !set || json.Unmarshal([]byte(text), &value) != nil {
		return none, false
	}
	return value, true
}
