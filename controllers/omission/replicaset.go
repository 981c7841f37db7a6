package omission

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Result is what is in force for a ReplicaSet.
type Result struct {
	// Spec has the held settings. A section with enabled: false is nil, so readers know only one way to turn it off.
	Spec hwv1alpha1.ReplicaSetSpec
	Held []Held
	// Status is the next status.guarded.
	Status *hwv1alpha1.GuardedStatus
}

// InForce returns rs with the spec that the operator applies. rs is not modified, and shares memory with the result.
func InForce(rs *hwv1alpha1.ReplicaSet) *resolved.ReplicaSet {
	inForce := resolved.ReplicaSet(*rs)
	if stored := rs.Status.Guarded; stored == nil || rs.Status.ObservedGeneration == rs.Generation && len(stored.Held) == 0 {
		inForce.Spec.ClientAccess = clientAccess(rs)
		dropDisabled(&inForce.Spec)
		return &inForce
	}
	inForce.Spec = Hold(rs, rs.Status.Guarded.Settings, nil).Spec
	return &inForce
}

// clientAccess is spec.clientAccess, or else the value that the status shows to be in force.
func clientAccess(rs *hwv1alpha1.ReplicaSet) hwv1alpha1.ClientAccess {
	secured := rs.Spec.SecuresClients() || meta.IsStatusConditionTrue(rs.Status.Conditions, hwv1alpha1.ReplicaSetSecured)
	if rs.Spec.ClientAccess == "" && rs.PredatesClientAccess() && !secured {
		return hwv1alpha1.ClientAccessOpen
	}
	return cmp.Or(rs.Spec.ClientAccess, rs.Status.ClientAccess, hwv1alpha1.ClientAccessAuthenticated)
}

// Hold compares the spec of rs with the recorded settings, which are empty if the operator has recorded none. committed has
// the cluster-wide configs in the metadata, or is nil. They cover a spec that was edited while the operator was upgraded.
func Hold(stored *hwv1alpha1.ReplicaSet, recorded string, committed topicconfig.Get) Result {
	rs := (*resolved.ReplicaSet)(stored)
	was, known := decode(recorded)
	if !known { // An earlier release has recorded only its listeners.
		was = record{ClientAccess: clientAccess(stored), Listeners: rs.Spec.DeclaredListeners()}
		if len(was.Listeners) == 0 {
			was.Listeners = rs.Status.AppliedListeners()
		}
	}
	if committed != nil {
		was.addConfigs(managedDefaults(rs), committed)
	}
	kept := omittedFields(was, &rs.Spec)
	current := restored(rs, kept)
	var held []Held
	for _, f := range slices.Clone(kept) {
		rest := slices.DeleteFunc(slices.Clone(kept), func(other field) bool { return other.Field == f.Field })
		without := restored(rs, rest)
		if f.Effect = f.effect(compare(current, without)); f.Effect != "" {
			held = append(held, f.Held)
		} else {
			kept, current = rest, without
		}
	}
	if removed, h := holdRemovedBrokers(was.Brokers, &rs.Spec); removed != nil {
		current.Spec.RemovedBrokers, held = &removed, append(held, h)
	}
	status := &hwv1alpha1.GuardedStatus{Settings: was.next(&current.Spec).encode(), Held: pathsOf(held)}
	return Result{Spec: current.Spec, Held: held, Status: status}
}

// restored returns rs with some omitted fields put back.
func restored(rs *resolved.ReplicaSet, fields []field) *resolved.ReplicaSet {
	with := *rs
	with.Spec = *rs.Spec.DeepCopy()
	dropDisabled(&with.Spec)
	with.Spec.ClientAccess = cmp.Or(with.Spec.ClientAccess, hwv1alpha1.ClientAccessAuthenticated)
	for _, f := range fields {
		f.restore(&with.Spec)
	}
	return &with
}

func compare(before, after *resolved.ReplicaSet) loss.List {
	was, is := loss.Specified(before), loss.Specified(after)
	return slices.Concat(loss.ReplicaSet(before, after), loss.TopicDefaults(after, was, is), loss.Expirations(was, is))
}

// dropDisabled modifies nothing that spec points to.
func dropDisabled(spec *hwv1alpha1.ReplicaSetSpec) {
	if p := spec.NetworkPolicy; p != nil && !ptr.Deref(p.Enabled, true) {
		spec.NetworkPolicy = nil
	}
	if r := spec.Rack; r != nil && !ptr.Deref(r.Enabled, true) {
		spec.Rack = nil
	}
	if t := spec.TieredStorage; t != nil && t.Backup != nil && !ptr.Deref(t.Backup.Enabled, true) {
		unbacked := *t
		unbacked.Backup = nil
		spec.TieredStorage = &unbacked
	}
}
