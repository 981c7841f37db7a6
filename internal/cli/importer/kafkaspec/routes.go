package kafkaspec

import (
	"fmt"
	"strconv"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// hostPrefix sets the hosts of new routes apart from Strimzi's, within the same wildcard DNS name.
const hostPrefix = "hw-"

// withRouteTemplates replaces the templates of the Services with those of the routes, since both get the same metadata.
func (a addressing) withRouteTemplates(kind hwv1alpha1.ListenerType) addressing {
	perBroker := "perPodRoute"
	if kind == hwv1alpha1.ListenerTLSRoute {
		perBroker = "perBrokerTLSRoute"
	}
	a.bootstrapTemplate = a.kafka.at("template", "externalBootstrap"+string(kind))
	a.brokerTemplate = a.brokers.setting("template", perBroker)
	return a
}

// routedPortOf returns the port of all routes. A template that is not a constant is left to be reported as dropped.
func routedPortOf(template field) hwv1alpha1.PortNumber {
	port, err := strconv.ParseUint(fmt.Sprint(template.value), 10, 16)
	if err != nil || port == 0 {
		return routedPort
	}
	template.skip()
	return hwv1alpha1.PortNumber(port)
}

// finishRoutes completes a listener of Strimzi's type route, tlsroute or ingress. It becomes ClusterIP if the operator
// could not create its routes.
func (a addressing) finishRoutes(listener field, kind string, l *hwv1alpha1.Listener) {
	hasHosts := l.Advertised.Host != "" || l.Bootstrap.Host != "" && len(l.Brokers) > 0
	if l.Type == hwv1alpha1.ListenerTLSRoute && l.TLS && hasHosts {
		l.ParentRefs = take[[]hwv1alpha1.RouteParent](listener.at("configuration", "parentRefs"))
	}
	if len(l.ParentRefs) == 0 && (l.Type != hwv1alpha1.ListenerRoute || !l.TLS) {
		l.Type = hwv1alpha1.ListenerClusterIP
		listener.warn("has the type %s, which became ClusterIP: create a route with TLS passthrough for each Service, and set any host that is missing", kind)
		return
	}
	if l.Bootstrap.Host == "" {
		listener.warn("gets a new bootstrap host; when you switch, move its clients to the one in status.listeners")
	}
	if !a.keep {
		releaseHosts(listener, l)
	}
}

// releaseHosts renames the hosts that Strimzi's routes still have during a migration. A Gateway accepts 2 routes for one
// host, and would send the clients of one cluster to the other.
func releaseHosts(listener field, l *hwv1alpha1.Listener) {
	hosts := []*string{&l.Advertised.Host, (*string)(&l.Bootstrap.Host)}
	for i := range l.Brokers {
		hosts = append(hosts, (*string)(&l.Brokers[i].Host))
	}
	for _, host := range hosts {
		if *host != "" {
			*host = hostPrefix + *host
			listener.warn("has hosts that Strimzi's routes hold, so they got the prefix %s; "+
				"check that DNS has the new names, or pass --keep-addresses if the old ones are free", hostPrefix)
		}
	}
}
