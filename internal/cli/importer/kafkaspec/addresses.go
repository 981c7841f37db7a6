package kafkaspec

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// routedPort is where clients reach a Route or an Ingress.
const routedPort = 443

// addressing converts the Services and addresses of listeners.
type addressing struct {
	// podName is Strimzi's name for the pod of broker {nodeId}.
	podName string
	// ids has Strimzi's broker IDs in the order of the ReplicaSet's. It is nil if they are the same.
	ids []int32
	// guessed is set if ids does not have every broker, and pooled if node pools chose Strimzi's IDs.
	guessed, pooled bool
	// keep is Options.KeepAddresses.
	keep bool
	// bootstrapTemplate and brokerTemplate apply to the Services of all external listeners.
	bootstrapTemplate, brokerTemplate field
	// kafka and brokers have the templates of routes.
	kafka   field
	brokers nodeGroup
}

func newAddressing(c *converter, brokers nodeGroup, listeners field) addressing {
	a := addressing{
		keep: c.KeepAddresses, pooled: len(c.pools) > 0, kafka: c.kafka, brokers: brokers,
		podName:           c.cluster + "-" + brokers.name + "-{nodeId}",
		bootstrapTemplate: c.kafka.at("template", "externalBootstrapService"), brokerTemplate: brokers.setting("template", "perPodService"),
	}
	// Strimzi numbers the nodes of all pools together, so its brokers can start above 0.
	for _, l := range listeners.items() {
		for _, broker := range l.at("configuration", "brokers").items() {
			id, _ := parse[int32](broker.at("broker"))
			a.ids = append(a.ids, id)
		}
	}
	slices.Sort(a.ids)
	if a.ids = slices.Compact(a.ids); len(a.ids) == 0 || a.ids[len(a.ids)-1] < c.spec.Replicas {
		a.ids = nil
	}
	a.guessed = len(a.ids) != int(c.spec.Replicas)
	return a
}

// convert sets the fields of an external listener. kind is Strimzi's type.
func (a addressing) convert(listener field, kind string, l *hwv1alpha1.Listener) error {
	f := listener.at("configuration")
	if kind == "internal" {
		if !f.at("brokers").isSet() && !f.at("advertisedHostTemplate").isSet() {
			return nil
		}
		l.Type = hwv1alpha1.ListenerClusterIP
		listener.warn("advertises its own addresses, so its type is ClusterIP; make them lead to the brokers' Services")
	}
	routed := l.Type.Routed() || kind == "ingress"
	if l.Type.Routed() {
		a = a.withRouteTemplates(l.Type)
	}
	service, err := a.service(f, l.Type)
	if err != nil {
		return err
	}
	advertised := hwv1alpha1.AdvertisedAddress{Host: a.hostTemplate(f.at("advertisedHostTemplate"))}
	bootstrap := hwv1alpha1.ListenerBootstrap{ServiceOverride: override(f.at("bootstrap"), a.bootstrapTemplate, l.Type, routed)}
	for _, name := range take[[]string](f.at("bootstrap", "alternativeNames")) {
		bootstrap.AlternativeNames = unique(append(bootstrap.AlternativeNames, hwv1alpha1.HostText(strings.ToLower(name))))
	}
	switch {
	case routed:
		advertised.Host = cmp.Or(advertised.Host, a.hostTemplate(f.at("hostTemplate")))
		advertised.Port = routedPortOf(f.at("advertisedPortTemplate"))
		bootstrap.Port = advertised.Port
	case l.Type == hwv1alpha1.ListenerNodePort:
		advertised.NodeAddressType = take[corev1.NodeAddressType](f.at("preferredNodePortAddressType"))
	}
	for _, broker := range f.at("brokers").items() {
		a.addBroker(broker, l, routed)
	}
	if !a.keep {
		releaseAddresses(listener, &bootstrap.ServiceOverride, l.Brokers)
	}
	if l.Type != hwv1alpha1.ListenerClusterIP && !routed {
		listener.warn("gets new Services; when you switch, move its clients or their DNS names to those")
	}
	l.Service, l.Advertised, l.Bootstrap = unlessZero(service), unlessZero(advertised), unlessZero(bootstrap)
	if routed {
		a.finishRoutes(listener, kind, l)
	}
	return nil
}

func (a addressing) service(f field, kind hwv1alpha1.ListenerType) (s hwv1alpha1.ListenerService, err error) {
	s.Labels, s.Annotations = takeMetadata(a.brokerTemplate.at("metadata"))
	s.IPFamilyPolicy = take[corev1.IPFamilyPolicy](f.at("ipFamilyPolicy"))
	if kind != hwv1alpha1.ListenerClusterIP && !kind.Routed() {
		s.ExternalTrafficPolicy = take[corev1.ServiceExternalTrafficPolicy](f.at("externalTrafficPolicy").or(a.brokerTemplate.at("externalTrafficPolicy")))
	}
	if kind != hwv1alpha1.ListenerLoadBalancer {
		return s, nil
	}
	s.LoadBalancerClass, s.AllocateLoadBalancerNodePorts = take[string](f.at("class")), take[*bool](f.at("allocateLoadBalancerNodePorts"))
	// Before v1beta2, the ranges were in the templates.
	ranges := f.at("loadBalancerSourceRanges").or(a.brokerTemplate.at("loadBalancerSourceRanges")).or(a.bootstrapTemplate.at("loadBalancerSourceRanges"))
	s.LoadBalancerSourceRanges, err = parse[[]hwv1alpha1.CIDRText](ranges)
	return s, err
}

// hostTemplate returns "" for a host that all brokers would share.
func (a addressing) hostTemplate(f field) string {
	host := strings.ReplaceAll(take[string](f), "{nodePodName}", a.podName)
	if host != "" && !strings.Contains(host, "{nodeId}") {
		f.drop(true, "it gives all brokers one host; set advertised.host together with advertised.firstPort or node ports")
		return ""
	}
	if host != "" && a.pooled {
		f.warn("became %s with broker IDs from 0, which may not be Strimzi's; check that DNS has those names", host)
	}
	return host
}

func (a addressing) addBroker(f field, l *hwv1alpha1.Listener, routed bool) {
	id, err := parse[int32](f.at("broker"))
	if i := slices.Index(a.ids, id); i >= 0 && int32(i) != id {
		f.report(a.guessed, "%s is for Strimzi's broker %d, and applies to broker %d", f.path, id, i)
		id = int32(i)
	}
	if err != nil || !f.at("broker").isSet() || id < 0 || slices.ContainsFunc(l.Brokers, func(b hwv1alpha1.ListenerBroker) bool { return b.ID == id }) {
		f.drop(true, "it needs a broker ID of its own")
		return
	}
	b := hwv1alpha1.ListenerBroker{ID: id, ServiceOverride: override(f, f.at("template"), l.Type, routed)}
	b.Host = cmp.Or(hwv1alpha1.HostText(strings.ToLower(take[string](f.at("advertisedHost")))), b.Host)
	b.Port = take[hwv1alpha1.PortNumber](f.at("advertisedPort"))
	l.Brokers = append(l.Brokers, b)
}

// override converts the settings of one Service. Those of a routed listener describe its Route or Ingress instead.
func override(f, template field, kind hwv1alpha1.ListenerType, routed bool) (o hwv1alpha1.ServiceOverride) {
	if routed {
		o.Host = hwv1alpha1.HostText(strings.ToLower(take[string](f.at("host"))))
	}
	if routed && !kind.Routed() {
		f.at("labels").drop(false, "they are for the route")
		f.at("annotations").drop(false, "they are for the route")
		return o
	}
	labels, annotations := takeMetadata(f)
	o.Labels, o.Annotations = takeMetadata(template.at("metadata"))
	o.Labels, o.Annotations = merged(o.Labels, labels), merged(o.Annotations, annotations)
	switch kind {
	case hwv1alpha1.ListenerLoadBalancer:
		o.LoadBalancerIP = take[string](f.at("loadBalancerIP"))
	case hwv1alpha1.ListenerNodePort:
		o.NodePort = take[hwv1alpha1.PortNumber](f.at("nodePort"))
	}
	return o
}

// merged modifies and returns base, unless that is nil.
func merged[T any](base, own map[string]T) map[string]T {
	if base == nil {
		return own
	}
	maps.Copy(base, own)
	return base
}

func unlessZero[T any](value T) *T {
	if reflect.ValueOf(value).IsZero() {
		return nil
	}
	return &value
}
