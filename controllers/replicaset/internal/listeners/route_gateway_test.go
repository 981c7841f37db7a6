package listeners

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// judgeAccepted judges a route that its Gateway has accepted. The Gateway has the given fields, in generation 2.
func judgeAccepted(t *testing.T, listener, fields string) RouteVerdict {
	t.Helper()
	route := routeOf(t, listener, 0)
	stored := parse[map[string]any](t, "metadata: {namespace: team}, status: {parents: [{parentRef: {name: a}, conditions: [{type: Accepted, status: 'True'}]}]}")
	g := decodeGateway(&unstructured.Unstructured{Object: parse[map[string]any](t, "metadata: {generation: 2}, "+fields)})
	return route.judge(&unstructured.Unstructured{Object: stored}, gateways{route.parents[0]: g})
}

func TestAGatewayMustPassTLSThrough(t *testing.T) {
	for listeners, want := range map[string]string{
		"{name: http}, {name: s, port: 443, tls: {mode: Passthrough}}":           "",
		"{name: s, tls: {mode: Terminate}}, {name: t, tls: {mode: Passthrough}}": "selects no listener",
		"1": "unreadable",
	} {
		expectProblem(t, judgeAccepted(t, viaGateway, "spec: {listeners: ["+listeners+"]}"), want)
	}
}

func TestAnAcceptedRouteNeedsAProgrammedListener(t *testing.T) {
	const invalid = "{type: Programmed, status: 'False', reason: Invalid}"
	for conditions, want := range map[string]string{
		"": "",
		"{type: Programmed, status: 'True', observedGeneration: 1}": "",
		invalid: "listener s of Gateway team/a, which is not programmed (Invalid)",
		invalid + ", {type: Conflicted, status: 'True', reason: HostnameConflict}":     "(HostnameConflict)",
		"{type: Accepted, status: 'False', reason: PortUnavailable, message: no port}": "(PortUnavailable: no port)",
		"{type: Programmed, status: 'False', reason: Pending}":                         "waits",
		"{type: Programmed, status: Unknown}":                                          "waits",
		"{type: Programmed, status: 'False', reason: Invalid, observedGeneration: 1}":  "waits",
	} {
		expectProblem(t, judgeAccepted(t, viaGateway, "spec: {listeners: [{name: s, tls: {mode: Passthrough}}]}, "+
			"status: {conditions: ["+invalid+"], listeners: [{name: s, conditions: ["+conditions+"]}]}"), want)
	}
}

func TestAnotherProgrammedListenerCountsOnlyIfItServesTheHost(t *testing.T) {
	for hostname, want := range map[string]string{
		"": "", "*.example": "", "k-0.example": "", "k-1.example": "not programmed", "*.k-0.example": "not programmed",
	} {
		expectProblem(t, judgeAccepted(t, "type: TLSRoute, parentRefs: [{name: a}]"+template,
			"spec: {listeners: [{name: s, tls: {mode: Passthrough}}, {name: t, hostname: '"+hostname+"', tls: {mode: Passthrough}}]}, "+
				"status: {listeners: [{name: s, conditions: [{type: Programmed, status: 'False'}]}, {name: t, conditions: [{type: Programmed, status: 'True'}]}]}"), want)
	}
}
