package loss

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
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

// PublicValue returns the value with which an annotation leaves a load balancer public, if it is one that can restrict it.
func PublicValue(annotation string) (value string, restricts bool) {
	value, restricts = publicValues[annotation]
	return value, restricts
}

// compareSources compares the network sources that a listener admits. name is its name in the messages.
func (l *List) compareSources(name string, from, to hwv1alpha1.Listener) {
	l.compareAllowLists(peers(from), peers(to), name+" admits %s", name+" no longer admits %s")
	if !isPublic(from) || !isPublic(to) {
		return
	}
	was, is := cmp.Or(from.Service, &hwv1alpha1.ListenerService{}), cmp.Or(to.Service, &hwv1alpha1.ListenerService{})
	l.compareAllowLists(ranges(was), ranges(is), name+" admits %s from outside", name+" no longer admits %s from outside")
	for _, key := range slices.Sorted(maps.Keys(publicValues)) {
		restricted := func(s *hwv1alpha1.ListenerService) bool {
			value, set := s.Annotations[key]
			return set && !strings.EqualFold(string(value), publicValues[key])
		}
		l.add(restricted(was) && !restricted(is), AccessOpened, "the load balancers of %s can become public", name)
	}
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
