// Package resolved defines the form of a ReplicaSet that the operator and the plugin act on.
//
// A stored spec can omit a setting that stays in force, and can turn a section off in 2 ways. Package omission resolves
// that once, and returns the type of this package. Code that accepts only this type cannot read a stored spec by mistake.
package resolved

import (
	"slices"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// ReplicaSet has the spec in force: it includes the held settings, and a section with enabled: false is nil. Get one from
// omission.InForce. It is not a client.Object, so it cannot be written to the API server by mistake.
type ReplicaSet hwv1alpha1.ReplicaSet

// Key returns the namespace and the name.
func (rs *ReplicaSet) Key() types.NamespacedName {
	return types.NamespacedName{Namespace: rs.Namespace, Name: rs.Name}
}

// Object returns rs as the subject of an event, a status or a patch of its metadata. It shares memory with rs.
func (rs *ReplicaSet) Object() client.Object { return (*hwv1alpha1.ReplicaSet)(rs) }

// DeepCopy returns a copy that shares no memory with rs.
func (rs *ReplicaSet) DeepCopy() *ReplicaSet {
	return (*ReplicaSet)((*hwv1alpha1.ReplicaSet)(rs).DeepCopy())
}

// BrokerIDs returns the IDs of the wanted brokers, in ascending order: the lowest ones that are not in removedBrokers, as
// many as replicas. status.nodes has those that exist.
func (rs *ReplicaSet) BrokerIDs() (ids []int32) {
	for id := int32(0); len(ids) < int(rs.Spec.Replicas); id++ {
		if !slices.Contains(rs.Spec.DeclaredRemovedBrokers(), id) {
			ids = append(ids, id)
		}
	}
	return ids
}
