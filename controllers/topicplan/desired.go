package topicplan

import (
	"slices"
	"strings"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Desired is what one object requires of a Kafka topic. An object can be responsible for a part of it: the zero value of
// a field leaves that part alone.
type Desired struct {
	Name string
	// Partitions is the count with which the topic is created, or to which it grows.
	Partitions int32
	// Factor is the replication factor of the partitions without an assignment.
	Factor int32
	// Assignments has the pinned partitions, by index.
	Assignments map[int32][]int32
	// Indexes are the existing partitions, in ascending order, that are reassigned if their replicas differ.
	Indexes []int32
	// Configs are those that the spec sets. Unless the map is nil, the others return to their defaults.
	Configs map[string]string
	// Copy means that a Mirror requires this. It grows a read-only topic, and sets its Configs but resets no others.
	Copy bool

	// Owner is what the object's stored status records.
	Owner Owner
	// Set is the ReplicaSet, which has the defaults. Nil counts as one that changes none.
	Set *resolved.ReplicaSet
	// Now decides whether the retention of a promoted topic has started.
	Now time.Time
}

// Owner is the record of a topic in the status of the object that configures it.
type Owner struct {
	// TopicID is empty while Origin is only an intent, and the topic may be another client's.
	TopicID     string
	Origin      hwv1alpha1.Origin
	ManagedKeys []string
	// Config has the configs that were committed when the status was written.
	Config map[string]string
}

// DefaultFactor resolves an omitted replication factor. topic is nil if it does not exist.
func DefaultFactor(byDefault int32, topic *metadata.Topic) (factor int32, held []omission.Held) {
	var existing int32
	if topic != nil {
		// The highest one counts, so that no partition loses a replica.
		for _, p := range topic.Partitions() {
			existing = max(existing, int32(len(p.Target()))) //nolint:gosec // at most the number of brokers
		}
	}
	return omission.TopicFactor(byDefault, existing)
}

// Sentences joins the texts that are not empty.
func Sentences(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), ". ")
}
