package listeners

import (
	"context"
	"errors"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/specs"
)

// +kubebuilder:rbac:groups=gateway.networking.k8s.io,resources=gateways,verbs=get

// listTimeout leaves time for the other steps. OpenShift serves Routes from a separate API server, which can be down.
const listTimeout = 5 * time.Second

// pageSize bounds the memory of a list, since anyone who can create a route can give it the operator's labels.
const pageSize = 16

var errNotServed = errors.New("the cluster does not have this kind; install its CRD or change the listener's type")

// listing has a ReplicaSet's routes of one kind.
type listing struct {
	kind   schema.GroupVersionKind
	wanted map[string]*unstructured.Unstructured
	// surplus has only the metadata that a deletion needs.
	surplus []*unstructured.Unstructured
	err     error
}

// list uses the first version that the API server serves. names are those of the wanted routes.
func list(ctx context.Context, api *kube.API, kind hwv1alpha1.ListenerType, names []string) listing {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	for _, version := range versions[kind] {
		found := listing{kind: version.WithKind(string(kind)), wanted: map[string]*unstructured.Unstructured{}}
		found.err = found.read(ctx, api, names)
		if !meta.IsNoMatchError(found.err) && !apierrors.IsNotFound(found.err) {
			return found
		}
	}
	return listing{err: errNotServed}
}

func (l *listing) read(ctx context.Context, api *kube.API, names []string) error {
	return forEach(ctx, api.Live, l.kind, func(object *unstructured.Unstructured) {
		switch {
		case !specs.IsOwner(api.Owner, object):
		case slices.Contains(names, object.GetName()):
			l.wanted[object.GetName()] = object
		case object.GetDeletionTimestamp() == nil:
			reference := emptyObject(l.kind)
			reference.SetNamespace(object.GetNamespace())
			reference.SetName(object.GetName())
			reference.SetUID(object.GetUID())
			l.surplus = append(l.surplus, reference)
		}
	}, client.InNamespace(api.Owner.Namespace), client.MatchingLabels{specs.LabelReplicaSet: api.Owner.Name})
}

func forEach(ctx context.Context, live client.Reader, kind schema.GroupVersionKind, visit func(*unstructured.Unstructured), options ...client.ListOption) error {
	for next := ""; ; {
		var page unstructured.UnstructuredList
		page.SetGroupVersionKind(kind)
		err := live.List(ctx, &page, append(options, client.Limit(pageSize), client.Continue(next))...)
		for _, object := range page.Items {
			visit(&object)
		}
		if next = page.GetContinue(); err != nil || next == "" {
			return err
		}
	}
}

// readGateways reads each of the routes' Gateways once.
func readGateways(ctx context.Context, api *kube.API, wanted []Route) gateways {
	all := gateways{}
	for _, r := range wanted {
		for _, p := range r.parents {
			if _, read := all[p]; !read && p.Group == gatewayKind.Group && p.Kind == gatewayKind.Kind {
				all[p] = readGateway(ctx, api.Live, p)
			}
		}
	}
	return all
}

// readGateway returns nil if the operator cannot read the Gateway.
func readGateway(ctx context.Context, live client.Reader, parent hwv1alpha1.RouteParent) *gateway {
	object := emptyObject(gatewayKind)
	err := live.Get(ctx, client.ObjectKey{Namespace: parent.Namespace, Name: parent.Name}, object)
	if err == nil {
		return decodeGateway(object)
	}
	// For a namespace that the operator does not watch, its own reader returns NotFound without a group.
	if status, ok := errors.AsType[*apierrors.StatusError](err); ok && apierrors.IsNotFound(err) {
		if details := status.Status().Details; details != nil && details.Group == parent.Group {
			return &gateway{err: errNoGateway}
		}
	}
	return nil
}
