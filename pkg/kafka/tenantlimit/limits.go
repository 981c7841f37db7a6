package tenantlimit

import (
	"cmp"
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// ResourceName is the name of the resource of type metadata.ResourceBroker that has the Limits of each prefix.
const ResourceName = "highwater.tenants"

// separators are the characters with which a prefix can end.
const separators = "._-"

// Limits apply to the topics with a prefix. The zero value limits no quantity.
type Limits struct {
	// Partitions limits the total of all the topics.
	Partitions        *int32 `json:"partitions,omitempty"`
	ReplicationFactor int32  `json:"replicationFactor,omitempty"`
	PartitionBytes    int64  `json:"partitionBytes,omitempty"`
	// Backup is set if the cluster has a backup, whose uploads a tenant may not stop.
	Backup bool `json:"backup,omitempty"`
	// Principals may see each other's load, connections and ACLs.
	Principals Principals `json:"principals,omitempty"`
	// Spec is the part of the ReplicaSet's spec that those principals may read. Nodes pass it on without decoding it.
	Spec json.RawMessage `json:"spec,omitempty"`
}

// of yields each prefix of a topic's name that has limits. There are several only while grants overlap.
// A nil image has none.
func of(image *metadata.Image, topic string) iter.Seq2[string, Limits] {
	return func(yield func(string, Limits) bool) {
		stored := recorded(cmp.Or(image, metadata.Empty()))
		for i := 0; i < len(topic) && stored.Len() > 0; i++ {
			if strings.IndexByte(separators, topic[i]) < 0 {
				continue
			}
			text, found := stored.Get(topic[:i+1])
			if !found {
				continue
			}
			var limits Limits
			if json.Unmarshal([]byte(text), &limits) == nil && !yield(topic[:i+1], limits) {
				return
			}
		}
	}
}

// TrimPrefix returns a topic's name without the prefix of its tenant, if it has one. image may be nil.
func TrimPrefix(image *metadata.Image, topic string) string {
	for prefix := range of(image, topic) {
		return topic[len(prefix):]
	}
	return topic
}

// UsedPartitions counts the partitions of the topics with a prefix. A requested restore counts with the most partitions
// that it may create, unless it is for the topic except.
func UsedPartitions(image *metadata.Image, prefix, except string) (used int) {
	for topic := range image.Topics() {
		if strings.HasPrefix(topic.Name, prefix) {
			used += topic.NumPartitions()
		}
	}
	for _, restore := range marks.TopicRestores(image) {
		if _, exists := image.Topic(restore.Name); !exists && restore.Name != except && strings.HasPrefix(restore.Name, prefix) {
			used += int(restore.MaxPartitions)
		}
	}
	return used
}

// Update returns the request that records the limits of each prefix and removes all others, or nil if it would change
// nothing. Only the controller listener accepts it.
func Update(image *metadata.Image, wanted map[string]Limits) *kmsg.IncrementalAlterConfigsRequest {
	var changes []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for prefix := range recorded(image).All() {
		if _, remains := wanted[prefix]; !remains {
			changes = append(changes, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: prefix, Op: kmsg.IncrementalAlterConfigOpDelete})
		}
	}
	for _, prefix := range slices.Sorted(maps.Keys(wanted)) {
		text, _ := json.Marshal(wanted[prefix]) // Its fields always encode.
		if stored, _ := recorded(image).Get(prefix); stored != string(text) {
			changes = append(changes, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: prefix, Value: new(string(text))})
		}
	}
	if len(changes) == 0 {
		return nil
	}
	return marks.Request(ResourceName, changes...)
}

func recorded(image *metadata.Image) metadata.Config {
	return image.Config(metadata.ResourceBroker, ResourceName)
}
