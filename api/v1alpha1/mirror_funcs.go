package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// ReplicaSetKey identifies the ReplicaSet that m references.
func (m *Mirror) ReplicaSetKey() types.NamespacedName {
	return types.NamespacedName{Namespace: m.Namespace, Name: m.Spec.ReplicaSetRef.Name}
}

// OwningMirror returns the reference to the Mirror that controls p, or nil. Such a Partition only reports its state.
func (p *Partition) OwningMirror() *metav1.OwnerReference {
	ref := metav1.GetControllerOf(p)
	if ref == nil || schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind() != GroupVersion.WithKind(KindMirror).GroupKind() {
		return nil
	}
	return ref
}
