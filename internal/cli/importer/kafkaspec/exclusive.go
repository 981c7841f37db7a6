package kafkaspec

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// addressAnnotation matches the annotations with which a Service claims a DNS name or an address: those of ExternalDNS,
// AWS, Azure, GKE, MetalLB and Cilium.
var addressAnnotation = regexp.MustCompile(`^external-dns\..*hostname$|` +
	`aws-load-balancer-(eip-allocations|private-ipv4-addresses|name)$|` +
	`azure-(load-balancer-ipv[46]|pip-name|dns-label-name)$|` +
	`/(load-balancer-ip-addresses|loadBalancerIPs|lb-ipam-ips)$|^lbipam\.cilium\.io/ips$`)

// releaseAddresses removes what only one Service can have, and Strimzi's still has during a migration. With it, the
// ReplicaSet would not become ready, or would attract clients before it has the records.
func releaseAddresses(listener field, bootstrap *hwv1alpha1.ServiceOverride, brokers []hwv1alpha1.ListenerBroker) {
	var dropped []string
	release := func(owner string, o *hwv1alpha1.ServiceOverride) {
		// An advertised copy of the address would send clients to Strimzi's broker.
		if o.NodePort != 0 {
			dropped = append(dropped, fmt.Sprintf("nodePort %d of %s", o.NodePort, owner))
			if o.Port == o.NodePort {
				o.Port = 0
			}
		}
		if o.LoadBalancerIP != "" {
			dropped = append(dropped, fmt.Sprintf("loadBalancerIP %s of %s", o.LoadBalancerIP, owner))
			if string(o.Host) == o.LoadBalancerIP {
				o.Host = ""
			}
		}
		o.NodePort, o.LoadBalancerIP = 0, ""
		for _, key := range slices.Sorted(maps.Keys(o.Annotations)) {
			if addressAnnotation.MatchString(key) {
				dropped = append(dropped, fmt.Sprintf("%s=%s of %s", key, o.Annotations[key], owner))
				delete(o.Annotations, key)
			}
		}
		if len(o.Annotations) == 0 {
			o.Annotations = nil
		}
	}
	release("the bootstrap Service", bootstrap)
	for i := range brokers {
		release(fmt.Sprint("broker ", brokers[i].ID), &brokers[i].ServiceOverride)
	}
	if len(dropped) > 0 {
		listener.warn("omits the addresses that Strimzi's Services hold (%s); add them once those are deleted, "+
			"or pass --keep-addresses if they are free", strings.Join(dropped, ", "))
	}
}
