package loss

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// publicValues has the annotations with which cloud providers restrict a load balancer, and the value that does not.
var publicValues = map[string]string{
	"cloud.google.com/load-balancer-type":                         "External",
	"networking.gke.io/load-balancer-type":                        "External",
	"service.beta.kubernetes.io/aws-load-balancer-internal":       "false",
	"service.beta.kubernetes.io/aws-load-balancer-scheme":         "internet-facing",
	"service.beta.kubernetes.io/azure-load-balancer-internal":     "false",
	"service.beta.kubernetes.io/load-balancer-source-ranges":      "0.0.0.0/0",
	"service.beta.kubernetes.io/oci-load-balancer-internal":       "false",
	"service.beta.kubernetes.io/openstack-internal-load-balancer": "false",
}

// RestrictingAnnotations are the sorted keys of the annotations that can restrict a load balancer. Do not modify it.
var RestrictingAnnotations = slices.Sorted(maps.Keys(publicValues))

// PublicValue returns the value with which one of RestrictingAnnotations leaves a load balancer public.
func PublicValue(annotation string) string { return publicValues[annotation] }

type annotations = map[string]hwv1alpha1.AnnotationText

// compareSources compares the network sources that a listener admits. name is its name in the messages.
func (l *List) compareSources(rs *resolved.ReplicaSet, name string, from, to hwv1alpha1.Listener) {
	l.compareAllowLists(peers(from), peers(to), name+" admits %s", name+" no longer admits %s")
	if !isPublic(from) || !isPublic(to) {
		return
	}
	was, is := cmp.Or(from.Service, &hwv1alpha1.ListenerService{}), cmp.Or(to.Service, &hwv1alpha1.ListenerService{})
	l.compareAllowLists(ranges(was), ranges(is), name+" admits %s from outside", name+" no longer admits %s from outside")
	opens := func(before, after annotations) bool {
		return slices.ContainsFunc(RestrictingAnnotations, func(key string) bool {
			return restricts(key, before, was.Annotations) && !restricts(key, after, is.Annotations)
		})
	}
	// A Service without annotations of its own counts too, because a scale-up can add one.
	opened := opens(nil, nil) || to.Type == hwv1alpha1.ListenerLoadBalancer && was.LoadBalancerClass != "" && is.LoadBalancerClass == ""
	for _, id := range serviceIDs(rs) {
		opened = opened || opens(ownAnnotations(from, id), ownAnnotations(to, id))
	}
	l.add(opened, AccessOpened, "the load balancers of %s can become public", name)
}

// serviceIDs returns specs.Bootstrap and the brokers of rs, including those that a scale-down has yet to remove.
func serviceIDs(rs *resolved.ReplicaSet) []int32 {
	ids := append([]int32{specs.Bootstrap}, rs.BrokerIDs()...)
	for _, node := range rs.Status.Nodes {
		if !slices.Contains(ids, node.ID) {
			ids = append(ids, node.ID)
		}
	}
	return ids
}

// ownAnnotations returns those that a listener specifies only for the Service of one broker, or of specs.Bootstrap.
func ownAnnotations(l hwv1alpha1.Listener, id int32) map[string]hwv1alpha1.AnnotationText {
	if id == specs.Bootstrap && l.Bootstrap != nil {
		return l.Bootstrap.Annotations
	}
	for i := range l.Brokers {
		if l.Brokers[i].ID == id {
			return l.Brokers[i].Annotations
		}
	}
	return nil
}

// restricts reports whether an annotation restricts a load balancer. The Service's own value overrides the shared one.
func restricts(key string, own, shared annotations) bool {
	value, set := own[key]
	if !set {
		value, set = shared[key]
	}
	return set && !strings.EqualFold(string(value), publicValues[key])
}

// peers is empty if the listener admits every source.
func peers(l hwv1alpha1.Listener) []string {
	all := texts(l.NetworkPolicyPeers)
	if slices.Contains(all, `{"namespaceSelector":{}}`) && slices.Contains(all, `{"ipBlock":{"cidr":"0.0.0.0/0"}}`) {
		return nil
	}
	return all
}

// ranges is empty if the load balancers admit every source.
func ranges(s *hwv1alpha1.ListenerService) []string {
	if slices.Contains(s.LoadBalancerSourceRanges, "0.0.0.0/0") {
		return nil
	}
	return texts(s.LoadBalancerSourceRanges)
}

// compareAllowLists is compareGrants for lists that admit every source when they are empty.
func (l *List) compareAllowLists(before, after []string, opened, cut string) {
	if len(before) > 0 && len(after) > 0 {
		l.compareGrants(before, after, opened, cut)
		return
	}
	l.add(len(before) > 0, AccessOpened, opened, "every source")
	l.add(len(after) > 0, AccessCut, cut, "sources other than "+strings.Join(after, ", "))
}
