// Package backupmark defines what the operator records in the metadata for the cluster's backup: the recovery point,
// the tenants, and requests to create, erase and restore from restore points. Each backup of the metadata thus has the
// recovery point and the tenants of its time.
//
// The records are configs of a broker resource whose name is no broker id, like those of package restoremark. Clients
// can neither describe nor alter it, and a restore does not import it.
package backupmark

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// ResourceName is the name of the resource of type metadata.ResourceBroker.
const ResourceName = "highwater.backup"

const (
	recoveryPointKey = "recovery-point"
	requestKey       = "request"
	erasuresKey      = "erase"
	tenantPrefix     = "tenant."
	restorePrefix    = "restore."
)

// Request asks for a restore point.
type Request struct {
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

// State is what the ReplicaSet's reconciler records. Times are in ms since 1970.
type State struct {
	// RecoveryPointMs is a time up to which the bucket has all acknowledged records, or 0.
	RecoveryPointMs int64
	Request         Request
	Erasures        []Erasure
	// Tenants has the prefix of each namespace that may have Topics.
	Tenants map[string]string
}

// Of returns the recorded state.
func Of(image *metadata.Image) State {
	s := State{Request: RequestOf(image), Erasures: read[[]Erasure](image, erasuresKey)}
	s.RecoveryPointMs = read[int64](image, recoveryPointKey)
	for key, prefix := range configs(image).All() {
		if namespace, isTenant := strings.CutPrefix(key, tenantPrefix); isTenant {
			if s.Tenants == nil {
				s.Tenants = map[string]string{}
			}
			s.Tenants[namespace] = prefix
		}
	}
	return s
}

// RequestOf returns only State.Request.
func RequestOf(image *metadata.Image) Request { return read[Request](image, requestKey) }

// Owns reports whether a topic was a tenant's.
func (s State) Owns(namespace, topic string) bool {
	prefix := s.Tenants[namespace]
	return prefix != "" && strings.HasPrefix(topic, prefix)
}

func (s State) values() map[string]string {
	values := map[string]string{}
	if s.RecoveryPointMs > 0 {
		values[recoveryPointKey] = strconv.FormatInt(s.RecoveryPointMs, 10)
	}
	if s.Request != (Request{}) {
		values[requestKey] = encode(s.Request)
	}
	if len(s.Erasures) > 0 {
		values[erasuresKey] = encode(s.Erasures)
	}
	for namespace, prefix := range s.Tenants {
		values[tenantPrefix+namespace] = prefix
	}
	return values
}

// Changes has the change of each key.
type Changes map[string]change

type change struct {
	op kmsg.IncrementalAlterConfigOp
	// value is the new one. For the deletion of a TopicRestore, it is the one that the sender has seen.
	value *string
}

// ChangesFrom returns what turns the recorded state into s. It is empty if they are equal.
func (s State) ChangesFrom(recorded State) Changes {
	changes, wanted, old := Changes{}, s.values(), recorded.values()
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

// Request returns the request that applies the changes. Only the controller listener accepts it, and a controller of
// release 0.3.0 rejects it.
func (c Changes) Request() *kmsg.IncrementalAlterConfigsRequest {
	resource := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: ResourceName,
	}
	for _, key := range slices.Sorted(maps.Keys(c)) {
		config := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: c[key].op, Value: c[key].value}
		resource.Configs = append(resource.Configs, config)
	}
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
}

// Records returns those that apply a request for the resource. It skips the change of a TopicRestore that outdated
// metadata has caused.
func Records(image *metadata.Image, r *kmsg.IncrementalAlterConfigsRequestResource) (records []metadata.Record) {
	for _, c := range r.Configs {
		old, set := configs(image).Get(c.Name)
		switch {
		case isOutdated(image, c):
		case c.Op == kmsg.IncrementalAlterConfigOpDelete || c.Value == nil:
			if set {
				records = append(records, record(c.Name, nil))
			}
		case old != *c.Value:
			records = append(records, record(c.Name, c.Value))
		}
	}
	return records
}

func configs(image *metadata.Image) metadata.Config {
	return image.Config(metadata.ResourceBroker, ResourceName)
}

func record(key string, value *string) *metadata.ConfigRecord {
	return &metadata.ConfigRecord{
		ResourceType: metadata.ResourceBroker, ResourceName: ResourceName, Name: key, Value: value,
	}
}

func encode[T Request | []Erasure | TopicRestore](value T) string {
	text, _ := json.Marshal(value) // Their fields always encode.
	return string(text)
}

// read returns the zero value for a key that is unset or malformed.
func read[T int64 | Request | []Erasure | TopicRestore](image *metadata.Image, key string) T {
	var value, none T
	if text, set := configs(image).Get(key); !set || json.Unmarshal([]byte(text), &value) != nil {
		return none
	}
	return value
}
