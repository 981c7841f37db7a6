package routes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// Verdict explains why a route carries no traffic. It is zero for an accepted route.
type Verdict struct {
	// Problem completes a sentence whose subject is the route.
	Problem string
	// Undecided means that the route's controller has not responded yet, as is normal for a new route.
	Undecided bool
	// MayWork means that clients may still get through: a request of the operator failed, a Gateway may prefer the route
	// to its rival, or not all of its parents reject it.
	MayWork bool
}

// Rejected reports whether the route is known to carry no traffic.
func (v Verdict) Rejected() bool { return v.Problem != "" && !v.Undecided && !v.MayWork }

func failed(format string, args ...any) Verdict {
	return Verdict{Problem: fmt.Sprintf(format, args...)}
}

// routeStatus has the status fields of both kinds.
type routeStatus struct {
	Parents []struct {
		ParentRef  hwv1alpha1.RouteParent `json:"parentRef"`
		Conditions []metav1.Condition     `json:"conditions"`
	} `json:"parents"`
	Ingress []struct {
		Host       string             `json:"host"`
		RouterName string             `json:"routerName"`
		Conditions []metav1.Condition `json:"conditions"`
	} `json:"ingress"`
}

// checkHost rejects what a Gateway would accept, although it would send clients to the wrong broker or listener.
func (r Route) checkHost(earlier []Route) Verdict {
	if r.kind != hwv1alpha1.ListenerTLSRoute {
		return Verdict{}
	}
	if r.host == "" {
		return failed("has no host: set advertised.host")
	}
	for _, other := range earlier {
		if other.host == r.host && slices.ContainsFunc(other.parents, r.attachesTo) {
			return failed("has the same host as %s: give each its own", other)
		}
	}
	return Verdict{}
}

// judge reads the status of a stored route. It ignores ResolvedRefs: the operator maintains the Service itself, and some
// Gateways set that condition to false while a broker restarts.
func (r Route) judge(stored *unstructured.Unstructured, gateways map[hwv1alpha1.RouteParent]Verdict) (verdict Verdict) {
	var status routeStatus
	if err := decode(stored, "status", &status); err != nil {
		return failed("has an unreadable status: %v", err)
	}
	switch {
	case stored.GetDeletionTimestamp() != nil:
		return failed("is being deleted: check its finalizers")
	case r.kind == hwv1alpha1.ListenerRoute:
		return status.ofRouters(r.hostIn(stored))
	}
	mayWork := false
	for _, parent := range r.parents {
		v := cmp.Or(gateways[parent], status.ofParent(parent, stored))
		if verdict.Problem == "" || verdict.Undecided && v.Rejected() {
			verdict = v
		}
		mayWork = mayWork || !v.Rejected()
	}
	verdict.MayWork = mayWork && verdict.Rejected()
	return verdict
}

func (s routeStatus) ofParent(parent hwv1alpha1.RouteParent, route metav1.Object) Verdict {
	var current *metav1.Condition
	for _, p := range s.Parents {
		c := meta.FindStatusCondition(p.Conditions, "Accepted")
		// observedGeneration is optional.
		if c != nil && withDefaults(p.ParentRef, route.GetNamespace()) == parent && (c.ObservedGeneration == 0 || c.ObservedGeneration == route.GetGeneration()) {
			current = c
		}
	}
	return verdictOf(current, describe(parent))
}

// ofRouters needs only one router to admit the host, because a Route does not name the one that clients use.
func (s routeStatus) ofRouters(host string) Verdict {
	verdict := verdictOf(nil, "a router")
	for _, ingress := range s.Ingress {
		if ingress.Host == host && verdict.Problem != "" {
			verdict = verdictOf(meta.FindStatusCondition(ingress.Conditions, "Admitted"), "router "+ingress.RouterName)
		}
	}
	return verdict
}

func verdictOf(c *metav1.Condition, controller string) Verdict {
	switch {
	case c == nil || c.Status == metav1.ConditionUnknown:
		return Verdict{Problem: "waits for " + controller + " to accept it", Undecided: true}
	case c.Status == metav1.ConditionFalse:
		return failed("is rejected by %s (%s)", controller, strings.TrimSuffix(c.Reason+": "+c.Message, ": "))
	}
	return Verdict{}
}

// judgeGateway finds what a route's status does not show: it can stay accepted after its Gateway is deleted, and a
// listener that terminates TLS accepts it too. gateway is nil if it does not exist.
func judgeGateway(parent hwv1alpha1.RouteParent, gateway *unstructured.Unstructured) Verdict {
	if gateway == nil {
		return failed("names %s, which does not exist: create it or correct parentRefs", describe(parent))
	}
	var spec struct {
		Listeners []struct {
			Name string                `json:"name"`
			Port hwv1alpha1.PortNumber `json:"port"`
			TLS  map[string]any        `json:"tls"`
		} `json:"listeners"`
	}
	if err := decode(gateway, "spec", &spec); err != nil {
		return failed("names %s, which is unreadable: %v", describe(parent), err)
	}
	for _, l := range spec.Listeners {
		if l.TLS["mode"] == "Passthrough" && cmp.Or(parent.SectionName, l.Name) == l.Name && cmp.Or(parent.Port, l.Port) == l.Port {
			return Verdict{}
		}
	}
	return failed("selects no listener of %s with tls.mode Passthrough: add one or correct parentRefs", describe(parent))
}

func describe(p hwv1alpha1.RouteParent) string { return p.Kind + " " + p.Namespace + "/" + p.Name }

func decode(object *unstructured.Unstructured, field string, into any) error {
	content, _ := object.Object[field].(map[string]any)
	return runtime.DefaultUnstructuredConverter.FromUnstructured(content, into)
}
