package omission

import (
	"encoding/json"
	"maps"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// record has the guarded fields of a spec in force, without defaults: a default that was never written cannot be omitted.
// It is stored as JSON, so its names must not change.
type record struct {
	ClientAccess  hwv1alpha1.ClientAccess       `json:"clientAccess,omitempty"`
	Listeners     []hwv1alpha1.Listener         `json:"listeners,omitempty"`
	Authorization *hwv1alpha1.AuthorizationSpec `json:"authorization,omitempty"`
	NetworkPolicy *hwv1alpha1.NetworkPolicySpec `json:"networkPolicy,omitempty"`
	Rack          *hwv1alpha1.RackSpec          `json:"rack,omitempty"`
	Backup        *hwv1alpha1.BackupSpec        `json:"backup,omitempty"`
	DeletionDelay *hwv1alpha1.Duration          `json:"deletionDelay,omitempty"`
	// Brokers has the brokers' IDs if they have a gap.
	Brokers []int32 `json:"brokers,omitempty"`
	settings
}

// settings come from spec.config, spec.defaults and spec.transactions, whichever way they are spelled there.
type settings struct {
	MinInSyncReplicas *int32                  `json:"minInSyncReplicas,omitempty"`
	ReplicationFactor *int32                  `json:"replicationFactor,omitempty"`
	Flush             *hwv1alpha1.FlushPolicy `json:"flush,omitempty"`
	IDExpiration      *hwv1alpha1.Duration    `json:"idExpiration,omitempty"`
	// Config has the cluster-wide broker configs, with aliases replaced by their targets.
	Config map[string]string `json:"config,omitempty"`
}

// settingsOf returns false for an invalid spec.config, which keeps the operator from applying any of the settings.
func settingsOf(spec *hwv1alpha1.ReplicaSetSpec) (_ settings, valid bool) {
	resolved, err := clusterconfig.Resolve(spec)
	delete(resolved.Cluster, brokerconfig.ClientZones) // It is never held, and can be long.
	d := clusterconfig.Defaults(spec)
	return settings{
		MinInSyncReplicas: d.MinInSyncReplicas, ReplicationFactor: d.ReplicationFactor, Flush: d.Flush,
		IDExpiration: clusterconfig.Transactions(spec).IDExpiration, Config: resolved.Cluster,
	}, err == nil
}

// addConfigs adds the committed values of the named configs, where the record has none.
func (s *settings) addConfigs(names []string, committed topicconfig.Get) {
	configs := map[string]string{}
	for _, name := range names {
		if value, set := committed(name); set && name != brokerconfig.ClientZones {
			configs[name] = value
		}
	}
	maps.Copy(configs, s.Config)
	s.Config = configs
}

// next returns the record after spec has been applied.
func (r record) next(spec *hwv1alpha1.ReplicaSetSpec) record {
	next := record{
		ClientAccess: spec.ClientAccess, Listeners: spec.DeclaredListeners(), Authorization: spec.Authorization,
		NetworkPolicy: spec.NetworkPolicy, settings: r.settings,
	}
	if r := spec.Rack; r != nil {
		next.Rack = &hwv1alpha1.RackSpec{Enabled: r.Enabled, TopologyKey: r.TopologyKey}
	}
	if spec.SkipsBrokerIDs() {
		next.Brokers = spec.BrokerIDs()
	}
	if applied, valid := settingsOf(spec); valid {
		next.settings = applied
	}
	if t := spec.TieredStorage; t != nil {
		next.DeletionDelay = t.DeletionDelay
		if t.Backup != nil { // Its other fields are requests.
			next.Backup = &hwv1alpha1.BackupSpec{Interval: t.Backup.Interval, Keep: t.Backup.Keep}
		}
	}
	return next
}

func (r record) encode() string {
	text, _ := json.Marshal(r) // API types always encode.
	return string(text)
}

func decode(text string) (r record, ok bool) {
	if json.Unmarshal([]byte(text), &r) != nil {
		return record{}, false
	}
	return r, true
}

// RecordedClientAccess returns the client access in recorded settings, or "" if they are invalid.
func RecordedClientAccess(settings string) hwv1alpha1.ClientAccess {
	r, _ := decode(settings)
	return r.ClientAccess
}

// maxAnnotationBytes leaves most of the 256 KiB that an object's annotations may have to others.
const maxAnnotationBytes = 32 << 10

// ForAnnotation returns the form of a record that a PVC stores. In a large one, the overrides of single brokers keep
// only the annotations that can restrict a load balancer.
func ForAnnotation(settings string) string {
	if len(settings) <= maxAnnotationBytes {
		return settings
	}
	r, _ := decode(settings)
	for i := range r.Listeners {
		r.Listeners[i].Brokers = restrictionsOf(r.Listeners[i].Brokers)
	}
	return r.encode()
}

func restrictionsOf(brokers []hwv1alpha1.ListenerBroker) (restricted []hwv1alpha1.ListenerBroker) {
	for _, b := range brokers {
		kept := hwv1alpha1.ListenerBroker{ID: b.ID}
		for _, key := range loss.RestrictingAnnotations {
			if value, set := b.Annotations[key]; set {
				annotate(&kept.ServiceMetadata, key, value)
			}
		}
		if kept.Annotations != nil {
			restricted = append(restricted, kept)
		}
	}
	return restricted
}
