package user

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/source"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// observeShared finds the topics of other namespaces that the tenants' Users ask to read, and may.
func (r *Reconciler) observeShared(ctx context.Context, o *observed, users []hwv1alpha1.User) error {
	o.shared = map[string][]string{}
	for i := range users {
		u := &users[i]
		grant, found := tenancy.For(o.set, u.Namespace)
		if !found {
			continue
		}
		for _, name := range grant.ForeignTopics(u) {
			topics, err := caches.CachedTopicsOf(ctx, caches.In(r.client, metav1.NamespaceAll), u.ReplicaSetKey(), name)
			if err != nil && !meta.IsNoMatchError(err) { // The Topic CRD is optional.
				return err
			}
			if topics, err = r.inGrantedNamespaces(ctx, o, topics); err != nil {
				return err
			}
			partitions, err := caches.PartitionsOfTopic(ctx, r.client, u.ReplicaSetKey(), name)
			if err != nil {
				return err
			}
			if tenancy.Shares(o.set, topics, partitions, u.Namespace) {
				o.shared[u.Namespace] = append(o.shared[u.Namespace], name)
			}
		}
	}
	return nil
}

// inGrantedNamespaces omits the Topics of a recreated namespace, which must not share the records of its predecessor.
//
// A ReplicaSet identifies its tenants' namespaces along with its cluster ID, which triggers another reconciliation. Until
// then either side of a share may be a recreated namespace, so the principal's access stays as it is.
func (r *Reconciler) inGrantedNamespaces(ctx context.Context, o *observed, topics []*hwv1alpha1.Topic) (granted []*hwv1alpha1.Topic, _ error) {
	for _, t := range topics {
		if !tenancy.Includes(o.set, t) {
			continue
		}
		if o.set.Status.ClusterID == "" {
			o.disconnect()
			granted = append(granted, t)
		} else if ok, err := tenants.InGrantedNamespace(ctx, r.live, t, o.set); err != nil {
			return nil, err
		} else if ok {
			granted = append(granted, t)
		}
	}
	return granted, nil
}

// grantOf returns the grant of a namespace, with the topics that are shared with it.
func (o *observed) grantOf(namespace string) (_ tenancy.Grant, found bool) {
	grant, found := tenancy.For(o.set, namespace)
	return grant.WithShared(o.shared[namespace]), found
}

// WatchTopics makes a change of a Topic's readers reconcile the Users that ask to read it. Call it after SetUp, once
// Topics are served.
func (r *Reconciler) WatchTopics(informers cache.Cache) error {
	readers := func(ctx context.Context, t *hwv1alpha1.Topic) []Request {
		users, err := caches.UsersReading(ctx, r.client, t.ReplicaSetKey(), t.EffectiveTopic())
		return requestsFor(ctx, users, err)
	}
	err := r.controller.Watch(source.TypedKind(informers, &hwv1alpha1.Topic{}, handler.TypedEnqueueRequestsFromMapFunc(readers),
		predicate.TypedFuncs[*hwv1alpha1.Topic]{UpdateFunc: sharingChanged}))
	if err != nil {
		return fmt.Errorf("watch Topics for the User controller: %w", err)
	}
	return nil
}

// sharingChanged reports whether an update can change the result of observeShared. Ready shows whether Partitions
// outrank the Topic.
func sharingChanged(e event.TypedUpdateEvent[*hwv1alpha1.Topic]) bool {
	before, after := e.ObjectOld, e.ObjectNew
	return before.UID != after.UID || before.Generation != after.Generation || before.Status.Origin != after.Status.Origin ||
		!before.DeletionTimestamp.Equal(after.DeletionTimestamp) || readyReason(before) != readyReason(after)
}

func readyReason(t *hwv1alpha1.Topic) string {
	if ready := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicReady); ready != nil {
		return ready.Reason
	}
	return ""
}
