package kube

import (
	"context"
	"maps"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
)

// Ensure creates wanted, or has adjust repair the existing object; adjust returns whether it changed anything. Ensure
// reports whether the object exists and belongs to the owner, which is also the case after a rejected update.
func Ensure[T client.Object](ctx context.Context, api *API, wanted, existing T, adjust func(T) bool) (exists bool, err error) {
	err = api.Client.Get(ctx, client.ObjectKeyFromObject(wanted), existing)
	if apierrors.IsNotFound(err) {
		if api.Notes.NamespaceTerminating {
			return false, nil
		}
		exists, err = api.Create(ctx, wanted)
		if !apierrors.IsAlreadyExists(err) {
			return exists, err
		}
		err = api.Live.Get(ctx, client.ObjectKeyFromObject(wanted), existing)
	}
	if err != nil {
		return false, Describe(client.IgnoreNotFound(err), "read", wanted)
	}
	if !specs.IsOwner(api.Owner, existing) {
		if adopted, err := api.AdoptChild(ctx, wanted, existing); !adopted {
			return false, err
		}
	}
	if !existing.GetDeletionTimestamp().IsZero() {
		return true, nil
	}
	adjusted := adjust(existing)
	if ChangeLabels(existing, wanted.GetLabels()) || adjusted {
		_, err = api.Attempt(findings.Update, existing, func() error { return api.Client.Update(ctx, existing) })
	}
	return true, err
}

// Create returns an AlreadyExists error whenever the name is in use. The API server runs admission first, so with a full
// quota it rejects the request for an existing object instead.
func (api *API) Create(ctx context.Context, object client.Object) (created bool, err error) {
	return api.CreateWith(ctx, object, func() error { return api.Client.Create(ctx, object) })
}

// CreateWith is Create with a custom request.
func (api *API) CreateWith(ctx context.Context, object client.Object, send func() error) (created bool, err error) {
	return api.Attempt(findings.Create, object, func() error {
		err := send()
		if report.IsRejection(err) && api.Live.Get(ctx, client.ObjectKeyFromObject(object), object.DeepCopyObject().(client.Object)) == nil {
			return apierrors.NewAlreadyExists(schema.GroupResource{Resource: apiview.Kind(object)}, object.GetName())
		}
		return err
	})
}

// Change sets *existing to wanted, and reports whether they differed.
func Change[T any](existing *T, wanted T) bool {
	if equality.Semantic.DeepEqual(*existing, wanted) {
		return false
	}
	*existing = wanted
	return true
}

// ChangeLabels restores the wanted labels, keeps all others, and reports whether anything changed.
func ChangeLabels(object client.Object, wanted map[string]string) bool {
	labels := maps.Clone(object.GetLabels())
	if labels == nil {
		labels = map[string]string{}
	}
	maps.Copy(labels, wanted)
	if maps.Equal(labels, object.GetLabels()) {
		return false
	}
	object.SetLabels(labels)
	return true
}

// AdoptChild handles an existing object that has the name of wanted but does not belong to the owner. It adopts an object that
// was orphaned or restored from a backup without its owner reference, and reports any other.
func (api *API) AdoptChild(ctx context.Context, wanted, existing client.Object) (adopted bool, err error) {
	owner := metav1.GetControllerOf(existing)
	switch {
	case !existing.GetDeletionTimestamp().IsZero(), owner != nil && specs.IsReplicaSetReference(owner) && owner.Name == api.Owner.Name:
		api.Notes.AwaitDeletion(existing)
		return false, nil
	case !specs.IsOrphanOf(api.Owner, existing):
		api.Notes.NameTaken(existing)
		return false, nil
	}
	if err := api.CheckCurrent(ctx); err != nil {
		return false, err
	}
	existing.SetOwnerReferences(append(existing.GetOwnerReferences(), wanted.GetOwnerReferences()...))
	return api.Attempt(findings.Adopt, existing, func() error { return api.Client.Update(ctx, existing) })
}

// DeleteChild deletes an object that the spec no longer has. It confirms the spec first, because a deleted load balancer
// loses its address.
func (api *API) DeleteChild(ctx context.Context, object client.Object) error {
	if !object.GetDeletionTimestamp().IsZero() {
		return nil
	}
	if err := api.CheckCurrent(ctx); err != nil {
		return err
	}
	_, err := api.Attempt(findings.Delete, object, func() error {
		return api.Client.Delete(ctx, object, client.Preconditions{UID: new(object.GetUID())})
	})
	return err
}
