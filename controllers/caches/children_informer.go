package caches

import (
	"context"
	"reflect"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// informerPageSize bounds the memory that a list takes before its objects are reduced. Each can have about 1.5 MiB.
const informerPageSize = 16

// Informers returns a NewInformer function for controller-runtime's cache.Options. It charges the informers of the given
// built-in kinds to b, and leaves those of other kinds complete.
func (b *Budget) Informers(kinds []client.Object) func(cache.ListerWatcher, runtime.Object, time.Duration, cache.Indexers) cache.SharedIndexInformer {
	return func(source cache.ListerWatcher, example runtime.Object, resync time.Duration, indexers cache.Indexers) cache.SharedIndexInformer {
		if slices.ContainsFunc(kinds, func(kind client.Object) bool { return reflect.TypeOf(kind) == reflect.TypeOf(example) }) {
			source = b.NewAccount().Filter(source)
		}
		return cache.NewSharedIndexInformer(source, example, resync, indexers)
	}
}

// Filter returns a source for one informer of a built-in kind. It reduces objects as they arrive, before any queue has them.
func (a *Account) Filter(source cache.ListerWatcher) cache.ListerWatcher {
	from := cache.ToListerWatcherWithContext(source)
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			return a.list(ctx, from, options)
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			events, err := from.WatchWithContext(ctx, options)
			if err != nil {
				return nil, err
			}
			if options.SendInitialEvents != nil && *options.SendInitialEvents {
				a.Release()
			}
			return a.watch(events), nil
		},
	}
}

// list returns all pages as one. It requests the latest state, because the API server ignores the limit of a list that
// any resource version satisfies.
func (a *Account) list(ctx context.Context, from cache.ListerWithContext, options metav1.ListOptions) (runtime.Object, error) {
	a.Release()
	options.ResourceVersion, options.ResourceVersionMatch, options.Limit = "", "", informerPageSize
	var kept []runtime.Object
	for {
		page, err := from.ListWithContext(ctx, options)
		if err != nil {
			return nil, err
		}
		// Each item is copied, because a pointer into the page would retain all of it.
		if err := meta.EachListItemWithAlloc(page, func(item runtime.Object) error {
			if object := item.(client.Object); concernsHighwater(object) {
				kept = append(kept, a.admit(object))
			}
			return nil
		}); err != nil {
			return nil, err
		}
		if options.Continue = page.(metav1.ListInterface).GetContinue(); options.Continue == "" {
			return page, meta.SetList(page, kept)
		}
	}
}

func (a *Account) watch(events watch.Interface) watch.Interface {
	out := make(chan watch.Event)
	proxy := watch.NewProxyWatcher(out)
	go func() {
		defer close(out)
		defer events.Stop()
		for {
			select {
			case <-proxy.StopChan():
				return
			case event, open := <-events.ResultChan():
				if !open {
					return
				}
				if event, deliver := a.reduce(event); deliver {
					select {
					case out <- event:
					case <-proxy.StopChan():
					}
				}
			}
		}
	}()
	return proxy
}

// reduce treats an object that no longer concerns Highwater as the API server treats one that no longer matches a selector.
func (a *Account) reduce(event watch.Event) (_ watch.Event, deliver bool) {
	object, ok := event.Object.(client.Object)
	switch {
	case !ok || event.Type == watch.Bookmark:
		return event, true
	case event.Type != watch.Deleted && concernsHighwater(object):
		return watch.Event{Type: event.Type, Object: a.admit(object)}, true
	}
	a.remove(object)
	return watch.Event{Type: watch.Deleted, Object: summarize(object)}, event.Type != watch.Added
}
