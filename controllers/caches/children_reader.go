package caches

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// maxListBytes bounds what one list reads from the API server.
const maxListBytes = 32 << 20

var errListTooLarge = fmt.Errorf("the objects with the operator's labels exceed %d MiB; remove the labels from those that it did not create", maxListBytes>>20)

// BoundedClient is a client whose reads never return a summary.
type BoundedClient struct {
	// Client reads from the cache.
	client.Client
	// Live reads from the API server.
	Live client.Reader
}

// Get reads from the cache, or from the API server if the cache has a summary.
func (c BoundedClient) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	if err := c.Client.Get(ctx, key, object, options...); err != nil || !IsSummary(object) {
		return err
	}
	return c.Live.Get(ctx, key, object)
}

// List reads from the cache and completes the summaries. It fails with a conflict if one is outdated, because the object
// may no longer match the options.
func (c BoundedClient) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	err := c.Client.List(ctx, list, options...)
	if _, ok := list.(builtIn); err != nil || !ok {
		return err
	}
	var total int64
	return meta.EachListItem(list, func(item runtime.Object) error {
		object := item.(client.Object)
		if !IsSummary(object) {
			return nil
		}
		key, version := client.ObjectKeyFromObject(object), object.GetResourceVersion()
		switch err := c.Live.Get(ctx, key, object); {
		case client.IgnoreNotFound(err) != nil:
			return err
		case err != nil || object.GetResourceVersion() != version:
			return apierrors.NewConflict(schema.GroupResource{}, key.Name, errors.New("the cache is behind"))
		}
		return count(&total, object)
	})
}

// Reader reads from the API server, and bounds the memory of a list of a built-in kind.
type Reader struct{ client.Reader }

// List returns one snapshot, which it reads in pages. A caller that sets a limit does its own paging.
func (r Reader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if _, ok := list.(builtIn); !ok || (&client.ListOptions{}).ApplyOptions(options).Limit > 0 {
		return r.Reader.List(ctx, list, options...)
	}
	var all []runtime.Object
	var total int64
	for next := ""; ; {
		if err := r.Reader.List(ctx, list, append(slices.Clip(options), client.Limit(informerPageSize), client.Continue(next))...); err != nil {
			return err
		}
		if err := meta.EachListItemWithAlloc(list, func(item runtime.Object) error {
			all = append(all, item)
			return count(&total, item.(client.Object))
		}); err != nil {
			return err
		}
		if next = list.GetContinue(); next == "" {
			return meta.SetList(list, all)
		}
	}
}

// count adds a listed object to total.
func count(total *int64, object client.Object) error {
	object.SetManagedFields(nil)
	if *total += sizeOf(object); *total > maxListBytes {
		return errListTooLarge
	}
	return nil
}
