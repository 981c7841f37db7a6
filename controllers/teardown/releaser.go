package teardown

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

const (
	// shutdownTimeout must be less than the operator pod's termination grace period.
	shutdownTimeout = 50 * time.Second
	// retryInterval is less than the 5 s for which Kubernetes leaves a terminating namespace alone.
	retryInterval = time.Second
	// deniedInterval applies while the operator has no permission to watch a namespace.
	deniedInterval = 30 * time.Second
)

// Releaser watches namespaces and releases the objects in those that are being deleted.
type Releaser struct {
	client client.Client
	core   rest.Interface
	// released has the UIDs of the objects that were found in terminating namespaces.
	released sync.Map
}

// New returns a Releaser for every Highwater kind in scheme.
func New(config *rest.Config, scheme *runtime.Scheme) (*Releaser, error) {
	c, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		return nil, fmt.Errorf("create a client: %w", err)
	}
	core, err := corev1client.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("create a client: %w", err)
	}
	return &Releaser{client: c, core: core.RESTClient()}, nil
}

// Run watches namespaces until ctx ends, and then finishes releasing those that are terminating. It needs no leader
// election: removing a finalizer twice is harmless, and there may be no time to elect a leader.
func (r *Releaser) Run(ctx context.Context, namespaces []string) {
	var all sync.WaitGroup
	for _, namespace := range namespaces {
		all.Go(func() {
			ctx := log.IntoContext(ctx, log.FromContext(ctx).WithValues("namespace", namespace))
			r.follow(ctx, namespace)
			r.finish(ctx, namespace)
		})
	}
	all.Wait()
}

// follow keeps sweeping a terminating namespace, which catches a finalizer added by a reconciliation that was in flight.
func (r *Releaser) follow(ctx context.Context, namespace string) {
	var logged string
	for ctx.Err() == nil {
		terminating, err := r.awaitTermination(ctx, namespace)
		if terminating {
			err = r.sweep(ctx, namespace)
		}
		interval := retryInterval
		if apierrors.IsForbidden(err) {
			interval = deniedInterval
		}
		if err != nil && ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			log.FromContext(ctx).Info("cannot release finalizers when this namespace is deleted", "error", logged)
		}
		select {
		case <-ctx.Done():
		case <-time.After(interval):
		}
	}
}

// awaitTermination returns false if the watch ends first.
func (r *Releaser) awaitTermination(ctx context.Context, namespace string) (bool, error) {
	// A Role in the namespace authorizes this path. The usual watch, a list with a field selector, needs a ClusterRole.
	events, err := r.core.Get().Prefix("watch").Resource("namespaces").Name(namespace).Watch(ctx)
	if err != nil {
		return false, fmt.Errorf("watch the namespace: %w", err)
	}
	defer events.Stop()
	for event := range events.ResultChan() {
		if ns, ok := event.Object.(*corev1.Namespace); ok && event.Type != watch.Deleted && ns.DeletionTimestamp != nil {
			return true, nil
		}
	}
	return false, nil
}

// finish covers a shutdown that was caused by the deletion of the operator's own namespace.
func (r *Releaser) finish(ctx context.Context, namespace string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	// An unreachable API server must not delay every shutdown by the full timeout.
	quick, cancelQuick := context.WithTimeout(ctx, 5*time.Second)
	defer cancelQuick()
	var ns corev1.Namespace
	if err := r.client.Get(quick, client.ObjectKey{Name: namespace}, &ns); err != nil || ns.DeletionTimestamp == nil {
		return
	}
	for {
		err := r.sweep(ctx, namespace)
		if err == nil {
			return
		}
		if apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) || errors.Is(ctx.Err(), context.DeadlineExceeded) {
			log.FromContext(ctx).Error(err, "finalizers may block the deletion of this namespace; see docs/install.md")
			return
		}
		time.Sleep(retryInterval)
	}
}
