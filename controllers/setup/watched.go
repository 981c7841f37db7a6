package setup

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// scopedManager hands out readers for which the namespaces that the operator does not watch are empty. A reference can
// name any namespace, and reading such a one would fail forever.
type scopedManager struct {
	ctrl.Manager
	watched []string
}

func (m scopedManager) GetClient() client.Client {
	return scopedClient{m.Manager.GetClient(), m.watched}
}

func (m scopedManager) GetAPIReader() client.Reader {
	return scopedReader{m.Manager.GetAPIReader(), m.watched}
}

type scopedReader struct {
	reader  client.Reader
	watched []string
}

func (r scopedReader) hides(namespace string) bool {
	return namespace != "" && !slices.Contains(r.watched, namespace)
}

func (r scopedReader) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	if r.hides(key.Namespace) {
		return apierrors.NewNotFound(schema.GroupResource{}, key.Name)
	}
	return r.reader.Get(ctx, key, object, options...)
}

func (r scopedReader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if r.hides((&client.ListOptions{}).ApplyOptions(options).Namespace) {
		return nil
	}
	return r.reader.List(ctx, list, options...)
}

type scopedClient struct {
	client.Client
	watched []string
}

func (c scopedClient) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	return scopedReader{c.Client, c.watched}.Get(ctx, key, object, options...)
}

func (c scopedClient) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	return scopedReader{c.Client, c.watched}.List(ctx, list, options...)
}
