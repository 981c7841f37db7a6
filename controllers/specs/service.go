package specs

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/highwater-io/highwater/controllers/resolved"
)

// NodesService builds the headless Service under which each pod has a DNS name. Pods that are not ready have one
// too: a node becomes ready by talking to others.
func NodesService(rs *resolved.ReplicaSet) *corev1.Service {
	return nodesService(rs, listenerPorts(rs))
}

// BootstrapService builds the Service that clients are given. It leads to any data node that is ready.
func BootstrapService(rs *resolved.ReplicaSet) *corev1.Service {
	return bootstrapService(rs, listenerPorts(rs))
}

// SharedServices builds NodesService and BootstrapService. They keep the ports that existing pods still serve.
func SharedServices(rs *resolved.ReplicaSet, served []int32) []*corev1.Service {
	ports := listenerPorts(rs, served...)
	return []*corev1.Service{nodesService(rs, ports), bootstrapService(rs, ports)}
}

func nodesService(rs *resolved.ReplicaSet, clientPorts []int32) *corev1.Service {
	ports := []corev1.ServicePort{servicePort("controller", PortController), servicePort("internal", PortInternal)}
	for _, port := range clientPorts {
		// While a listener changes between 9093 and 9293, for example, both have the same port on the pods.
		if !slices.ContainsFunc(ports, func(p corev1.ServicePort) bool { return p.Port == PodPort(port) }) {
			ports = append(ports, servicePort(ListenerPortName(port), PodPort(port)))
		}
	}
	// The port also carries TLS, but Istio takes the protocol from its name unless appProtocol is set.
	http := servicePort("http", PortHTTP)
	http.AppProtocol = new("tcp")
	return &corev1.Service{
		ObjectMeta: ChildMeta(rs, NodesServiceName(rs)),
		Spec: corev1.ServiceSpec{
			ClusterIP:                corev1.ClusterIPNone,
			PublishNotReadyAddresses: true,
			Selector:                 AllNodesSelector(rs),
			Ports:                    append(ports, http),
		},
	}
}

func bootstrapService(rs *resolved.ReplicaSet, clientPorts []int32) *corev1.Service {
	selector := AllNodesSelector(rs)
	// A Service selects by equality only, so the nodes that hold data carry a label of their own.
	selector[LabelServes] = "clients"
	service := &corev1.Service{ObjectMeta: ChildMeta(rs, BootstrapServiceName(rs)), Spec: corev1.ServiceSpec{Selector: selector}}
	for _, number := range clientPorts {
		port := listenerServicePort(ListenerPortName(number), number)
		if number == PortExternal {
			port.Name = "kafka"
		}
		if len(clientPorts) > 1 {
			// A named port leads only to the pods that have it, which matters while a listener is added or removed.
			port.TargetPort = intstr.FromString(ListenerPortName(number))
		}
		service.Spec.Ports = append(service.Spec.Ports, port)
	}
	return service
}

// LabelServes is on the pods of nodes that clients connect to.
const LabelServes = labelPrefix + "serves"

func servicePort(name string, port int32) corev1.ServicePort {
	return corev1.ServicePort{Name: name, Port: port, TargetPort: intstr.FromInt32(port), Protocol: corev1.ProtocolTCP}
}

func listenerServicePort(name string, port int32) corev1.ServicePort {
	p := servicePort(name, port)
	p.TargetPort = intstr.FromInt32(PodPort(port))
	return p
}

// ChildMeta returns the metadata of an object that belongs to rs and is deleted with it.
func ChildMeta(rs *resolved.ReplicaSet, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Name:            name,
		Namespace:       rs.Namespace,
		Labels:          setLabels(rs),
		OwnerReferences: []metav1.OwnerReference{ownerReference(rs)},
	}
}
