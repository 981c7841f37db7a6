package specs

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// Labels of the Services of an external listener. A broker's Service also has LabelNodeID.
const (
	// LabelListener has the listener's name.
	LabelListener = labelPrefix + "listener"
	// LabelListenerPort has the listener's port.
	LabelListenerPort = labelPrefix + "listener-port"
)

// Bootstrap is the broker ID of a listener's bootstrap Service.
const Bootstrap int32 = -1

// routedPort is where clients reach a Gateway or router by default.
const routedPort = 443

// ExternalServiceName is the name of a broker's Service for an external listener, or of its Bootstrap Service. It has the
// port rather than the listener's name: that fits into 63 characters, and a renamed listener keeps its load balancers.
func ExternalServiceName(rs metav1.Object, port, id int32) string {
	if id == Bootstrap {
		return fmt.Sprintf("%s-%d", rs.GetName(), port)
	}
	return fmt.Sprintf("%s-%d-%d", rs.GetName(), port, id)
}

// overrideOf merges the listener's settings for all Services with those for one.
func overrideOf(l hwv1alpha1.Listener, id int32) hwv1alpha1.ServiceOverride {
	var own hwv1alpha1.ServiceOverride
	if id == Bootstrap {
		own = cmp.Or(l.Bootstrap, &hwv1alpha1.ListenerBootstrap{}).ServiceOverride
		if a := l.Advertised; a != nil && l.Type.Routed() {
			own.Host = cmp.Or(own.Host, hwv1alpha1.HostText(expandNodeID(a.Host, id)))
			own.Port = cmp.Or(own.Port, a.Port)
		}
		return own
	}
	if i := slices.IndexFunc(l.Brokers, func(b hwv1alpha1.ListenerBroker) bool { return b.ID == id }); i >= 0 {
		own = l.Brokers[i].ServiceOverride
	}
	plusID := func(first hwv1alpha1.PortNumber) hwv1alpha1.PortNumber {
		if first == 0 {
			return 0
		}
		return first + hwv1alpha1.PortNumber(id)
	}
	if l.Service != nil {
		own.NodePort = cmp.Or(own.NodePort, plusID(l.Service.FirstNodePort))
	}
	if a := l.Advertised; a != nil {
		own.Host = cmp.Or(own.Host, hwv1alpha1.HostText(expandNodeID(a.Host, id)))
		own.Port = cmp.Or(own.Port, a.Port, plusID(a.FirstPort))
	}
	return own
}

func expandNodeID(template string, id int32) string {
	value := "bootstrap"
	if id != Bootstrap {
		value = strconv.Itoa(int(id))
	}
	return strings.ReplaceAll(template, "{nodeId}", value)
}

func serviceType(l hwv1alpha1.Listener) corev1.ServiceType {
	if l.Type.Routed() {
		return corev1.ServiceTypeClusterIP
	}
	return corev1.ServiceType(l.Type)
}

// ExternalService builds a broker's Service for an external listener, or its Bootstrap Service.
func ExternalService(rs *resolved.ReplicaSet, l hwv1alpha1.Listener, id int32) *corev1.Service {
	shared, own := cmp.Or(l.Service, &hwv1alpha1.ListenerService{}), overrideOf(l, id)
	service := &corev1.Service{ObjectMeta: ChildMeta(rs, ExternalServiceName(rs, l.Port, id)), Spec: corev1.ServiceSpec{
		Type:                          serviceType(l),
		Selector:                      AllNodesSelector(rs),
		Ports:                         []corev1.ServicePort{listenerServicePort("kafka", l.Port)},
		ExternalTrafficPolicy:         shared.ExternalTrafficPolicy,
		AllocateLoadBalancerNodePorts: shared.AllocateLoadBalancerNodePorts,
		LoadBalancerIP:                own.LoadBalancerIP,
		// Clients learn of a broker from the metadata, which is ahead of its readiness probe at startup and at shutdown.
		PublishNotReadyAddresses: id != Bootstrap,
	}}
	spec := &service.Spec
	spec.Selector[externalLabel(l.Port)] = "true"
	spec.Ports[0].NodePort = int32(own.NodePort)
	if shared.LoadBalancerClass != "" {
		spec.LoadBalancerClass = new(shared.LoadBalancerClass)
	}
	if shared.IPFamilyPolicy != "" {
		spec.IPFamilyPolicy = new(shared.IPFamilyPolicy)
	}
	for _, cidr := range shared.LoadBalancerSourceRanges {
		spec.LoadBalancerSourceRanges = append(spec.LoadBalancerSourceRanges, string(cidr))
	}

	labels, annotations := stringMap(shared.Labels), stringMap(shared.Annotations)
	maps.Copy(labels, stringMap(own.Labels))
	maps.Copy(annotations, stringMap(own.Annotations))
	reserved := func(key, _ string) bool { return strings.HasPrefix(key, labelPrefix) }
	maps.DeleteFunc(labels, reserved)
	maps.DeleteFunc(annotations, reserved)
	for key, value := range annotations {
		annotations[key] = expandNodeID(value, id)
	}
	maps.Copy(labels, service.Labels)
	labels[LabelListener], labels[LabelListenerPort] = l.Name, strconv.Itoa(int(l.Port))
	if id != Bootstrap {
		labels[LabelNodeID] = strconv.Itoa(int(id))
		spec.Selector[LabelNodeID] = labels[LabelNodeID]
	}
	service.Labels, service.Annotations = labels, annotations
	recordSpecified(service)
	return service
}

// ExternalServiceOf returns the port and broker ID of a Service that ExternalService built.
func ExternalServiceOf(rs metav1.Object, service *corev1.Service) (port, id int32, ok bool) {
	// A label that fails to parse does not match the name.
	p, _ := strconv.ParseInt(service.Labels[LabelListenerPort], 10, 32)
	i, _ := strconv.ParseInt(cmp.Or(service.Labels[LabelNodeID], strconv.Itoa(int(Bootstrap))), 10, 32)
	return int32(p), int32(i), IsOwner(rs, service) && service.Name == ExternalServiceName(rs, int32(p), int32(i))
}

// UsesNodeAddress reports whether clients reach a broker's or the Bootstrap Service at addresses of Kubernetes nodes.
func UsesNodeAddress(l hwv1alpha1.Listener, id int32) bool {
	return l.Type == hwv1alpha1.ListenerNodePort && overrideOf(l, id).Host == ""
}

// ExternalAddress returns where clients reach the stored Service of a broker or Bootstrap. host is empty if it is not
// assigned yet or UsesNodeAddress, and port is 0 if it is not assigned yet.
func ExternalAddress(l hwv1alpha1.Listener, id int32, stored *corev1.Service) (host string, port int32) {
	own := overrideOf(l, id)
	if stored == nil || stored.Spec.Type != serviceType(l) || len(stored.Spec.Ports) == 0 {
		return string(own.Host), 0
	}
	port = l.Port
	switch ingress := stored.Status.LoadBalancer.Ingress; {
	case l.Type.Routed():
		port = routedPort
	case l.Type == hwv1alpha1.ListenerNodePort:
		port = stored.Spec.Ports[0].NodePort
	case l.Type == hwv1alpha1.ListenerClusterIP:
		host = fmt.Sprintf("%s.%s.svc", stored.Name, stored.Namespace)
	case len(ingress) > 0:
		host = cmp.Or(ingress[0].Hostname, ingress[0].IP)
	default: // An overridden host cannot lead anywhere before the load balancer exists.
		return string(own.Host), 0
	}
	return cmp.Or(string(own.Host), host), cmp.Or(int32(own.Port), port)
}

// JoinAddress returns host:port, or "" if either is missing.
func JoinAddress(host string, port int32) string {
	if host == "" || port == 0 {
		return ""
	}
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

// NodeAddress selects the address of a Kubernetes node at which clients reach a NodePort listener.
func NodeAddress(l hwv1alpha1.Listener, addresses []corev1.NodeAddress) string {
	preferred := cmp.Or(l.Advertised, &hwv1alpha1.AdvertisedAddress{}).NodeAddressType
	for _, kind := range []corev1.NodeAddressType{
		preferred, corev1.NodeExternalDNS, corev1.NodeExternalIP, corev1.NodeInternalDNS, corev1.NodeInternalIP, corev1.NodeHostName,
	} {
		if i := slices.IndexFunc(addresses, func(a corev1.NodeAddress) bool { return a.Type == kind && a.Address != "" }); i >= 0 {
			return addresses[i].Address
		}
	}
	return ""
}

// ListenerBootstrapAddress is where clients in the Kubernetes cluster connect to an Internal listener.
func ListenerBootstrapAddress(rs metav1.Object, port int32) string {
	return JoinAddress(fmt.Sprintf("%s.%s.svc", BootstrapServiceName(rs), rs.GetNamespace()), port)
}
