package omission

import (
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig/suspension"
)

type configs = map[string]hwv1alpha1.ConfigValue

// withoutAliases returns s with one spelling for each setting of spec.config, spec.defaults and spec.transactions. An
// invalid spec.config keeps the operator from applying any of them, so the result then has the recorded ones.
func (r record) withoutAliases(s spec) spec {
	rs := &resolved.ReplicaSet{Spec: s}
	applied, err := clusterconfig.Resolve(rs)
	if err != nil {
		s.Defaults, s.Transactions, s.Config = r.spec.Defaults, r.spec.Transactions, r.spec.Config
		return s
	}
	s.Defaults, s.Transactions, s.Config = new(clusterconfig.Defaults(rs)), new(clusterconfig.Transactions(rs)), nil
	for name, value := range applied.Cluster {
		if name != brokerconfig.ClientZones { // It is never held, and can be long.
			setConfig(&s, name, value)
		}
	}
	return s
}

// setConfig modifies nothing that s points to.
func setConfig(s *spec, name, value string) {
	all := configs{}
	maps.Copy(all, s.DeclaredConfig())
	all[name] = hwv1alpha1.ConfigValue(value)
	s.Config = &all
}

// addCommitted adds the committed configs that follow the spec and that the record lacks: those of a spec that was edited
// while the operator was upgraded, and those that a restore has imported, if they decide what is deleted or durable.
func (r *record) addCommitted(rs replicaSet, committed metadata.Config) {
	for name := range committed.All() {
		value, set := suspension.Cluster.Resume(committed.Get)(name)
		if _, recorded := r.spec.DeclaredConfig()[name]; recorded || !set || name == brokerconfig.ClientZones {
			continue
		}
		if slices.Contains(managedDefaults(rs), name) || specs.RestoreSource(rs) != nil && affectsRecords(rs, name, value) {
			setConfig(&r.spec, name, value)
		}
	}
}

// affectsRecords reports whether setting a cluster-wide config, or resetting it, is a loss. DefaultMinISR covers the min ISR.
func affectsRecords(rs replicaSet, name, value string) bool {
	set, unset := topicconfig.From(map[string]string{name: value}), topicconfig.From(nil)
	return name != topicconfig.MinInsyncReplicas && len(configLosses(rs, set, unset))+len(configLosses(rs, unset, set)) > 0
}

// fitSettings modifies the recorded settings so that putting them back leaves is valid.
func fitSettings(was, is *spec) {
	// Either spelling of the flush policy confirms the removal of the other.
	if is.Defaults != nil && is.Defaults.Flush != nil {
		delete(was.DeclaredConfig(), flushMessages)
	}
	if was.Defaults == nil {
		return
	}
	if _, inConfig := is.DeclaredConfig()[flushMessages]; inConfig {
		was.Defaults.Flush = nil
	}
	if factor := was.Defaults.ReplicationFactor; factor != nil {
		*factor = min(*factor, is.Replicas)
	}
}
