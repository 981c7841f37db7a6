package listeners

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// RouteVerdict explains why a route carries no traffic. It is zero for an accepted route.
type RouteVerdict struct {
	// Problem completes a sentence whose subject is the route.
	Problem string
	// Undecided means that the route's controller has not responded yet, as is normal for a new route.
	Undecided bool
	// MayWork means that clients may still get through: a request of the operator failed, a Gateway may prefer the route
	// to its rival, or not all of its parents reject it.
	MayWork bool
}

// Rejected reports whether the route is known to carry no traffic.
func (v RouteVerdict) Rejected() bool { return v.Problem != "" && !v.Undecided && !v.MayWork }

func failed(format string, args ...any) RouteVerdict {
	return RouteVerdict{Problem: fmt.Sprintf(format, args...)}
}

// worse returns the first problem, unless only the second is a rejection.
func worse(first, second RouteVerdict) RouteVerdict {
	if first.Problem == "" || first.Undecided && second.Rejected() {
		return second
	}
	return first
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
func (r Route) checkHost(earlier []Route) RouteVerdict {
	if r.kind != hwv1alpha1.ListenerTLSRoute {
		return RouteVerdict{}
	}
	if r.host == "" {
		return failed("has no host: set advertised.host")
	}
	for _, other := range earlier {
		if other.host == r.host && slices.ContainsFunc(other.parents, r.attachesTo) {
			return failed("has the same host as %s: give each its own", other)
		}
	}
	return RouteVerdict{}
}

// judge reads the status of a stored route. It ignores ResolvedRefs: the operator maintains the Service itself, and some
// Gateways set that condition to false while a broker restarts.
func (r Route) judge(stored *unstructured.Unstructured, gateways gateways) (verdict RouteVerdict) {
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
		v := worse(gateways.judge(parent, r.host), verdictOf(r.acceptance(status, parent, stored), describe(parent)))
		verdict, mayWork = worse(verdict, v), mayWork || !v.Rejected()
	}
	verdict.MayWork = mayWork && verdict.Rejected()
	return verdict
}

// acceptance returns the current Accepted condition for a parent, or nil. Controllers need not repeat the reference:
// Kong and NGINX Gateway Fabric omit its port, and can name the listeners that it selects, of which one must accept.
func (r Route) acceptance(status routeStatus, parent hwv1alpha1.RouteParent, route metav1.Object) (found *metav1.Condition) {
	for _, p := range status.Parents {
		c := meta.FindStatusCondition(p.Conditions, "Accepted")
		// observedGeneration is optional.
		if c == nil || c.ObservedGeneration != 0 && c.ObservedGeneration != route.GetGeneration() {
			continue
		}
		reported := withDefaults(p.ParentRef, route.GetNamespace())
		if reported == parent {
			return c
		}
		if _, overlap := intersect(parent, reported); overlap && !slices.Contains(r.parents, reported) && (found == nil || c.Status == metav1.ConditionTrue) {
			found = c
		}
	}
	return found
}

// ofRouters needs only one router to admit the host, because a Route does not name the one that clients use.
func (s routeStatus) ofRouters(host string) RouteVerdict {
	verdict := verdictOf(nil, "a router")
	for _, ingress := range s.Ingress {
		if ingress.Host == host && verdict.Problem != "" {
			verdict = verdictOf(meta.FindStatusCondition(ingress.Conditions, "Admitted"), "router "+ingress.RouterName)
		}
	}
	return verdict
}

func verdictOf(c *metav1.Condition, controller string) RouteVerdict {
	switch {
	case c == nil || c.Status == metav1.ConditionUnknown:
		return RouteVerdict{Problem: "waits for " + controller + " to accept it", Undecided: true}
	case c.Status == metav1.ConditionFalse:
		return failed("is rejected by %s (%s)", controller, cause(c))
	}
	return RouteVerdict{}
}

func cause(c *metav1.Condition) string { return strings.TrimSuffix(c.Reason+": "+c.Message, ": ") }

func describe(p hwv1alpha1.RouteParent) string { return p.Kind + " " + p.Namespace + "/" + p.Name }

func decode(object *unstructured.Unstructured, field string, into any) error {
	content, _ := object.Object[field].(map[string]any)
	return runtime.DefaultUnstructuredConverter.FromUnstructured(content, into)
}
