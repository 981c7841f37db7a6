package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// pageSize is the number of objects in one list response, as in kubectl.
const pageSize = 500

// ReplicaSet is StoredReplicaSet with the spec in force.
func (s *Session) ReplicaSet(ctx context.Context, name string) (*resolved.ReplicaSet, error) {
	stored, err := s.StoredReplicaSet(ctx, name)
	if err != nil {
		return nil, err
	}
	return omission.InForce(stored), nil
}

// StoredReplicaSet reads the ReplicaSet with the given name. If name is empty, it reads the one that --replicaset names, or
// else the only one in the namespace. In a tenant's namespace, it returns a *TenantError.
func (s *Session) StoredReplicaSet(ctx context.Context, name string) (*hwv1alpha1.ReplicaSet, error) {
	if name == "" {
		name = s.replicaSet
	} else if s.replicaSet != "" && s.replicaSet != name {
		return nil, Usagef("--replicaset=%s conflicts with ReplicaSet %q; omit the flag", s.replicaSet, name)
	}
	kube, err := s.Client()
	if err != nil {
		return nil, err
	}
	namespace, err := s.Namespace()
	if err != nil {
		return nil, err
	}
	rs, err := chooseReplicaSet(ctx, kube, namespace, name)
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) || errors.Is(err, errNoReplicaSet) {
		return nil, cmp.Or(findTenancy(ctx, kube, namespace, name, s.clientFlags.user), err)
	}
	return rs, err
}

var errNoReplicaSet = errors.New("has no Highwater ReplicaSet")

func chooseReplicaSet(ctx context.Context, kube client.Reader, namespace, name string) (*hwv1alpha1.ReplicaSet, error) {
	if name != "" {
		rs := &hwv1alpha1.ReplicaSet{}
		err := kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, rs)
		if apierrors.IsNotFound(err) {
			return nil, fmt.Errorf("%w in namespace %s; list them with kubectl get hwrs -A", err, namespace)
		} else if err != nil {
			return nil, fmt.Errorf("read ReplicaSet %s: %w", name, explainMissingCRD(err))
		}
		return rs, nil
	}
	var list hwv1alpha1.ReplicaSetList
	if err := List(ctx, kube, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list ReplicaSets: %w", err)
	}
	switch len(list.Items) {
	case 0:
		return nil, fmt.Errorf("namespace %s %w; list them with kubectl get hwrs -A, and pass --namespace", namespace, errNoReplicaSet)
	case 1:
		return &list.Items[0], nil
	}
	var names []string
	for i := range list.Items {
		names = append(names, list.Items[i].Name)
	}
	return nil, Usagef("namespace %s has %d ReplicaSets (%s); choose one with --replicaset", namespace, len(names), strings.Join(names, ", "))
}

func explainMissingCRD(err error) error {
	if meta.IsNoMatchError(err) {
		return fmt.Errorf("%w; install or upgrade the Highwater CRDs, or check --context", err)
	}
	return err
}

// List is client.Reader.List in pages.
func List(ctx context.Context, kube client.Reader, list client.ObjectList, options ...client.ListOption) error {
	var items []runtime.Object
	for next := ""; ; {
		page := list.DeepCopyObject().(client.ObjectList)
		if err := kube.List(ctx, page, append(slices.Clip(options), client.Limit(pageSize), client.Continue(next))...); err != nil {
			return explainMissingCRD(err)
		}
		more, err := meta.ExtractList(page)
		if err != nil {
			return err
		}
		items = append(items, more...)
		if next = page.GetContinue(); next == "" {
			return meta.SetList(list, items)
		}
	}
}

// Partitions lists the Partition objects of a ReplicaSet, in name order, and then those of its tenants.
func Partitions(ctx context.Context, kube client.Reader, rs *resolved.ReplicaSet) (all []hwv1alpha1.Partition, _ error) {
	err := eachNamespace(rs, func(namespace string) error {
		var list hwv1alpha1.PartitionList
		err := List(ctx, kube, &list, client.InNamespace(namespace))
		all = append(all, slices.DeleteFunc(list.Items, func(p hwv1alpha1.Partition) bool { return !tenancy.Includes(rs, &p) })...)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list Partitions: %w", err)
	}
	return all, nil
}

// eachNamespace visits a ReplicaSet's namespace, and then those of its tenants that the caller may read.
func eachNamespace(rs *resolved.ReplicaSet, visit func(namespace string) error) error {
	if tenant := TenantOf(rs); tenant != "" {
		return visit(tenant)
	}
	if err := visit(rs.Namespace); err != nil {
		return err
	}
	for _, tenant := range tenancy.Tenants(rs) {
		if err := visit(tenant.Namespace); err != nil && !apierrors.IsForbidden(err) {
			return err
		}
	}
	return nil
}

// Pods lists the pods of a ReplicaSet's nodes, in name order.
func Pods(ctx context.Context, kube client.Reader, rs *resolved.ReplicaSet) ([]corev1.Pod, error) {
	var list corev1.PodList
	if err := List(ctx, kube, &list, client.InNamespace(rs.Namespace), client.MatchingLabels(specs.AllNodesSelector(rs))); err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}
	return slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return !metav1.IsControlledBy(&p, rs) }), nil
}

// Topics is like Partitions for Topic objects. An installation without the CRD has none.
func Topics(ctx context.Context, kube client.Reader, rs *resolved.ReplicaSet) (all []hwv1alpha1.Topic, _ error) {
	err := eachNamespace(rs, func(namespace string) error {
		var list hwv1alpha1.TopicList
		err := List(ctx, kube, &list, client.InNamespace(namespace))
		all = append(all, slices.DeleteFunc(list.Items, func(t hwv1alpha1.Topic) bool { return !tenancy.Includes(rs, &t) })...)
		return err
	})
	if err != nil && !meta.IsNoMatchError(err) {
		return nil, fmt.Errorf("list Topics: %w", err)
	}
	return all, nil
}

// Mirrors lists the Mirrors of a ReplicaSet, in name order. An installation without the CRD has none.
func Mirrors(ctx context.Context, kube client.Reader, rs *resolved.ReplicaSet) ([]hwv1alpha1.Mirror, error) {
	var list hwv1alpha1.MirrorList
	// The error is NotFound if the CRD was removed after the client had discovered it.
	if err := List(ctx, kube, &list, client.InNamespace(rs.Namespace)); err != nil && !meta.IsNoMatchError(err) && !apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("list Mirrors: %w", err)
	}
	return slices.DeleteFunc(list.Items, func(m hwv1alpha1.Mirror) bool { return m.Spec.ReplicaSetRef.Name != rs.Name }), nil
}
