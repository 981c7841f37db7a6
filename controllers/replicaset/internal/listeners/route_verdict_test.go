package listeners

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

const (
	template    = ", advertised: {host: 'k-{nodeId}.example'}"
	viaGateway  = "type: TLSRoute, parentRefs: [{name: a, sectionName: s}]" + template
	viaGateways = "type: TLSRoute, parentRefs: [{name: a, sectionName: s}, {name: b}]" + template
)

func parse[T any](t *testing.T, fields string) (value T) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte("{"+fields+"}"), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func routeOf(t *testing.T, listener string, id int32) Route {
	t.Helper()
	rs := &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Name: "logs", Namespace: "team"}}
	return NewRoute(rs, parse[hwv1alpha1.Listener](t, "port: 9097, "+listener), id)
}

func expectProblem(t *testing.T, got RouteVerdict, want string) {
	t.Helper()
	if (got.Problem == "") != (want == "") || !strings.Contains(got.Problem, want) || got.Undecided != strings.HasPrefix(want, "waits") {
		t.Errorf("got %+v, want %q", got, want)
	}
}

func TestOnlyACurrentStatusAcceptsARoute(t *testing.T) {
	parent := func(status string, generation int) string {
		return fmt.Sprintf("parents: [{parentRef: {name: a, sectionName: s}, conditions: [{type: ResolvedRefs, status: 'False'}, "+
			"{type: Accepted, status: %q, reason: Why, observedGeneration: %d}]}]", status, generation)
	}
	routers := func(statuses ...string) (ingress string) {
		for _, status := range statuses {
			ingress += fmt.Sprintf("{host: generated.example, routerName: r, conditions: [{type: Admitted, status: %q}]},", status)
		}
		return "ingress: [" + ingress + "]"
	}
	for _, c := range [][3]string{
		{viaGateway, "", "waits for Gateway team/a"},
		{viaGateway, parent("True", 2), ""},
		{viaGateway, parent("True", 0), ""},
		{viaGateway, parent("True", 1), "waits"},
		{viaGateway, parent("Unknown", 2), "waits"},
		{viaGateway, parent("False", 2), "rejected by Gateway team/a (Why)"},
		{viaGateway, "parents: 1", "unreadable"},
		{viaGateways, parent("True", 2), "waits for Gateway team/b"},
		{"type: Route", routers("False"), "rejected by router r"},
		{"type: Route", routers("False", "True", "False"), ""},
		{"type: Route" + template, routers("True"), "waits for a router"},
	} {
		stored := parse[map[string]any](t, "metadata: {namespace: team, generation: 2}, spec: {host: generated.example}, status: {"+c[1]+"}")
		expectProblem(t, routeOf(t, c[0], 0).judge(&unstructured.Unstructured{Object: stored}, nil), c[2])
	}
}

func TestARouteIsRejectedOnlyIfAllItsParentsRejectIt(t *testing.T) {
	route, gateways := routeOf(t, viaGateways, 0), gateways{}
	for i, parent := range route.parents {
		gateways[parent] = &gateway{err: errNoGateway}
		got := route.judge(&unstructured.Unstructured{}, gateways)
		expectProblem(t, got, "does not exist")
		if got.Rejected() != (i == 1) {
			t.Errorf("without %d of 2 Gateways, got %+v", i+1, got)
		}
	}
}

func TestAStatusNeedNotRepeatTheParentReference(t *testing.T) {
	entry := func(reference, status string) string {
		return fmt.Sprintf("{parentRef: {name: %s}, conditions: [{type: Accepted, status: %q, reason: Why}]},", reference, status)
	}
	for _, c := range [][3]string{
		{"{name: a}", entry("a, sectionName: s", "True"), ""},
		{"{name: a, port: 443}", entry("a", "True"), ""},
		{"{name: a, port: 443}", entry("a", "False"), "rejected"},
		{"{name: a, port: 443, sectionName: s}", entry("a, sectionName: s", "True"), ""},
		{"{name: a}", entry("a, sectionName: r", "False") + entry("a, sectionName: s", "True") + entry("a, sectionName: t", "False"), ""},
		{"{name: a}", entry("a, sectionName: s", "True") + entry("a", "False"), "rejected"},
		{"{name: a, sectionName: s}", entry("a, sectionName: t", "True"), "waits"},
		{"{name: a, port: 443}", entry("a, port: 80", "True"), "waits"},
		{"{name: a}", entry("a, namespace: other", "True"), "waits"},
		{"{name: a, sectionName: s}, {name: a, port: 80}", entry("a, sectionName: s", "True"), "waits"},
	} {
		route := routeOf(t, "type: TLSRoute, parentRefs: ["+c[0]+"]"+template, 0)
		stored := parse[map[string]any](t, "metadata: {namespace: team}, status: {parents: ["+c[1]+"]}")
		expectProblem(t, route.judge(&unstructured.Unstructured{Object: stored}, nil), c[2])
	}
}

func TestEachTLSRouteOfAGatewayNeedsItsOwnHost(t *testing.T) {
	earlier := []Route{routeOf(t, viaGateway, 0)}
	expectProblem(t, routeOf(t, viaGateway, 1).checkHost(earlier), "")
	expectProblem(t, routeOf(t, "type: TLSRoute, parentRefs: [{name: b}]"+template, 0).checkHost(earlier), "")
	expectProblem(t, routeOf(t, viaGateways, 0).checkHost(earlier), "same host as TLSRoute logs-9097-0")
	expectProblem(t, routeOf(t, "type: TLSRoute", 0).checkHost(nil), "has no host")
}
