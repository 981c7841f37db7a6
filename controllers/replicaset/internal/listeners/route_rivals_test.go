package listeners

import (
	"context"
	"errors"
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
)

// oneRoute is an API server with a foreign route, for an operator that may list only single namespaces.
type oneRoute struct {
	client.Reader
	object map[string]any
}

func (oneRoute) Get(context.Context, client.ObjectKey, client.Object, ...client.GetOption) error {
	return errors.ErrUnsupported
}

func (o oneRoute) List(_ context.Context, list client.ObjectList, options ...client.ListOption) error {
	if (&client.ListOptions{}).ApplyOptions(options).Namespace == "" {
		return apierrors.NewForbidden(schema.GroupResource{}, "", errors.ErrUnsupported)
	}
	list.(*unstructured.UnstructuredList).Items = []unstructured.Unstructured{{Object: o.object}}
	return nil
}

func TestARouteIsNotWrittenWhileItsGatewayAcceptsAnotherForTheHost(t *testing.T) {
	foreign := func(id int, parent, accepted string) oneRoute {
		return oneRoute{object: parse[map[string]any](t, fmt.Sprintf("metadata: {namespace: team, name: other}, spec: {hostnames: [k-%d.example], parentRefs: [{name: %s}]}, "+
			"status: {parents: [{parentRef: {name: %s}, conditions: [{type: Accepted, status: %q}]}]}", id, parent, parent, accepted))}
	}
	api, wanted := fixture.API(fixture.Healthy().RS, nil, nil), []Route{routeOf(t, viaGateway, 0)} // A write would panic.
	var m RouteMemory
	for _, harmless := range []oneRoute{foreign(1, "a", "True"), foreign(0, "b", "True"), foreign(0, "a, sectionName: t", "True"), foreign(0, "a", "False")} {
		api.Live, api.Now = foreign(0, "a", "True"), api.Now.Add(rivalPoll)
		states, err := applyRoutes(t.Context(), api, &m, wanted)
		if err != nil {
			t.Fatal(err)
		}
		expectProblem(t, states[0].RouteVerdict, "same host as TLSRoute team/other")
		if states[0].Rejected() {
			t.Error("a contested route counts as rejected, although the Gateway may still use it")
		}
		api.Live, api.Now = harmless, api.Now.Add(settledPoll)
		m.rivals.refresh(t.Context(), api, gatewayKind.GroupVersion().WithKind("TLSRoute"), wanted)
		expectProblem(t, m.rivals.byName[wanted[0].String()], "")
	}
}

func TestARouteOnAnotherPortIsNoRivalAlthoughItsStatusOmitsThePort(t *testing.T) {
	route := routeOf(t, "type: TLSRoute, parentRefs: [{name: a, port: 443}]"+template, 0)
	for port, want := range map[int]bool{443: true, 8443: false} {
		other := parse[map[string]any](t, fmt.Sprintf("metadata: {namespace: team}, spec: {parentRefs: [{name: a, port: %d}]}, "+
			"status: {parents: [{parentRef: {name: a}, conditions: [{type: Accepted, status: 'True'}]}]}", port))
		if got := route.sharesGatewayWith(&unstructured.Unstructured{Object: other}); got != want {
			t.Errorf("port %d: got %t", port, got)
		}
	}
}
