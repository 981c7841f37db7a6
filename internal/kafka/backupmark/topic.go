package backupmark

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// TopicRestore asks the active controller to create a topic with the records of one in a backup. The operator sets it,
// and removes it once the restore has ended or its Topic is gone. Until then, its restore point is not deleted.
type TopicRestore struct {
	TopicSource
	// Name and the next 3 fields describe the new topic. It gets the source's number of partitions, which must be at
	// most MaxPartitions.
	Name              string            `json:"name"`
	MaxPartitions     int32             `json:"maxPartitions"`
	ReplicationFactor int16             `json:"replicationFactor"`
	Configs           map[string]string `json:"configs,omitempty"`

	// The controller sets TopicID together with creating the topic, and Problem while it cannot.
	TopicID ident.UUID `json:"topicId,omitzero"`
	Problem Problem    `json:"problem,omitzero"`
}

// TopicSource selects the topic to restore.
type TopicSource struct {
	// Requester is the UID of the Topic object.
	Requester string `json:"requester"`
	// Tenant is the Topic's namespace, unless that is the ReplicaSet's.
	Tenant string `json:"tenant,omitempty"`
	// Topic is the name in the backup.
	Topic string `json:"topic"`
	// AtMs selects the last restore point at or before it. 0 selects the last one that has the topic, or the current
	// backup if there is no restore point.
	AtMs int64 `json:"atMs,omitempty"`
	// Bucket and Prefix default to the cluster's own.
	Bucket string `json:"bucket,omitempty"`
	Prefix string `json:"prefix,omitempty"`
}

// Problem is why a restore has not begun. The controller keeps trying.
type Problem struct {
	// Reason is one of those of nodeapi.TieringProblem.
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

// Begun reports whether the topic has been created.
func (r TopicRestore) Begun() bool { return r.TopicID != ident.UUID{} }

// SameRequest compares the fields that the operator sets.
func (r TopicRestore) SameRequest(o TopicRestore) bool {
	return r.TopicSource == o.TopicSource && r.Name == o.Name && r.MaxPartitions == o.MaxPartitions &&
		r.ReplicationFactor == o.ReplicationFactor && maps.Equal(r.Configs, o.Configs)
}

// TopicRestoreOf returns the request for a new topic.
func TopicRestoreOf(image *metadata.Image, name string) (TopicRestore, bool) {
	r := read[TopicRestore](image, restorePrefix+name)
	return r, r.Name == name && name != ""
}

// TopicRestores returns all requests, sorted by name.
func TopicRestores(image *metadata.Image) (all []TopicRestore) {
	for key := range configs(image).All() {
		if name, isRestore := strings.CutPrefix(key, restorePrefix); isRestore {
			if r, valid := TopicRestoreOf(image, name); valid {
				all = append(all, r)
			}
		}
	}
	slices.SortFunc(all, func(a, b TopicRestore) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Set returns the change that stores the request.
func (r TopicRestore) Set() Changes { return Changes{restorePrefix + r.Name: new(encode(r))} }

// Remove returns the change that removes it.
func (r TopicRestore) Remove() Changes { return Changes{restorePrefix + r.Name: nil} }

// Record is Set for the controller.
func (r TopicRestore) Record() *metadata.ConfigRecord {
	return record(restorePrefix+r.Name, new(encode(r)))
}

// Removal is Remove for the controller.
func (r TopicRestore) Removal() *metadata.ConfigRecord { return record(restorePrefix+r.Name, nil) }

func repeatsBegunRestore(image *metadata.Image, key, value string) bool {
	name, isRestore := strings.CutPrefix(key, restorePrefix)
	stored, exists := TopicRestoreOf(image, name)
	var next TopicRestore
	return isRestore && exists && stored.Begun() &&
		json.Unmarshal([]byte(value), &next) == nil && next.Requester == stored.Requester
}
