package charthook

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const fieldManager = "highwater-chart"

// Apply creates or updates the ReplicaSet in a JSON manifest. It waits for the CRD, which the same release installs. It
// neither takes over a ReplicaSet that the chart did not create nor overwrites a field that was changed by other means.
func Apply(ctx context.Context, c client.Client, manifest []byte) error {
	desired := &unstructured.Unstructured{}
	if err := desired.UnmarshalJSON(manifest); err != nil {
		return fmt.Errorf("decode the ReplicaSet: %w", err)
	}
	key := client.ObjectKeyFromObject(desired)
	var last error
	err := wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) {
		if err := apply(ctx, c, desired.DeepCopy()); ctx.Err() == nil || last == nil || err == nil {
			last = err
		}
		return !transient(last), nil
	})
	switch {
	case last == nil:
		return nil
	case apierrors.IsConflict(last):
		return fmt.Errorf("ReplicaSet %s was changed outside Helm; put its current values into replicaSet.spec, "+
			"or set replicaSet.enabled=false, which leaves it as it is: %w", key, last)
	case err != nil:
		return fmt.Errorf("timed out applying ReplicaSet %s; check that its namespace and the CRDs exist: %w", key, last)
	}
	return fmt.Errorf("apply ReplicaSet %s: %w", key, last)
}

func apply(ctx context.Context, c client.Client, desired *unstructured.Unstructured) error {
	existing := &unstructured.Unstructured{}
	existing.SetGroupVersionKind(desired.GroupVersionKind())
	switch err := c.Get(ctx, client.ObjectKeyFromObject(desired), existing); {
	case apierrors.IsNotFound(err):
	case err != nil:
		return err
	case existing.GetDeletionTimestamp() != nil:
		return apierrors.NewServiceUnavailable("the previous ReplicaSet of this name is still being deleted")
	case !slices.ContainsFunc(existing.GetManagedFields(), func(f metav1.ManagedFieldsEntry) bool { return f.Manager == fieldManager }):
		return apierrors.NewBadRequest("it exists and was not created by the chart; choose another replicaSet.name, or set replicaSet.enabled=false")
	}
	return c.Apply(ctx, client.ApplyConfigurationFromUnstructured(desired), client.FieldOwner(fieldManager))
}

// transient reports whether err can be caused by a CRD or a Role that was created a moment ago, or by an outage.
func transient(err error) bool {
	if err == nil {
		return false
	}
	return meta.IsNoMatchError(err) || apierrors.IsNotFound(err) || apierrors.IsForbidden(err) ||
		apierrors.IsServiceUnavailable(err) || apierrors.IsTooManyRequests(err) || apierrors.IsTimeout(err) || !isStatus(err)
}

func isStatus(err error) bool {
	var status apierrors.APIStatus
	return errors.As(err, &status)
}
