package deletedtopic

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// ResourceName is the resource of type metadata.ResourceBroker that has the deleted topics. It changes only when one
// is added or removed.
const ResourceName = "highwater.deleted"

const (
	// A topic's key has its name, so that a search by name decodes no other topic.
	topicPrefix    = "topic."
	replicasPrefix = "replicas."
	// chunkBytes keeps a value below the 32 KiB that a string in a record may have.
	chunkBytes = 16 << 10
)

// Topic is a deleted topic whose replicas the brokers keep.
type Topic struct {
	Name string     `json:"name"`
	ID   ident.UUID `json:"id"`
	// Offset is that of the deletion in the metadata log. It distinguishes the deletions of a topic that was restored.
	Offset      ident.Offset `json:"offset"`
	DeletedAtMs int64        `json:"deletedAtMs"`
	// Tenant is the namespace that had the topic's prefix, or "".
	Tenant string `json:"tenant,omitempty"`

	// Partitions and Replicas are counts. Brokers have a replica.
	Partitions int32          `json:"partitions"`
	Replicas   int            `json:"replicas"`
	Brokers    []ident.NodeID `json:"brokers"`
	// LeaderEpoch and PartitionEpoch are the highest of any partition.
	LeaderEpoch    ident.Epoch `json:"leaderEpoch"`
	PartitionEpoch int32       `json:"partitionEpoch"`
	Cleanup        Cleanup     `json:"cleanup"`
	// Safeguards has the topic's own configs for durability, which an undo keeps unless it specifies them.
	Safeguards map[string]string `json:"safeguards,omitempty"`
}

// Cleanup has the configs that decide which records a topic keeps, and where.
type Cleanup struct {
	Compact        bool  `json:"compact,omitempty"`
	Delete         bool  `json:"delete,omitempty"`
	RetentionMs    int64 `json:"retentionMs"`
	RetentionBytes int64 `json:"retentionBytes"`
	Tiered         bool  `json:"tiered,omitempty"`

	DeleteRetentionMs  int64 `json:"deleteRetentionMs,omitempty"`
	MinCompactionLagMs int64 `json:"minCompactionLagMs,omitempty"`
}

// Partition is the state of a partition at its deletion.
type Partition struct {
	Replicas []ident.NodeID
	// InSync have every committed record. The leader comes first, then the ISR, then the eligible leader replicas.
	InSync []ident.NodeID
}

// Describe returns a topic that is about to be deleted, without its Offset, DeletedAtMs, Cleanup and Safeguards.
func Describe(image *metadata.Image, topic *metadata.Topic) (Topic, []Partition) {
	t := Topic{Name: topic.Name, ID: topic.ID, Partitions: int32(topic.NumPartitions())}
	var partitions []Partition
	for _, p := range topic.Partitions() {
		t.Replicas += len(p.Replicas)
		t.Brokers = append(t.Brokers, p.Replicas...)
		t.LeaderEpoch = max(t.LeaderEpoch, p.LeaderEpoch)
		t.PartitionEpoch = max(t.PartitionEpoch, p.PartitionEpoch)
		partitions = append(partitions, Partition{p.Replicas, inSync(p)})
	}
	slices.Sort(t.Brokers)
	t.Brokers = slices.Clone(slices.Compact(t.Brokers))
	state := marks.BackupOf(image)
	for namespace := range state.Tenants {
		if state.Owns(namespace, topic.Name) { // No 2 recorded prefixes overlap.
			t.Tenant = namespace
		}
	}
	return t, partitions
}

func inSync(p *metadata.Partition) (ids []ident.NodeID) {
	if p.RecoveryState == metadata.Recovering { // Its leader may lack records that only the bucket has.
		return nil
	}
	for _, id := range slices.Concat([]ident.NodeID{p.Leader}, p.ISR, p.ELR) {
		if dir, assigned := p.Directory(id); assigned && dir != ident.LostDirectory && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// DeletedAt returns the time of the deletion in whole seconds.
func (t Topic) DeletedAt() time.Time {
	return time.UnixMilli(t.DeletedAtMs).UTC().Truncate(time.Second)
}

// All returns the deleted topics, the oldest first.
func All(image *metadata.Image) []Topic { return withPrefix(image, topicPrefix) }

// Named returns the deleted topics that had a name, the oldest first.
func Named(image *metadata.Image, name string) []Topic {
	return withPrefix(image, topicPrefix+name+"/")
}

func withPrefix(image *metadata.Image, prefix string) (topics []Topic) {
	for key, value := range Records(image).All() {
		if !strings.HasPrefix(key, prefix) {
			continue
		}
		if t, valid := decode[Topic](value); valid {
			topics = append(topics, t)
		}
	}
	slices.SortFunc(topics, func(a, b Topic) int { return cmp.Compare(a.Offset, b.Offset) })
	return topics
}

// Has reports whether an id is that of a deleted topic whose replicas are kept.
func Has(image *metadata.Image, id ident.UUID) bool {
	_, kept := Records(image).Get(replicasKey(id, 0))
	return kept
}

// Find returns the deleted topic with a name and an id.
func Find(image *metadata.Image, name string, id ident.UUID) (Topic, bool) {
	value, _ := Records(image).Get(Topic{Name: name, ID: id}.key())
	return decode[Topic](value)
}

// Select returns the deleted topic that a restore asks for: the last one with the name, or the one with that id. A time
// or a location always selects a backup. A tenant must have had the topic's prefix at the deletion, and still have it.
func Select(image *metadata.Image, source marks.TopicSource) (Topic, bool) {
	if source.AtMs != 0 || source.Bucket != "" || source.Prefix != "" {
		return Topic{}, false
	}
	candidates := Named(image, source.Topic)
	if id, err := ident.ParseUUID(source.Topic); err == nil && Has(image, id) {
		candidates = slices.DeleteFunc(All(image), func(t Topic) bool { return t.ID != id })
	}
	for _, t := range slices.Backward(candidates) {
		if t.VisibleTo(source.Tenant) && marks.MayRestore(image, source.Tenant, t.Name) {
			return t, true
		}
	}
	return Topic{}, false
}

// VisibleTo reports whether a tenant may restore the topic. "" is the cluster's own namespace.
func (t Topic) VisibleTo(tenant string) bool { return tenant == "" || tenant == t.Tenant }

// Requested returns the ids of the deleted topics that a stored request is about to restore.
func Requested(image *metadata.Image) map[ident.UUID]bool {
	ids := map[ident.UUID]bool{}
	for _, request := range marks.TopicRestores(image) {
		if t, found := Select(image, request.TopicSource); found && !request.Begun() {
			ids[t.ID] = true
		}
	}
	return ids
}

// Assignment returns the topic's partitions by their index.
func (t Topic) Assignment(image *metadata.Image) []Partition {
	var text strings.Builder
	for chunk := 0; ; chunk++ {
		value, found := Records(image).Get(replicasKey(t.ID, chunk))
		if !found {
			break
		}
		text.WriteString(value)
	}
	partitions := make([]Partition, t.Partitions)
	for i, part := range strings.Split(text.String(), ";") {
		if replicas, inSync, valid := strings.Cut(part, "/"); valid && i < len(partitions) {
			partitions[i] = Partition{parseIDs(replicas), parseIDs(inSync)}
		}
	}
	return partitions
}

// Store returns the records that add the topic.
func (t Topic) Store(partitions []Partition) []metadata.Record {
	parts := make([]string, len(partitions))
	for i, p := range partitions {
		parts[i] = formatIDs(p.Replicas, ",") + "/" + formatIDs(p.InSync, ",")
	}
	records := []metadata.Record{record(ResourceName, t.key(), encode(t))}
	for chunk := range slices.Chunk([]byte(strings.Join(parts, ";")), chunkBytes) {
		records = append(records, record(ResourceName, replicasKey(t.ID, len(records)-1), new(string(chunk))))
	}
	return records
}

// Removal returns the records that remove the topic. ObsoleteNotes finds the rest.
func (t Topic) Removal(image *metadata.Image) []metadata.Record {
	records := []metadata.Record{record(ResourceName, t.key(), nil)}
	for chunk := 0; ; chunk++ {
		if _, found := Records(image).Get(replicasKey(t.ID, chunk)); !found {
			return records
		}
		records = append(records, record(ResourceName, replicasKey(t.ID, chunk), nil))
	}
}

// Records returns the configs of ResourceName. Those of 2 images compare as equal while no topic was added or removed.
func Records(image *metadata.Image) metadata.Config {
	return image.Config(metadata.ResourceBroker, ResourceName)
}

func (t Topic) key() string { return topicPrefix + t.Name + "/" + t.ID.String() }

func replicasKey(id ident.UUID, chunk int) string {
	return replicasPrefix + id.String() + "." + strconv.Itoa(chunk)
}

func formatIDs[T ident.NodeID | int32](ids []T, separator string) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = strconv.Itoa(int(id))
	}
	return strings.Join(texts, separator)
}

func parseIDs(text string) (ids []ident.NodeID) {
	for part := range strings.SplitSeq(text, ",") {
		if id, err := strconv.ParseInt(part, 10, 32); err == nil {
			ids = append(ids, ident.NodeID(id))
		}
	}
	return ids
}

func record(resource, key string, value *string) *metadata.ConfigRecord {
	return &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: resource, Name: key, Value: value}
}

func encode[T Topic | Holding | Undo](value T) *string {
	text, _ := json.Marshal(value) // Their fields always encode.
	return new(string(text))
}

func decode[T Topic | Holding | Undo](text string) (T, bool) {
	var value, none T
	if text == "" || json.Unmarshal([]byte(text), &value) != nil {
		return none, false
	}
	return value, true
}
