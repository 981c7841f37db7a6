package listeners

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

var errNoGateway = errors.New("does not exist: create it or correct parentRefs")

// gateways has no value for a parent of another kind, or one that the operator cannot read.
type gateways map[hwv1alpha1.RouteParent]*gateway

// gateway has the fields of a Gateway that decide whether its routes carry traffic.
type gateway struct {
	// err completes a sentence whose subject is the Gateway. If it is set, the other fields are invalid.
	err        error
	generation int64
	spec       struct {
		Listeners []struct {
			Name     string                `json:"name"`
			Port     hwv1alpha1.PortNumber `json:"port"`
			Hostname string                `json:"hostname"`
			TLS      map[string]any        `json:"tls"`
		} `json:"listeners"`
	}
	status struct {
		Listeners []struct {
			Name       string             `json:"name"`
			Conditions []metav1.Condition `json:"conditions"`
		} `json:"listeners"`
	}
}

func decodeGateway(object *unstructured.Unstructured) *gateway {
	g := &gateway{generation: object.GetGeneration()}
	if err := cmp.Or(decode(object, "spec", &g.spec), decode(object, "status", &g.status)); err != nil {
		g.err = fmt.Errorf("is unreadable: %w", err)
	}
	return g
}

// judge finds what a route's status does not show. A route can stay accepted after its Gateway is deleted, and is also
// accepted by a listener that terminates TLS or is not programmed. One working listener for the host is enough.
func (all gateways) judge(parent hwv1alpha1.RouteParent, host string) (verdict RouteVerdict) {
	g := all[parent]
	switch {
	case g == nil:
		return RouteVerdict{}
	case g.err != nil:
		return failed("names %s, which %v", describe(parent), g.err)
	}
	selected := false
	for _, l := range g.spec.Listeners {
		if l.TLS["mode"] != "Passthrough" || cmp.Or(parent.SectionName, l.Name) != l.Name || cmp.Or(parent.Port, l.Port) != l.Port {
			continue
		}
		selected = true
		if !servesHost(l.Hostname, host) { // If none does, the route's status reports that.
			continue
		}
		v := g.judgeListener(parent, l.Name)
		if v.Problem == "" {
			return v
		}
		if verdict.Problem == "" || v.Undecided {
			verdict = v
		}
	}
	if !selected {
		return failed("selects no listener of %s with tls.mode Passthrough: add one or correct parentRefs", describe(parent))
	}
	return verdict
}

// servesHost matches a listener's hostname, whose wildcard stands for one or more labels.
func servesHost(hostname, host string) bool {
	suffix, wildcard := strings.CutPrefix(hostname, "*")
	return hostname == "" || hostname == host || wildcard && strings.HasSuffix(host, suffix)
}

// judgeListener reads a listener's conditions. It ignores those of the whole Gateway, which can be false for another
// listener or for lack of an address while this one works.
func (g *gateway) judgeListener(parent hwv1alpha1.RouteParent, name string) RouteVerdict {
	for _, l := range g.status.Listeners {
		if l.Name != name {
			continue
		}
		switch c := listenerFault(l.Conditions); {
		case c == nil:
		case c.Status == metav1.ConditionUnknown || c.Reason == "Pending" || c.ObservedGeneration != 0 && c.ObservedGeneration != g.generation:
			return RouteVerdict{Problem: fmt.Sprintf("waits for %s to program its listener %s", describe(parent), name), Undecided: true}
		default:
			return failed("uses listener %s of %s, which is not programmed (%s): correct the Gateway", name, describe(parent), cause(c))
		}
	}
	return RouteVerdict{}
}

// listenerFault returns the condition that best explains why a listener does not work, or nil. Programmed=True counts
// even for an earlier generation, so that an edit of a shared Gateway does not make its routes unready.
func listenerFault(conditions []metav1.Condition) *metav1.Condition {
	switch {
	case meta.IsStatusConditionTrue(conditions, "Programmed"):
		return nil
	case meta.IsStatusConditionTrue(conditions, "Conflicted"):
		return meta.FindStatusCondition(conditions, "Conflicted")
	case meta.IsStatusConditionFalse(conditions, "Accepted"):
		return meta.FindStatusCondition(conditions, "Accepted")
	}
	return meta.FindStatusCondition(conditions, "Programmed")
}
