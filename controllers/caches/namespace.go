package caches

import (
	"context"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// In redirects a reader to a namespace, or its lists to metav1.NamespaceAll. The functions that list Topics and
// Partitions read the ReplicaSet's namespace; with this reader, they find the objects that reference it from others.
// Those may have no grant.
func In(reader client.Reader, namespace string) client.Reader { return redirected{reader, namespace} }

type redirected struct {
	reader    client.Reader
	namespace string
}

func (r redirected) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	return r.reader.Get(ctx, client.ObjectKey{Namespace: r.namespace, Name: key.Name}, object, options...)
}

func (r redirected) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	return r.reader.List(ctx, list, append(slices.Clip(options), client.InNamespace(r.namespace))...)
}
