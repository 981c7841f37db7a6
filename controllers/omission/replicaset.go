package omission

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Result is what is in force for a ReplicaSet.
type Result struct {
	ReplicaSet *resolved.ReplicaSet
	Held       []Held
	// Status is the next status.guarded.
	Status *hwv1alpha1.GuardedStatus
	// Released names the cluster-wide configs that were in force and that return to their defaults.
	Released []string
	// SuspendsCompaction means that the default cleanup.policy is held, and must not take effect; see package suspension.
	SuspendsCompaction bool
}

// InForce is Resolve by the record in the status. rs is not modified, and shares memory with the result.
func InForce(rs *hwv1alpha1.ReplicaSet) *resolved.ReplicaSet {
	if stored := rs.Status.Guarded; stored != nil && (rs.Status.ObservedGeneration != rs.Generation || len(stored.Held) > 0) {
		return Resolve(rs, stored.Settings, nil).ReplicaSet
	}
	unheld := withSpec(rs, rs.Spec)
	unheld.Spec.ClientAccess = reportedAccess(rs)
	return unheld
}

// Resolve returns the settings in force. recorded is the last status.guarded.settings, or empty. image is the committed
// metadata, or nil if it is unknown.
func Resolve(rs *hwv1alpha1.ReplicaSet, recorded string, image *metadata.Image) Result {
	manifest := withSpec(rs, rs.Spec)
	was := readRecord(rs, recorded)
	if image != nil {
		was.addCommitted(manifest, image.Config(metadata.ResourceBroker, metadata.ClusterDefault))
	}
	// An explicit enabled: false is not an omission, so the comparison is with the stored spec.
	specified := was.withoutAliases(rs.Spec)
	omitted := replicaSetFields.omitted(treeOf(was.keepable(rs)), treeOf(specified))
	build := func(t tree) replicaSet {
		s := decode[spec](t)
		requireTLS(s.DeclaredListeners())
		return withSpec(rs, s)
	}
	result := Result{ReplicaSet: manifest}
	if kept, held := replicaSetFields.hold("spec", treeOf(rs.Spec), omitted, build); len(held) > 0 {
		result.ReplicaSet, result.Held = build(kept), held
	}
	inForce := &result.ReplicaSet.Spec
	if removed, h := holdRemovedBrokers(was.brokers, inForce); removed != nil {
		inForce.RemovedBrokers, result.Held = &removed, append(result.Held, h)
	}

	next := was.next(rs, *inForce)
	result.Status = &hwv1alpha1.GuardedStatus{Settings: next.encode(), Held: pathsOf(result.Held)}
	for _, name := range slices.Sorted(maps.Keys(was.spec.DeclaredConfig())) {
		if _, stays := next.spec.DeclaredConfig()[name]; !stays {
			result.Released = append(result.Released, name)
		}
	}
	// A default policy is held only if it is compact, which deletes records that delete would keep.
	if i := slices.Index(result.Status.Held, "spec.config[log.cleanup.policy]"); i >= 0 {
		result.Held[i].Effect += "; compaction is suspended until then"
		result.SuspendsCompaction = true
	}
	return result
}

// withSpec returns rs with another spec, which it resolves as far as that needs no record. It modifies nothing that s
// points to.
func withSpec(rs *hwv1alpha1.ReplicaSet, s spec) *resolved.ReplicaSet {
	s.ClientAccess = cmp.Or(s.ClientAccess, hwv1alpha1.ClientAccessAuthenticated)
	if p := s.NetworkPolicy; p != nil && !ptr.Deref(p.Enabled, true) {
		s.NetworkPolicy = nil
	}
	if r := s.Rack; r != nil && !ptr.Deref(r.Enabled, true) {
		s.Rack = nil
	}
	if t := s.TieredStorage; t != nil && t.Backup != nil && !ptr.Deref(t.Backup.Enabled, true) {
		s.TieredStorage = new(*t)
		s.TieredStorage.Backup = nil
	}
	with := resolved.ReplicaSet(*rs)
	with.Spec = s
	return &with
}

// reportedAccess is spec.clientAccess, or else the value that the status shows to be in force.
func reportedAccess(rs *hwv1alpha1.ReplicaSet) hwv1alpha1.ClientAccess {
	if rs.Spec.ClientAccess != "" || rs.Status.ClusterID == "" {
		return cmp.Or(rs.Spec.ClientAccess, hwv1alpha1.ClientAccessAuthenticated)
	}
	secured := rs.Spec.SecuresClients() || meta.IsStatusConditionTrue(rs.Status.Conditions, hwv1alpha1.ReplicaSetSecured)
	if rs.PredatesClientAccess() && !secured {
		return hwv1alpha1.ClientAccessOpen
	}
	return cmp.Or(rs.Status.ClientAccess, hwv1alpha1.ClientAccessAuthenticated)
}

// DefaultMinISR holds a committed default that is higher than the one that rs gets by omission. The record does not have
// a value that a restore, a Kafka client or the volumes of an earlier release have brought.
func DefaultMinISR(rs *resolved.ReplicaSet, committed int32) []Held {
	omitted := replicaSetFields.omitted(treeWith("defaults.minInSyncReplicas", committed), treeOf(record{}.withoutAliases(rs.Spec)))
	_, held := replicaSetFields.hold("spec", treeOf(rs.Spec), omitted, func(t tree) replicaSet { return &resolved.ReplicaSet{Spec: decode[spec](t)} })
	return held
}
