package listeners

import (
	"context"
	"reflect"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	logf "sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/specs"
)

// rivalPoll is long because the search reads all TLSRoutes of the cluster.
const rivalPoll = time.Minute

// rivals has the wanted routes whose host a Gateway has accepted for a foreign TLSRoute. A Gateway accepts both and sends
// the clients to one of them, whereas an OpenShift router rejects the second.
type rivals struct {
	wanted  []Route
	byName  map[string]RouteVerdict
	expires time.Time
}

// refresh searches again if that is due. A failed search keeps the last result.
func (v *rivals) refresh(ctx context.Context, api *kube.API, kind schema.GroupVersionKind, wanted []Route) {
	if kind.Empty() || api.Now.Before(v.expires) && reflect.DeepEqual(v.wanted, wanted) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	found := map[string]RouteVerdict{}
	visit := func(other *unstructured.Unstructured) {
		hosts, _, _ := unstructured.NestedStringSlice(other.Object, "spec", "hostnames")
		for _, r := range wanted {
			if slices.Contains(hosts, r.host) && !specs.IsOwner(api.Owner, other) && r.sharesGatewayWith(other) {
				found[r.String()] = RouteVerdict{
					Problem: "has the same host as TLSRoute " + client.ObjectKeyFromObject(other).String() + ": delete that or change a host",
					MayWork: true,
				}
			}
		}
	}
	err := forEach(ctx, api.Live, kind, visit)
	if apierrors.IsForbidden(err) {
		err = forEach(ctx, api.Live, kind, visit, client.InNamespace(api.Owner.Namespace))
	}
	if err != nil {
		logf.FromContext(ctx).Error(err, "failed to search for TLSRoutes with the same hosts; retrying")
		found = v.byName
	}
	*v = rivals{wanted: wanted, byName: found, expires: api.Now.Add(rivalPoll)}
	if len(found) > 0 {
		v.expires = api.Now.Add(settledPoll)
	}
}

// sharesGatewayWith goes by the other route's status, so that a namespace which the Gateway does not admit has no effect.
// Its spec supplies the port that some controllers omit there.
func (r Route) sharesGatewayWith(other *unstructured.Unstructured) bool {
	var status routeStatus
	var spec struct {
		ParentRefs []hwv1alpha1.RouteParent `json:"parentRefs"`
	}
	if decode(other, "status", &status) != nil || decode(other, "spec", &spec) != nil {
		return false
	}
	for _, p := range status.Parents {
		for _, specified := range spec.ParentRefs {
			parent, overlap := intersect(withDefaults(specified, other.GetNamespace()), withDefaults(p.ParentRef, other.GetNamespace()))
			if overlap && meta.IsStatusConditionTrue(p.Conditions, "Accepted") && r.attachesTo(parent) {
				return true
			}
		}
	}
	return false
}

// attachesTo reports whether a reference may select the same listener of a Gateway as one of the route's.
func (r Route) attachesTo(p hwv1alpha1.RouteParent) bool {
	return slices.ContainsFunc(r.parents, func(own hwv1alpha1.RouteParent) bool {
		_, overlap := intersect(own, p)
		return overlap
	})
}
