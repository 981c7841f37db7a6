package routes

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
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
	rs := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Name: "logs", Namespace: "team"}}
	return New(rs, parse[hwv1alpha1.Listener](t, "port: 9097, "+listener), id)
}

func expectProblem(t *testing.T, got Verdict, want string) {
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
	route, gateways := routeOf(t, viaGateways, 0), map[hwv1alpha1.RouteParent]Verdict{}
	for i, parent := range route.parents {
		gateways[parent] = judgeGateway(parent, nil)
		got := route.judge(&unstructured.Unstructured{}, gateways)
		expectProblem(t, got, "does not exist")
		if got.Rejected() != (i == 1) {
			t.Errorf("without %d of 2 Gateways, got %+v", i+1, got)
		}
	}
}

func TestAGatewayMustExistAndPassTLSThrough(t *testing.T) {
	parent := routeOf(t, viaGateway, 0).parents[0]
	expectProblem(t, judgeGateway(parent, nil), "does not exist")
	for listeners, want := range map[string]string{
		"{name: http}, {name: s, port: 443, tls: {mode: Passthrough}}":           "",
		"{name: s, tls: {mode: Terminate}}, {name: t, tls: {mode: Passthrough}}": "selects no listener",
	} {
		gateway := parse[map[string]any](t, "spec: {listeners: ["+listeners+"]}")
		expectProblem(t, judgeGateway(parent, &unstructured.Unstructured{Object: gateway}), want)
	}
}

func TestEachTLSRouteOfAGatewayNeedsItsOwnHost(t *testing.T) {
	earlier := []Route{routeOf(t, viaGateway, 0)}
	expectProblem(t, routeOf(t, viaGateway, 1).checkHost(earlier), "")
	expectProblem(t, routeOf(t, "type: TLSRoute, parentRefs: [{name: b}]"+template, 0).checkHost(earlier), "")
	expectProblem(t, routeOf(t, viaGateways, 0).checkHost(earlier), "same host as TLSRoute logs-9097-0")
	expectProblem(t, routeOf(t, "type: TLSRoute", 0).checkHost(nil), "has no host")
}
