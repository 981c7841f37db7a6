package omission

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/loss"
)

// UpgradeFieldOwner is the field manager of the values that the operator writes into the spec of an earlier release.
const UpgradeFieldOwner = "highwater-operator-upgrade"

// record is what a ReplicaSet remembers of the last spec in force.
type record struct {
	// spec has the stored fields of replicaSetFields, without defaults: a default that was never written cannot be omitted.
	spec spec
	// openChosen means that clientAccess: Open came from the manifest. Release 0.5.0 did not record that.
	openChosen bool
	// brokers has the brokers' IDs if they have a gap.
	brokers []int32
}

// recordExtras are the keys of a stored record that belong to no field of the spec.
type recordExtras struct {
	OpenChosen bool    `json:"openChosen,omitempty"`
	Brokers    []int32 `json:"brokers,omitempty"`
}

func (r record) encode() string {
	stored := replicaSetFields.record(treeOf(r.spec))
	maps.Copy(stored, treeOf(recordExtras{r.openChosen, r.brokers}))
	return stored.String()
}

func decodeRecord(text string) (_ record, valid bool) {
	stored := parseTree(text)
	extras := decode[recordExtras](stored)
	return record{decode[spec](replicaSetFields.recorded(stored)), extras.OpenChosen, extras.Brokers}, stored != nil
}

// readRecord falls back to the listeners in the status, which is all that release 0.4.0 has recorded.
func readRecord(rs *hwv1alpha1.ReplicaSet, text string) record {
	if r, valid := decodeRecord(text); valid {
		return r
	}
	listeners := slices.Clone(rs.Spec.DeclaredListeners())
	if len(listeners) == 0 {
		listeners = rs.Status.AppliedListeners()
	}
	return record{spec: spec{ClientAccess: reportedAccess(rs), Listeners: &listeners}}
}

// next returns the record after the spec in force of rs has been applied. It has no requests, and no rack.clientZones.
func (r record) next(rs *hwv1alpha1.ReplicaSet, inForce spec) record {
	next := record{spec: r.withoutAliases(inForce), openChosen: rs.Spec.ClientAccess == hwv1alpha1.ClientAccessOpen && !openedByUpgrade(rs)}
	if rack := inForce.Rack; rack != nil {
		next.spec.Rack = &hwv1alpha1.RackSpec{Enabled: rack.Enabled, TopologyKey: rack.TopologyKey}
	}
	if t := inForce.TieredStorage; t != nil && t.Backup != nil {
		next.spec.TieredStorage = new(*t)
		next.spec.TieredStorage.Backup = &hwv1alpha1.BackupSpec{Interval: t.Backup.Interval, Keep: t.Backup.Keep}
	}
	if slices.ContainsFunc(inForce.DeclaredRemovedBrokers(), func(id int32) bool { return id < inForce.Replicas }) {
		next.brokers = brokerIDs(inForce)
	}
	return next
}

func openedByUpgrade(rs *hwv1alpha1.ReplicaSet) bool {
	return slices.ContainsFunc(rs.ManagedFields, func(m metav1.ManagedFieldsEntry) bool {
		return m.Manager == UpgradeFieldOwner && m.FieldsV1 != nil && strings.Contains(m.FieldsV1.GetRawString(), `"f:clientAccess"`)
	})
}

// keepable returns the recorded spec without what a hold must not put back into the spec of rs, because it no longer fits
// or would expose more than the default.
func (r record) keepable(rs *hwv1alpha1.ReplicaSet) spec {
	was, is := withSpec(rs, *r.spec.DeepCopy()), withSpec(rs, rs.Spec)
	kept := &was.Spec
	heldOpen := was.IsOpen() && !r.openChosen && rs.Spec.ClientAccess == ""
	if heldOpen {
		is.Spec.ClientAccess = hwv1alpha1.ClientAccessOpen
	}
	if policy := cmp.Or(rs.Spec.NetworkPolicy, kept.NetworkPolicy); policy == nil || !ptr.Deref(policy.Enabled, true) {
		for i := range kept.DeclaredListeners() {
			kept.DeclaredListeners()[i].NetworkPolicyPeers = nil
		}
	}
	listeners := predecessors(was, is, heldOpen)
	if rs.Spec.Listeners == nil && len(kept.DeclaredListeners()) > 0 {
		listeners = insteadOfDefault(was, is)
	}
	kept.Listeners = &listeners // A nil list encodes as null, which is absent from a tree.
	if !heldOpen {
		kept.ClientAccess = ""
	}
	fitSettings(kept, &rs.Spec)
	return *kept
}

// RecordedClientAccess returns the client access in recorded settings, or "" if they are invalid.
func RecordedClientAccess(settings string) hwv1alpha1.ClientAccess {
	r, _ := decodeRecord(settings)
	return r.spec.ClientAccess
}

// maxAnnotationBytes leaves most of the 256 KiB that an object's annotations may have to others.
const maxAnnotationBytes = 32 << 10

// ForAnnotation returns the form of a record that a PVC stores. In a large one, the overrides of single brokers keep
// only the annotations that can restrict a load balancer.
func ForAnnotation(settings string) string {
	if len(settings) <= maxAnnotationBytes {
		return settings
	}
	r, _ := decodeRecord(settings)
	listeners := r.spec.DeclaredListeners()
	for i := range listeners {
		listeners[i].Brokers = restrictionsOf(listeners[i].Brokers)
	}
	return r.encode()
}

func restrictionsOf(brokers []hwv1alpha1.ListenerBroker) (restricted []hwv1alpha1.ListenerBroker) {
	for _, b := range brokers {
		maps.DeleteFunc(b.Annotations, func(key string, _ hwv1alpha1.AnnotationText) bool { return loss.PublicValue(key) == "" })
		if len(b.Annotations) > 0 {
			kept := hwv1alpha1.ListenerBroker{ID: b.ID}
			kept.Annotations = b.Annotations
			restricted = append(restricted, kept)
		}
	}
	return restricted
}
