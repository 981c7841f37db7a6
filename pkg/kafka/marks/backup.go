package marks

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// BackupResource is the name of the resource of type metadata.ResourceBroker.
const BackupResource = "highwater.backup"

const (
	recoveryPointKey = "recovery-point"
	requestKey       = "request"
	erasuresKey      = "erase"
	tenantPrefix     = "tenant."
	restorePrefix    = "restore."
)

// BackupRequest asks for a restore point.
type BackupRequest struct {
	// AtMs is the spec's time, which identifies the request.
	AtMs int64 `json:"atMs"`
	// CompleteByMs is the recovery point that the restore point must have.
	CompleteByMs int64 `json:"completeByMs"`
}

// Erasure removes a topic from the restore points that were begun up to a time.
type Erasure struct {
	Topic    string `json:"topic"`
	BeforeMs int64  `json:"beforeMs"`
}

// Due reports whether the erasure's time is over. It is neither applied nor confirmed earlier, because more restore points
// and deletions can still fall within it.
func (e Erasure) Due(passedMs int64) bool { return e.BeforeMs < passedMs }

// Backup is what the ReplicaSet's reconciler records. Times are in ms since 1970.
type Backup struct {
	// RecoveryPointMs is a time up to which the bucket has all acknowledged records, or 0.
	RecoveryPointMs int64
	Request         BackupRequest
	Erasures        []Erasure
	// Tenants has the prefix of each namespace that may have Topics.
	Tenants map[string]string
}

// BackupOf returns the recorded state.
func BackupOf(image *metadata.Image) Backup {
	s := Backup{Request: BackupRequestOf(image), Erasures: readBackup[[]Erasure](image, erasuresKey)}
	s.RecoveryPointMs = readBackup[int64](image, recoveryPointKey)
	for key, prefix := range backupConfigs(image).All() {
		if namespace, isTenant := strings.CutPrefix(key, tenantPrefix); isTenant {
			if s.Tenants == nil {
				s.Tenants = map[string]string{}
			}
			s.Tenants[namespace] = prefix
		}
	}
	return s
}

// BackupRequestOf returns only State.Request.
func BackupRequestOf(image *metadata.Image) BackupRequest {
	return readBackup[BackupRequest](image, requestKey)
}

// Owns reports whether a topic was a tenant's.
func (s Backup) Owns(namespace, topic string) bool {
	prefix := s.Tenants[namespace]
	return prefix != "" && strings.HasPrefix(topic, prefix)
}

func (s Backup) values() map[string]string {
	values := map[string]string{}
	if s.RecoveryPointMs > 0 {
		values[recoveryPointKey] = strconv.FormatInt(s.RecoveryPointMs, 10)
	}
	if s.Request != (BackupRequest{}) {
		values[requestKey] = encodeBackup(s.Request)
	}
	if len(s.Erasures) > 0 {
		values[erasuresKey] = encodeBackup(s.Erasures)
	}
	for namespace, prefix := range s.Tenants {
		values[tenantPrefix+namespace] = prefix
	}
	return values
}

// BackupChanges has the change of each key.
type BackupChanges map[string]change

type change struct {
	op kmsg.IncrementalAlterConfigOp
	// value is the new one. For the deletion of a TopicRestore, it is the one that the sender has seen.
	value *string
}

// ChangesFrom returns what turns the recorded state into s. It is empty if they are equal.
func (s Backup) ChangesFrom(recorded Backup) BackupChanges {
	changes, wanted, old := BackupChanges{}, s.values(), recorded.values()
	for key, value := range wanted {
		if old[key] != value {
			changes[key] = change{kmsg.IncrementalAlterConfigOpSet, &value}
		}
	}
	for key := range old {
		if _, remains := wanted[key]; !remains {
			changes[key] = change{op: kmsg.IncrementalAlterConfigOpDelete}
		}
	}
	return changes
}

// Request returns the request that applies the changes. Only the controller listener accepts it.
func (c BackupChanges) Request() *kmsg.IncrementalAlterConfigsRequest {
	resource := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: BackupResource,
	}
	for _, key := range slices.Sorted(maps.Keys(c)) {
		config := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: c[key].op, Value: c[key].value}
		resource.Configs = append(resource.Configs, config)
	}
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
}

// BackupRecords returns those that apply a request for the resource. It skips the change of a TopicRestore that outdated
// metadata has caused.
func BackupRecords(image *metadata.Image, r *kmsg.IncrementalAlterConfigsRequestResource) (records []metadata.Record) {
	for _, c := range r.Configs {
		old, set := backupConfigs(image).Get(c.Name)
		switch {
		case isOutdated(image, c):
		case c.Op == kmsg.IncrementalAlterConfigOpDelete || c.Value == nil:
			if set {
				records = append(records, backupRecord(c.Name, nil))
			}
		case old != *c.Value:
			records = append(records, backupRecord(c.Name, c.Value))
		}
	}
	return records
}

func backupConfigs(image *metadata.Image) metadata.Config {
	return image.Config(metadata.ResourceBroker, BackupResource)
}

func backupRecord(key string, value *string) *metadata.ConfigRecord {
	return &metadata.ConfigRecord{
		ResourceType: metadata.ResourceBroker, ResourceName: BackupResource, Name: key, Value: value,
	}
}

func encodeBackup[T BackupRequest | []Erasure | TopicRestore](value T) string {
	text, _ := json.Marshal(value) // Their fields always encode.
	return string(text)
}

// readBackup returns the zero value for a key that is unset or malformed.
func readBackup[T int64 | BackupRequest | []Erasure | TopicRestore](image *metadata.Image, key string) T {
	var value, none T
	if text, set := backupConfigs(image).Get(key); !set || json.Unmarshal([]byte(text), &value) != nil {
		return none
	}
	return value
}
