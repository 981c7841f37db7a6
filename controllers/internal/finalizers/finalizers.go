package finalizers

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

// Add returns the object as it is stored afterwards, or unchanged if it is gone or the write fails. An outdated object
// causes a conflict.
func Add[T client.Object](ctx context.Context, c client.Writer, object T, finalizer string) (T, error) {
	return edit(ctx, c, object, finalizer, controllerutil.AddFinalizer)
}

// Remove is the opposite of Add.
func Remove[T client.Object](ctx context.Context, c client.Writer, object T, finalizer string) (T, error) {
	return edit(ctx, c, object, finalizer, controllerutil.RemoveFinalizer)
}

func edit[T client.Object](
	ctx context.Context, c client.Writer, object T, finalizer string, change func(client.Object, string) bool,
) (T, error) {
	changed := object.DeepCopyObject().(T)
	if !change(changed, finalizer) {
		return object, nil
	}
	patch := client.MergeFromWithOptions(object, client.MergeFromWithOptimisticLock{})
	if err := c.Patch(ctx, changed, patch); err != nil {
		return object, client.IgnoreNotFound(err)
	}
	return changed, nil
}
