package specs

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// LabelBootstrapAlias marks the Service of a listener's bootstrapAlias.
const LabelBootstrapAlias = labelPrefix + "bootstrap-alias"

// reservedServiceSuffix matches what follows a ReplicaSet's name in those of its other Services.
var reservedServiceSuffix = regexp.MustCompile(`^-(nodes|bootstrap|\d+(-\d+)?)$`)

// IsReservedServiceName reports whether a ReplicaSet uses a Service name, or would with another listener or broker.
func IsReservedServiceName(rs metav1.Object, name string) bool {
	suffix, ok := strings.CutPrefix(name, rs.GetName())
	return ok && reservedServiceSuffix.MatchString(suffix)
}

// AliasServices builds a Service for each bootstrapAlias that is not reserved, ordered by name.
func AliasServices(rs *resolved.ReplicaSet) (services []*corev1.Service) {
	ports := map[string][]int32{}
	for _, l := range rs.EffectiveListeners() {
		if l.BootstrapAlias != "" && !IsReservedServiceName(rs, l.BootstrapAlias) {
			ports[l.BootstrapAlias] = append(ports[l.BootstrapAlias], l.Port)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(ports)) {
		slices.Sort(ports[name])
		service := bootstrapService(rs, ports[name])
		service.Name, service.Labels[LabelBootstrapAlias] = name, "true"
		for i := range service.Spec.Ports { // The pods may have other listeners, and some may lack this one.
			service.Spec.Ports[i].TargetPort = intstr.FromString(ListenerPortName(service.Spec.Ports[i].Port))
		}
		services = append(services, service)
	}
	return services
}

// AliasHosts returns the names under which clients reach a listener's bootstrapAlias, starting with the shortest.
func AliasHosts(rs metav1.Object, l hwv1alpha1.Listener) []string {
	if l.BootstrapAlias == "" {
		return nil
	}
	return serviceHosts(rs, l.BootstrapAlias)
}
