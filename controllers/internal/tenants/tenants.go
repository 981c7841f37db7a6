// Package tenants has the reads and locks that the reconcilers need for objects outside their ReplicaSet's namespace.
// The rules are in package tenancy.
package tenants

import (
	"context"
	"fmt"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// ReplicaSet returns the ReplicaSet of an object with the spec in force, or nil if it does not exist, is being deleted or
// grants nothing to the object's namespace. Do not modify the result.
func ReplicaSet(ctx context.Context, reader client.Reader, object tenancy.Object) (*resolved.ReplicaSet, error) {
	stored := &hwv1alpha1.ReplicaSet{}
	if err := reader.Get(ctx, object.ReplicaSetKey(), stored, client.UnsafeDisableDeepCopy); apierrors.IsNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("read ReplicaSet %s: %w", object.ReplicaSetKey(), err)
	}
	set := omission.InForce(stored)
	if _, granted := tenancy.For(set, object.GetNamespace()); !granted || !set.DeletionTimestamp.IsZero() {
		return nil, nil
	}
	return set, nil
}

// GrantIsCurrent reports whether the API server still has the cached ReplicaSet that allows a tenant's request, and
// the namespace that the grant belongs to. Call it before a request that can delete or expose records.
func GrantIsCurrent(ctx context.Context, live client.Reader, object tenancy.Object, cached *resolved.ReplicaSet) (bool, error) {
	if !tenancy.IsTenant(object) {
		return true, nil
	}
	latest, err := ReplicaSet(ctx, live, object)
	if latest == nil || latest.UID != cached.UID || latest.Generation != cached.Generation {
		return false, err
	}
	return InGrantedNamespace(ctx, live, object, cached)
}

// InGrantedNamespace reports whether an object is in the namespace that its grant belongs to. The ReplicaSet's status shows
// a recreation only after a delay, so call it before an object gains access.
func InGrantedNamespace(ctx context.Context, live client.Reader, object tenancy.Object, set *resolved.ReplicaSet) (bool, error) {
	if !tenancy.IsTenant(object) {
		return true, nil
	}
	uid, err := NamespaceUID(ctx, live, object.GetNamespace())
	switch {
	case apierrors.IsNotFound(err): // No namespace has replaced the object's.
		return true, nil
	case err != nil && !apierrors.IsForbidden(err):
		return false, err
	}
	// A ReplicaSet that adopts volumes has their tenants in its status once it has the cluster ID.
	return set.Status.ClusterID != "" && tenancy.Admits(set, object.GetNamespace(), uid), nil
}

// NamespaceUID reads the UID of a namespace.
func NamespaceUID(ctx context.Context, live client.Reader, name string) (types.UID, error) {
	var namespace corev1.Namespace
	if err := live.Get(ctx, client.ObjectKey{Name: name}, &namespace); err != nil {
		return "", fmt.Errorf("read namespace %s: %w", name, err)
	}
	return namespace.UID, nil
}

// QueueKey returns the share of the work queue for an object. An object without a grant cannot delay a ReplicaSet's own.
func QueueKey(cache client.Reader, object tenancy.Object) types.NamespacedName {
	if tenancy.IsTenant(object) {
		if set, _ := ReplicaSet(context.Background(), cache, object); set == nil {
			return types.NamespacedName{Namespace: object.GetNamespace()}
		}
	}
	return object.ReplicaSetKey()
}

// Reach returns the namespace of the objects that a change of an object can affect, which may be metav1.NamespaceAll.
// Each write in another namespace would otherwise have all Partitions of the topic that it names reconciled.
func Reach(object tenancy.Object) string {
	if tenancy.IsTenant(object) {
		return object.GetNamespace()
	}
	return metav1.NamespaceAll
}

// OutrankedText is the message for a tenant's object whose topic an object in the ReplicaSet's namespace names.
func OutrankedText(topic string) string {
	return fmt.Sprintf("an object in the ReplicaSet's namespace manages topic %s; this one takes over when the administrator deletes that", topic)
}

// Outranked reports whether a cached Topic or Partition in the ReplicaSet's namespace names a Kafka topic. These always
// prevail, so no status that a tenant writes can affect them.
func Outranked(ctx context.Context, cache client.Reader, set types.NamespacedName, topic string) (bool, error) {
	topics, err := caches.CachedTopicsOf(ctx, cache, set, topic)
	if err != nil || len(topics) > 0 {
		return true, err
	}
	partitions, err := caches.PartitionsOfTopic(ctx, cache, set, topic)
	return tenancy.AnyOutranks(partitions), err
}

// Successor returns a tenant's Topic that is waiting to take over a Kafka topic, or nil.
func Successor(ctx context.Context, live client.Reader, set *resolved.ReplicaSet, topic string) (*hwv1alpha1.Topic, error) {
	for _, namespace := range tenancy.NamespacesOf(set, topic) {
		if _, granted := tenancy.For(set, namespace); !granted {
			continue
		}
		topics, err := caches.TopicsOf(ctx, caches.In(live, namespace), set.Key(), topic)
		// The operator's Role is deleted with the tenant's namespace, and the Topic CRD is optional.
		if err != nil && !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err) && !meta.IsNoMatchError(err) {
			return nil, err
		}
		if i := slices.IndexFunc(topics, func(t *hwv1alpha1.Topic) bool { return t.DeletionTimestamp.IsZero() }); i >= 0 {
			return topics[i], nil
		}
	}
	return nil, nil
}

// EachGrantedPartition visits the cached Partitions of a ReplicaSet, including those of its tenants' Topics. Do not modify
// them.
func EachGrantedPartition(ctx context.Context, cache client.Reader, set *resolved.ReplicaSet, visit func(*hwv1alpha1.Partition)) error {
	return caches.EachPartitionOf(ctx, caches.In(cache, metav1.NamespaceAll), set.Key(), func(p *hwv1alpha1.Partition) {
		if tenancy.Includes(set, p) {
			visit(p)
		}
	})
}

// Locks lets one reconciliation at a time check a tenant's limit and use it up. The zero value is ready.
type Locks struct{ held sync.Map }

// TryLock does not wait, so that one tenant cannot occupy a ReplicaSet's workers. unlock is nil if the lock is taken.
func (l *Locks) TryLock(object tenancy.Object) (unlock func()) {
	type tenant struct {
		set       types.NamespacedName
		namespace string
	}
	key := tenant{object.ReplicaSetKey(), object.GetNamespace()}
	if _, taken := l.held.LoadOrStore(key, true); taken {
		return nil
	}
	return func() { l.held.Delete(key) }
}
