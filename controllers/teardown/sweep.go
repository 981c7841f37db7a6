package teardown

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

const (
	finalizerPrefix = "replication.highwater.dev/"
	// holdFinalizer is on one node pod while a sweep has work left.
	holdFinalizer = finalizerPrefix + "teardown"

	concurrentPatches = 16
)

type object = metav1.PartialObjectMetadata

func isOurs(finalizer string) bool { return strings.HasPrefix(finalizer, finalizerPrefix) }

func isHeld(o object) bool { return slices.ContainsFunc(o.Finalizers, isOurs) }

// sweep removes the operator's finalizers from every object in a terminating namespace.
func (r *Releaser) sweep(ctx context.Context, namespace string) error {
	objects, err := r.listResources(ctx, namespace)
	if err != nil {
		return err
	}
	for _, o := range objects {
		r.released.Store(o.UID, struct{}{})
	}
	if objects = slices.DeleteFunc(objects, func(o object) bool { return !isHeld(o) }); len(objects) > 0 {
		log.FromContext(ctx).Info("removing finalizers, because the namespace is being deleted", "objects", len(objects))
		// Without the hold there is only less time.
		if err := r.holdPod(ctx, namespace); err != nil {
			log.FromContext(ctx).Info("cannot delay the deletion of the namespace", "error", err.Error())
		}
		if err := r.releaseAll(ctx, objects); err != nil {
			return err
		}
	}
	pods, err := r.listPods(ctx, namespace)
	if err != nil {
		return err
	}
	return r.releaseAll(ctx, slices.DeleteFunc(pods, func(o object) bool { return !isHeld(o) }))
}

// listResources skips a kind whose CRD or RBAC rule is not installed, because the operator then manages no such object.
func (r *Releaser) listResources(ctx context.Context, namespace string) ([]object, error) {
	var all []object
	for _, kind := range slices.Sorted(maps.Keys(r.client.Scheme().KnownTypes(hwv1alpha1.GroupVersion))) {
		if !strings.HasSuffix(kind, "List") {
			continue
		}
		list := &metav1.PartialObjectMetadataList{}
		list.SetGroupVersionKind(hwv1alpha1.GroupVersion.WithKind(kind))
		switch err := r.client.List(ctx, list, client.InNamespace(namespace)); {
		case meta.IsNoMatchError(err), apierrors.IsNotFound(err), apierrors.IsForbidden(err):
		case err != nil:
			return nil, fmt.Errorf("read the %s: %w", kind, err)
		}
		for _, o := range list.Items {
			o.SetGroupVersionKind(hwv1alpha1.GroupVersion.WithKind(strings.TrimSuffix(kind, "List")))
			all = append(all, o)
		}
	}
	return all, nil
}

func (r *Releaser) listPods(ctx context.Context, namespace string) ([]object, error) {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("PodList"))
	if err := r.client.List(ctx, list, client.InNamespace(namespace), client.HasLabels{specs.LabelReplicaSet}); err != nil {
		return nil, fmt.Errorf("list the node pods: %w", err)
	}
	for i := range list.Items {
		list.Items[i].SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Pod"))
	}
	return list.Items, nil
}

// holdPod delays the deletion of everything but pods. The pod's containers still stop as usual.
func (r *Releaser) holdPod(ctx context.Context, namespace string) error {
	pods, err := r.listPods(ctx, namespace)
	if err != nil || slices.ContainsFunc(pods, isHeld) {
		return err
	}
	i := slices.IndexFunc(pods, func(pod object) bool { return pod.DeletionTimestamp == nil })
	if i < 0 {
		return errors.New("it has no running node pod")
	}
	patch := fmt.Appendf(nil, `{"metadata":{"finalizers":[%q]}}`, holdFinalizer)
	return r.client.Patch(ctx, &pods[i], client.RawPatch(types.StrategicMergePatchType, patch))
}

// releaseAll tries every object, and returns the first error.
func (r *Releaser) releaseAll(ctx context.Context, objects []object) error {
	var group errgroup.Group
	group.SetLimit(concurrentPatches)
	for _, o := range objects {
		group.Go(func() error { return r.release(ctx, &o) })
	}
	return group.Wait()
}

// release fails if the finalizers have changed since they were read, but unlike an optimistic lock tolerates status updates.
func (r *Releaser) release(ctx context.Context, o *object) error {
	const path = "/metadata/finalizers"
	patch, err := json.Marshal([]map[string]any{
		{"op": "test", "path": path, "value": o.Finalizers},
		{"op": "replace", "path": path, "value": slices.DeleteFunc(slices.Clone(o.Finalizers), isOurs)},
	})
	if err != nil {
		return err
	}
	if err := r.client.Patch(ctx, o, client.RawPatch(types.JSONPatchType, patch)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("remove the finalizer of %s %s: %w", o.Kind, o.Name, err)
	}
	return nil
}
