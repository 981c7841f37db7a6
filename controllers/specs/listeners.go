package specs

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const clientListenerFlag = "--client-listener="

// AdvertisedAnnotation names the annotation of a broker's pod that holds the host:port of an external listener, or
// "pending". The broker follows it while it runs.
func AdvertisedAnnotation(port int32) string { return labelPrefix + advertisedFile(port) }

func advertisedFile(port int32) string { return fmt.Sprintf("advertised-%d", port) }

// externalLabel marks the pods that were created with the port as an external listener. The listener's Services select
// it, so that they never expose an internal listener that an older pod has on the same port.
func externalLabel(port int32) string { return fmt.Sprintf("%sexternal-%d", labelPrefix, port) }

// PodPort is the port on which the pods serve a client listener. It differs for those that the nodes use themselves,
// so that a listener can have them on its Services in any cluster.
func PodPort(port int32) int32 {
	if port >= PortController && port <= PortHTTP {
		return port + 200 // The schema keeps these free.
	}
	return port
}

// KafkaListenerName is the name of a client listener in the brokers' registrations and metrics.
func KafkaListenerName(port int32) string {
	return strings.ReplaceAll(strings.ToUpper(ListenerPortName(port)), "-", "_")
}

// ListenerPortName is the name of a client listener's container port.
func ListenerPortName(port int32) string {
	if port == PortExternal {
		return "external"
	}
	return fmt.Sprintf("client-%d", port)
}

// ServedListener is the part of a listener that is fixed when a pod is created.
type ServedListener struct {
	Port int32 `json:"port"`
	// External listeners have their own Services, and get their address from an annotation.
	External       bool                              `json:"external,omitempty"`
	TLS            bool                              `json:"tls,omitempty"`
	Authentication []hwv1alpha1.AuthenticationMethod `json:"authentication,omitempty"`
}

// Served returns how a new pod serves a listener.
func Served(l hwv1alpha1.Listener) ServedListener {
	return ServedListener{
		Port: l.Port, External: l.Type != "" && l.Type != hwv1alpha1.ListenerInternal, TLS: l.TLS,
		Authentication: slices.Sorted(slices.Values(l.Authentication)),
	}
}

// Equal reports whether two listeners are served in the same way.
func (l ServedListener) Equal(other ServedListener) bool {
	return l.Port == other.Port && l.External == other.External && l.TLS == other.TLS && slices.Equal(l.Authentication, other.Authentication)
}

// ServedListeners returns the client listeners in the command of an existing pod, ordered by port.
func ServedListeners(pod *corev1.Pod) (served []ServedListener) {
	if pod == nil {
		return nil
	}
	for _, value := range flagValues(pod, clientListenerFlag) {
		served = append(served, parseListenerFlag(value))
	}
	if served == nil && pod.Labels[LabelRole] != component(hwv1alpha1.RoleVoter) {
		return []ServedListener{{Port: PortExternal}}
	}
	return served
}

// parseListenerFlag is the inverse of listenerFlags, of this and all earlier releases.
func parseListenerFlag(flag string) ServedListener {
	l := ServedListener{Port: PortExternal}
	for pair := range strings.SplitSeq(flag, ",") {
		switch key, value, _ := strings.Cut(pair, "="); key {
		case "name":
			if port, err := strconv.ParseUint(strings.TrimPrefix(value, "CLIENT_"), 10, 16); err == nil {
				l.Port = int32(port)
			}
		case "advertised-file":
			l.External = true
		case "tls":
			l.TLS = true
		case "client-certificates":
			l.Authentication = append(l.Authentication, hwv1alpha1.AuthenticationCertificate)
		case "oidc-file":
			l.Authentication = append(l.Authentication, hwv1alpha1.AuthenticationOIDC)
		case "mechanism":
			for method, mechanism := range saslMechanisms {
				if mechanism == value {
					l.Authentication = append(l.Authentication, method)
				}
			}
		}
	}
	return l
}

// customListeners returns the listeners of a new pod, ordered by port. It returns nil for a voter and for the default
// listener, whatever its name, so that spelling out the default restarts nothing.
func customListeners(rs *resolved.ReplicaSet, node Node) []ServedListener {
	var served []ServedListener
	for _, l := range rs.EffectiveListeners() {
		served = append(served, Served(l))
	}
	if !node.Role.HoldsData() || len(served) == 1 && served[0].Equal(ServedListener{Port: PortExternal}) {
		return nil
	}
	slices.SortFunc(served, func(a, b ServedListener) int { return cmp.Compare(a.Port, b.Port) })
	return served
}

// listenerLabels returns the labels by which the Services of external listeners select a pod.
func listenerLabels(pod *corev1.Pod) map[string]string {
	labels := map[string]string{}
	for _, l := range ServedListeners(pod) {
		if l.External {
			labels[externalLabel(l.Port)] = "true"
		}
	}
	return labels
}

var saslMechanisms = map[hwv1alpha1.AuthenticationMethod]string{
	hwv1alpha1.AuthenticationScramSHA512:    "SCRAM-SHA-512",
	hwv1alpha1.AuthenticationScramSHA256:    "SCRAM-SHA-256",
	hwv1alpha1.AuthenticationPlain:          "PLAIN",
	hwv1alpha1.AuthenticationServiceAccount: "OAUTHBEARER",
}

// listenerFlags returns a broker's flags for its client listeners. An image that does not know --client-listener fails
// instead of serving clients without protection.
func listenerFlags(rs *resolved.ReplicaSet, node Node) []string {
	served := customListeners(rs, node)
	if served == nil {
		return []string{
			fmt.Sprintf("--listener-external=0.0.0.0:%d", PortExternal),
			fmt.Sprintf("--advertised-external=%s:%d", Host(rs, node.ID), PortExternal),
		}
	}
	var args []string
	for _, l := range served {
		pairs := []string{"name=" + KafkaListenerName(l.Port), fmt.Sprintf("address=0.0.0.0:%d", PodPort(l.Port))}
		if l.External {
			pairs = append(pairs, "advertised-file="+podInfoDir+"/"+advertisedFile(l.Port))
		} else {
			pairs = append(pairs, fmt.Sprintf("advertised=%s:%d", Host(rs, node.ID), PodPort(l.Port)))
		}
		if l.TLS {
			pairs = append(pairs, "tls=true")
		}
		for _, method := range l.Authentication {
			switch name := KafkaListenerName(l.Port); method {
			case hwv1alpha1.AuthenticationCertificate:
				pairs = append(pairs, "client-certificates=true")
			case hwv1alpha1.AuthenticationOIDC:
				pairs = append(pairs, "oidc-file="+tlsDir+"/"+nodeapi.OIDCFile(name), "oidc-keys-file="+volumeDir+"/"+nodeapi.OIDCKeysFile(name))
			default:
				pairs = append(pairs, "mechanism="+saslMechanisms[method])
			}
		}
		args = append(args, clientListenerFlag+strings.Join(pairs, ","))
	}
	return args
}

// listenerPorts returns the ports of the spec's listeners and the further ones, in ascending order.
func listenerPorts(rs *resolved.ReplicaSet, further ...int32) []int32 {
	ports := slices.Clone(further)
	for _, l := range rs.EffectiveListeners() {
		ports = append(ports, l.Port)
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

func listenerContainerPorts(rs *resolved.ReplicaSet) (ports []corev1.ContainerPort) {
	for _, port := range listenerPorts(rs) {
		ports = append(ports, corev1.ContainerPort{Name: ListenerPortName(port), ContainerPort: PodPort(port), Protocol: corev1.ProtocolTCP})
	}
	return ports
}

// advertisedFiles passes the addresses of external listeners to a broker.
func advertisedFiles(rs *resolved.ReplicaSet, node Node) (files []corev1.DownwardAPIVolumeFile) {
	for _, l := range customListeners(rs, node) {
		if l.External {
			files = append(files, annotationFile(advertisedFile(l.Port), AdvertisedAnnotation(l.Port)))
		}
	}
	return files
}
