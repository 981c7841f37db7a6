package setup

import (
	"fmt"
	"maps"
	"math"
	"runtime/debug"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
)

// Scheme has the types that the operator reads and writes.
func Scheme() (*runtime.Scheme, error) {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, hwv1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			return nil, fmt.Errorf("scheme: %w", err)
		}
	}
	return scheme, nil
}

// childBudget returns the memory for cached objects of built-in kinds: 1/6 of the Go runtime's limit, if it has one.
func childBudget() int64 {
	if limit := debug.SetMemoryLimit(-1); limit != math.MaxInt64 {
		return limit / 6
	}
	return 32 << 20
}

// completingManager hands out readers that hide the limits of the cache.
type completingManager struct{ ctrl.Manager }

func (m completingManager) GetClient() client.Client {
	return caches.BoundedClient{Client: m.Manager.GetClient(), Live: m.Manager.GetAPIReader()}
}

func (m completingManager) GetAPIReader() client.Reader {
	return caches.Reader{Reader: m.Manager.GetAPIReader()}
}

// CacheOptions cache only the objects that the operator created, without their managed fields. Beyond a memory budget the
// cache has only a part of their metadata, and the reconcilers that Controllers adds read the rest from the API server.
// No namespaces means all of them.
func CacheOptions(namespaces []string) cache.Options {
	ours := cache.ByObject{Label: labels.SelectorFromSet(managedLabels())}
	options := cache.Options{
		DefaultTransform: stripManagedFields,
		ByObject: map[client.Object]cache.ByObject{
			&corev1.Pod{}:                   ours,
			&corev1.PersistentVolumeClaim{}: ours,
			&corev1.Service{}:               ours,
			&networkingv1.NetworkPolicy{}:   ours,
			&corev1.ConfigMap{}:             ours,
			&corev1.Secret{}:                ours,
			&policyv1.PodDisruptionBudget{}: ours,
		},
	}
	options.NewInformer = caches.NewBudget(childBudget()).Informers(slices.Collect(maps.Keys(options.ByObject)))
	if len(namespaces) > 0 {
		options.DefaultNamespaces = map[string]cache.Config{}
		for _, namespace := range namespaces {
			options.DefaultNamespaces[namespace] = cache.Config{}
		}
	}
	return options
}

// stripManagedFields keeps those of a ReplicaSet, which show the values that an upgrade has written.
func stripManagedFields(object any) (any, error) {
	if _, isReplicaSet := object.(*hwv1alpha1.ReplicaSet); isReplicaSet {
		return object, nil
	}
	return cache.TransformStripManagedFields()(object)
}
