package marks

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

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
	TopicID ident.UUID     `json:"topicId,omitzero"`
	Problem RestoreProblem `json:"problem,omitzero"`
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

// RestoreProblem is why a restore has not begun. The controller keeps trying.
type RestoreProblem struct {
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

// SameAttempt reports whether both are of one Topic, and have created either the same topic or none.
func (r TopicRestore) SameAttempt(o TopicRestore) bool {
	return r.Requester == o.Requester && r.TopicID == o.TopicID
}

// MayRestore reports whether an image grants a topic's name to a TopicSource.Tenant. A restore requires that of both its
// source's metadata and the current one.
func MayRestore(image *metadata.Image, tenant, topic string) bool {
	return tenant == "" || BackupOf(image).Owns(tenant, topic)
}

// TopicRestoreOf returns the request for a new topic.
func TopicRestoreOf(image *metadata.Image, name string) (TopicRestore, bool) {
	r := readBackup[TopicRestore](image, restorePrefix+name)
	return r, r.Name == name && name != ""
}

// TopicRestores returns all requests, sorted by name.
func TopicRestores(image *metadata.Image) (all []TopicRestore) {
	for key := range backupConfigs(image).All() {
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
func (r TopicRestore) Set() BackupChanges {
	return BackupChanges{restorePrefix + r.Name: {kmsg.IncrementalAlterConfigOpSet, new(encodeBackup(r))}}
}

// RestoresSetBy returns the requests that changes of BackupResource store.
func RestoresSetBy(configs []kmsg.IncrementalAlterConfigsRequestResourceConfig) (restores []TopicRestore) {
	for _, c := range configs {
		var r TopicRestore
		isSet := c.Op == kmsg.IncrementalAlterConfigOpSet && c.Value != nil
		if isSet && strings.HasPrefix(c.Name, restorePrefix) && json.Unmarshal([]byte(*c.Value), &r) == nil {
			restores = append(restores, r)
		}
	}
	return restores
}

// Remove returns the change that removes the stored request, if SameAttempt still holds for it. A restore that has
// begun meanwhile thus keeps its restore point.
func (r TopicRestore) Remove() BackupChanges {
	seen := TopicRestore{TopicSource: TopicSource{Requester: r.Requester}, TopicID: r.TopicID}
	return BackupChanges{restorePrefix + r.Name: {kmsg.IncrementalAlterConfigOpDelete, new(encodeBackup(seen))}}
}

// Record is Set for the controller.
func (r TopicRestore) Record() *metadata.ConfigRecord {
	return backupRecord(restorePrefix+r.Name, new(encodeBackup(r)))
}

// Removal is Remove for the controller.
func (r TopicRestore) Removal() *metadata.ConfigRecord {
	return backupRecord(restorePrefix+r.Name, nil)
}

// isOutdated reports whether the sender of a change has missed the start or the replacement of a restore. The change
// would release the restore point of a running restore, or restore a topic twice.
func isOutdated(image *metadata.Image, c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
	name, isRestore := strings.CutPrefix(c.Name, restorePrefix)
	stored, exists := TopicRestoreOf(image, name)
	var sent TopicRestore
	switch {
	case !isRestore || !exists:
		return false
	case c.Value == nil || json.Unmarshal([]byte(*c.Value), &sent) != nil:
		return true
	case c.Op == kmsg.IncrementalAlterConfigOpDelete:
		return !stored.SameAttempt(sent)
	}
	_, hasTopic := image.TopicByID(stored.TopicID)
	return stored.Begun() && (hasTopic || sent.Requester == stored.Requester)
}
