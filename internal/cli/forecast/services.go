package forecast

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"

	"github.com/highwater-io/highwater/controllers/specs"
)

// assignAddresses gives the planned Services of external listeners what Kubernetes would assign. An existing Service that
// still lacks its address keeps blocking the plan.
func (s *simulation) assignAddresses() {
	for _, service := range all[*corev1.Service](s.api.store) {
		if service.ResourceVersion != "" || service.Labels[specs.LabelListenerPort] == "" {
			continue
		}
		assigned := service.DeepCopy()
		assigned.ResourceVersion = "planned"
		switch port := &assigned.Spec.Ports[0]; service.Spec.Type {
		case corev1.ServiceTypeNodePort:
			port.NodePort = cmp.Or(port.NodePort, port.Port)
			s.rec.assume("Kubernetes assigns a node port to each new Service")
		case corev1.ServiceTypeLoadBalancer:
			assigned.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{Hostname: service.Name + ".invalid"}}
			s.rec.assume("each new Service gets its load balancer")
		default:
		}
		s.api.write(service, assigned)
	}
}
