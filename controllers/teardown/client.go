package teardown

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// HideReleased returns a client whose Get reports released objects as not found. Reconcilers that use it neither restore
// the finalizers nor try to recreate pods in a terminating namespace. It goes by UID, so a new namespace of the same name
// is unaffected.
func (r *Releaser) HideReleased(c client.Client) client.Client {
	return hidingClient{Client: c, releaser: r}
}

type hidingClient struct {
	client.Client
	releaser *Releaser
}

func (c hidingClient) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	if err := c.Client.Get(ctx, key, o, options...); err != nil {
		return err
	}
	if _, released := c.releaser.released.Load(o.GetUID()); released {
		return apierrors.NewNotFound(schema.GroupResource{Group: hwv1alpha1.GroupVersion.Group}, key.Name)
	}
	return nil
}
