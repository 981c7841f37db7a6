package user

import (
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
)

const (
	// syncTimeout bounds the wait for the first list of a namespace's password sources.
	syncTimeout = 10 * time.Second
	// sourceBytes is the memory for the cached password sources of all namespaces.
	sourceBytes = 8 << 20
)

// passwordSources watches the Secrets that have PasswordSourceLabel, in the namespaces whose Users reference one. It is
// the only way in which a password is read, so a User cannot copy a Secret that lacks the label. It is safe for
// concurrent use.
type passwordSources struct {
	ctx    context.Context //nolint:containedctx // it ends the watches that reconciliations start
	core   rest.Interface
	budget *caches.Budget
	// changed is called for each Secret that appears, changes or disappears.
	changed func(types.NamespacedName)

	mu      sync.Mutex
	watches map[string]sourceWatch
}

type sourceWatch struct {
	store    cache.Store
	informer cache.Controller
	stop     context.CancelFunc
}

// read returns the content of a Secret, or nil if it does not exist or lacks the label. Do not modify the result.
func (s *passwordSources) read(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	w := s.watch(namespace)
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	if !cache.WaitForCacheSync(ctx.Done(), w.informer.HasSynced) {
		return nil, fmt.Errorf("list the Secrets with the label %s in namespace %s: %w", hwv1alpha1.PasswordSourceLabel, namespace, ctx.Err())
	}
	object, found, err := w.store.GetByKey(namespace + "/" + name)
	if !found {
		return nil, err
	}
	secret := object.(*corev1.Secret)
	if caches.IsSummary(secret) {
		secret = &corev1.Secret{}
		if err := s.core.Get().Namespace(namespace).Resource("secrets").Name(name).Do(ctx).Into(secret); client.IgnoreNotFound(err) != nil {
			return nil, fmt.Errorf("read Secret %s: %w", name, err)
		}
		if secret.Labels[hwv1alpha1.PasswordSourceLabel] != "true" {
			return nil, nil
		}
	}
	if secret.Data != nil {
		return secret.Data, nil
	}
	return map[string][]byte{}, nil
}

func (s *passwordSources) watch(namespace string) sourceWatch {
	s.mu.Lock()
	defer s.mu.Unlock()
	w, running := s.watches[namespace]
	if running {
		return w
	}
	notify := func(object any) {
		if name, err := cache.DeletionHandlingObjectToName(object); err == nil {
			s.changed(name.AsNamespacedName())
		}
	}
	account := s.budget.NewAccount()
	w.store, w.informer = cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: account.Filter(cache.NewFilteredListWatchFromClient(s.core, "secrets", namespace, func(o *metav1.ListOptions) {
			o.LabelSelector = hwv1alpha1.PasswordSourceLabel + "=true"
		})),
		ObjectType: &corev1.Secret{},
		Handler:    cache.ResourceEventHandlerFuncs{AddFunc: notify, UpdateFunc: func(_, object any) { notify(object) }, DeleteFunc: notify},
	})
	ctx, stop := context.WithCancel(s.ctx)
	w.stop = stop
	go func() {
		defer account.Release()
		w.informer.RunWithContext(ctx)
	}()
	s.watches[namespace] = w
	return w
}

// release ends the watch of a namespace if unused returns true. The next read starts another.
func (s *passwordSources) release(namespace string, unused func() bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w, running := s.watches[namespace]; running && unused() {
		w.stop()
		delete(s.watches, namespace)
	}
}
