//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

// ensureServices makes both Services and puts right what somebody changed.
func (r *Reconciler) ensureServices(ctx context.Context, f *facts) error {
	rs, p := f.rs, &f.problems
	for _, wanted := range specs.SharedServices(rs, f.servedPorts()) {
		_, err := ensure(ctx, r, rs, wanted, &corev1.Service{}, p, func(existing *corev1.Service) bool {
			selector := change(&existing.Spec.Selector, wanted.Spec.Selector)
			publish := change(&existing.Spec.PublishNotReadyAddresses, wanted.Spec.PublishNotReadyAddresses)
			ports := changePorts(existing, wanted)
			return selector || publish || ports
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// changePorts compares what we set of the ports; the rest, such as a node port, is the API server's.
func changePorts(existing, wanted *corev1.Service) bool {
	same := len(existing.Spec.Ports) == len(wanted.Spec.Ports)
	for i := 0; same && i < len(wanted.Spec.Ports); i++ {
		same = existing.Spec.Ports[i].Name == wanted.Spec.Ports[i].Name &&
			existing.Spec.Ports[i].Port == wanted.Spec.Ports[i].Port &&
			existing.Spec.Ports[i].TargetPort == wanted.Spec.Ports[i].TargetPort
	}
	if !same {
		existing.Spec.Ports = wanted.Spec.Ports
	}
	return !same
}

// ensureConfigMap makes the nodes' configuration, and says whether it is there.
func (r *Reconciler) ensureConfigMap(ctx context.Context, f *facts, voters []specs.Identity) (bool, error) {
	wanted, err := specs.ConfigMap(f.rs, f.clusterID, voters)
	if err != nil {
		return false, err
	}
	addKeys := r.serviceAccountKeys(ctx, f)
	addKeys(wanted, &corev1.ConfigMap{})
	return ensure(ctx, r, f.rs, wanted, &corev1.ConfigMap{}, &f.problems, func(existing *corev1.ConfigMap) bool {
		addKeys(wanted, existing)
		return change(&existing.Data, wanted.Data)
	})
}

// hasConfigMap says whether the nodes' configuration is there, whatever it says.
func (r *Reconciler) hasConfigMap(ctx context.Context, rs *hwv1alpha1.ReplicaSet) (bool, error) {
	key := client.ObjectKey{Namespace: rs.Namespace, Name: specs.ConfigMapName(rs)}
	var existing corev1.ConfigMap
	if err := r.Client.Get(ctx, key, &existing); err != nil {
		return false, client.IgnoreNotFound(err)
	}
	return specs.IsOwner(rs, &existing), nil
}

// ensure creates wanted, or has adjust repair the existing object; adjust returns whether it changed anything. ensure
// reports whether the object exists and belongs to rs, which is also the case after a rejected update.
func ensure[T client.Object](ctx context.Context, r *Reconciler, rs *hwv1alpha1.ReplicaSet, wanted, existing T, p *problems, adjust func(T) bool) (exists bool, err error) {
	err = r.Client.Get(ctx, client.ObjectKeyFromObject(wanted), existing)
	if apierrors.IsNotFound(err) {
		if p.namespaceTerminating {
			return false, nil
		}
		exists, err = r.create(ctx, wanted, p)
		if !apierrors.IsAlreadyExists(err) {
			return exists, err
		}
		err = r.Live.Get(ctx, client.ObjectKeyFromObject(wanted), existing)
	}
	if err != nil {
		return false, describe(client.IgnoreNotFound(err), "read", wanted)
	}
	if !specs.IsOwner(rs, existing) {
		if adopted, err := r.adoptChild(ctx, rs, wanted, existing, p); !adopted {
			return false, err
		}
	}
	if !existing.GetDeletionTimestamp().IsZero() {
		return true, nil
	}
	adjusted := adjust(existing)
	if changeLabels(existing, wanted.GetLabels()) || adjusted {
		_, err = p.attempt(verbUpdate, existing, func() error { return r.Client.Update(ctx, existing) })
	}
	return true, err
}

// create returns an AlreadyExists error whenever the name is in use. The API server runs admission first, so with a full
// quota it rejects the request for an existing object instead.
func (r *Reconciler) create(ctx context.Context, object client.Object, p *problems) (created bool, err error) {
	return r.createWith(ctx, object, p, func() error { return r.Client.Create(ctx, object) })
}

func (r *Reconciler) createWith(ctx context.Context, object client.Object, p *problems, send func() error) (created bool, err error) {
	return p.attempt(verbCreate, object, func() error {
		err := send()
		if isRejection(err) && r.Live.Get(ctx, client.ObjectKeyFromObject(object), object.DeepCopyObject().(client.Object)) == nil {
			return apierrors.NewAlreadyExists(schema.GroupResource{Resource: kindOf(object)}, object.GetName())
		}
		return err
	})
}

func describe(err error, doing string, object client.Object) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s %s/%s: %w", doing, kindOf(object), object.GetNamespace(), object.GetName(), err)
}

func change[T any](existing *T, wanted T) bool {
	if equality.Semantic.DeepEqual(*existing, wanted) {
		return false
	}
	*existing = wanted
	return true
}

// changeLabels puts our labels back and leaves others alone.
func changeLabels(object client.Object, wanted map[string]string) bool {
	labels := maps.Clone(object.GetLabels())
	if labels == nil {
		labels = map[string]string{}
	}
	maps.Copy(labels, wanted)
	if maps.Equal(labels, object.GetLabels()) {
		return false
	}
	object.SetLabels(labels)
	return true
}
