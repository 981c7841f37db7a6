package v1alpha1

import (
	"cmp"

	"k8s.io/apimachinery/pkg/types"
)

func (r ReplicaSetReference) resolve(own string) types.NamespacedName {
	return types.NamespacedName{Namespace: cmp.Or(r.Namespace, own), Name: r.Name}
}

// ReplicaSetKey identifies the ReplicaSet that t references.
func (t *Topic) ReplicaSetKey() types.NamespacedName {
	return t.Spec.ReplicaSetRef.resolve(t.Namespace)
}

// ReplicaSetKey identifies the ReplicaSet that p references.
func (p *Partition) ReplicaSetKey() types.NamespacedName {
	return p.Spec.ReplicaSetRef.resolve(p.Namespace)
}

// ReplicaSetKey identifies the ReplicaSet that u references.
func (u *User) ReplicaSetKey() types.NamespacedName { return u.Spec.ReplicaSetRef.resolve(u.Namespace) }
