package listeners

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

var gatewayKind = schema.GroupVersionKind{Group: "gateway.networking.k8s.io", Version: "v1", Kind: "Gateway"}

// versions has the API versions of each kind, in order of preference. Gateway API has TLSRoute v1 from its release 1.5.
var versions = map[hwv1alpha1.ListenerType][]schema.GroupVersion{
	hwv1alpha1.ListenerTLSRoute: {gatewayKind.GroupVersion(), {Group: gatewayKind.Group, Version: "v1alpha2"}},
	hwv1alpha1.ListenerRoute:    {{Group: "route.openshift.io", Version: "v1"}},
}

// Route is the wanted route to one Service, whose name, labels and annotations it shares.
type Route struct {
	// Port is the listener's, and ID a broker's or specs.Bootstrap.
	Port, ID int32

	kind    hwv1alpha1.ListenerType
	service *corev1.Service
	// host is empty if the spec has none. OpenShift then generates one.
	host    string
	parents []hwv1alpha1.RouteParent
}

// NewRoute returns the route of a broker, or of specs.Bootstrap.
func NewRoute(rs *resolved.ReplicaSet, l hwv1alpha1.Listener, id int32) Route {
	r := Route{Port: l.Port, ID: id, kind: l.Type, service: specs.ExternalService(rs, l, id)}
	r.host, _ = specs.ExternalAddress(l, id, r.service)
	for _, parent := range l.ParentRefs {
		r.parents = append(r.parents, withDefaults(parent, rs.Namespace))
	}
	return r
}

func (r Route) String() string { return string(r.kind) + " " + r.service.Name }

func withDefaults(p hwv1alpha1.RouteParent, namespace string) hwv1alpha1.RouteParent {
	p.Group = cmp.Or(p.Group, gatewayKind.Group)
	p.Kind = cmp.Or(p.Kind, gatewayKind.Kind)
	p.Namespace = cmp.Or(p.Namespace, namespace)
	return p
}

// intersect returns a reference to the listeners that both references may select, if there can be any.
func intersect(a, b hwv1alpha1.RouteParent) (_ hwv1alpha1.RouteParent, overlap bool) {
	a.SectionName, a.Port = cmp.Or(a.SectionName, b.SectionName), cmp.Or(a.Port, b.Port)
	b.SectionName, b.Port = cmp.Or(b.SectionName, a.SectionName), cmp.Or(b.Port, a.Port)
	return a, a == b
}

func emptyObject(kind schema.GroupVersionKind) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(kind)
	return object
}

func (r Route) build(kind schema.GroupVersionKind) *unstructured.Unstructured {
	object := emptyObject(kind)
	object.SetNamespace(r.service.Namespace)
	object.SetName(r.service.Name)
	object.SetOwnerReferences(r.service.OwnerReferences)
	r.applyTo(object)
	return object
}

// applyTo makes an object match the route, and reports whether that changed it.
func (r Route) applyTo(object *unstructured.Unstructured) bool {
	before := object.DeepCopy()
	specs.MergeExternalMetadata(object, r.service)
	if r.kind == hwv1alpha1.ListenerRoute {
		object.Object["spec"] = r.openShiftSpec(r.hostIn(object))
	} else {
		object.Object["spec"] = r.gatewaySpec()
	}
	return !equality.Semantic.DeepEqual(before, object)
}

// hostIn returns the specified host, or else the one that OpenShift has generated.
func (r Route) hostIn(object *unstructured.Unstructured) string {
	generated, _, _ := unstructured.NestedString(object.Object, "spec", "host")
	return cmp.Or(r.host, generated)
}

// gatewaySpec, like openShiftSpec, includes the API's defaults, so that it equals what the API server stores.
func (r Route) gatewaySpec() map[string]any {
	var parents []any
	for _, parent := range r.parents {
		fields, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&parent) // Strings and integers always convert.
		parents = append(parents, fields)
	}
	backend := map[string]any{"group": "", "kind": "Service", "name": r.service.Name, "port": int64(r.Port), "weight": int64(1)}
	return map[string]any{
		"parentRefs": parents,
		"hostnames":  []any{r.host},
		"rules":      []any{map[string]any{"backendRefs": []any{backend}}},
	}
}

func (r Route) openShiftSpec(host string) map[string]any {
	spec := map[string]any{
		"to":             map[string]any{"kind": "Service", "name": r.service.Name, "weight": int64(100)},
		"port":           map[string]any{"targetPort": r.service.Spec.Ports[0].Name},
		"tls":            map[string]any{"termination": "passthrough"},
		"wildcardPolicy": "None",
	}
	if host != "" {
		spec["host"] = host
	}
	return spec
}
