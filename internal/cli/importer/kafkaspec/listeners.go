package kafkaspec

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

const maxListeners = 8

var listenerName = regexp.MustCompile(`^[a-z][a-z0-9]{0,10}$`)

// listenerTypes has Strimzi's types. The operator creates no Ingresses, so those get their backends.
var listenerTypes = map[string]hwv1alpha1.ListenerType{
	"internal": "", "cluster-ip": hwv1alpha1.ListenerClusterIP, "nodeport": hwv1alpha1.ListenerNodePort, "loadbalancer": hwv1alpha1.ListenerLoadBalancer,
	"route": hwv1alpha1.ListenerRoute, "ingress": hwv1alpha1.ListenerClusterIP, "tlsroute": hwv1alpha1.ListenerTLSRoute,
}

// namedListeners are the defaults of the listeners in v1beta1, where they were the keys of a mapping.
var namedListeners = []hwv1alpha1.Listener{{Name: "plain", Port: 9092}, {Name: "tls", Port: 9093, TLS: true}, {Name: "external", Port: 9094, TLS: true}}

// convertListeners fails if none can be converted, because a ReplicaSet without listeners has a default one.
func (c *converter) convertListeners(brokers nodeGroup) error {
	all := c.kafka.at("listeners")
	addresses := newAddressing(c, brokers, all)
	var listeners []hwv1alpha1.Listener
	add := func(f field, l hwv1alpha1.Listener) {
		f.at("name").skip() // An empty mapping is a complete listener in v1beta1.
		before := len(*f.doc.findings)
		err := c.convertListener(f, &l, addresses)
		switch {
		case err != nil:
		case len(listeners) == maxListeners:
			err = fmt.Errorf("a ReplicaSet has at most %d listeners", maxListeners)
		case slices.ContainsFunc(listeners, func(other hwv1alpha1.Listener) bool {
			return other.Name == l.Name || specs.PodPort(other.Port) == specs.PodPort(l.Port)
		}):
			err = errors.New("another listener has its name, or its port on the pods")
		default:
			listeners = append(listeners, l)
			return
		}
		*f.doc.findings = (*f.doc.findings)[:before] // They describe a listener that is left out.
		f.drop(true, "%v", err)
	}
	for _, f := range all.items() {
		add(f, hwv1alpha1.Listener{})
	}
	for _, l := range namedListeners {
		if slices.Contains(all.names(), l.Name) {
			add(all.at(l.Name), l)
		}
	}
	if len(listeners) == 0 {
		return errors.New("it has no listener that can be converted")
	}
	if slices.ContainsFunc(listeners, func(l hwv1alpha1.Listener) bool { return l.NetworkPolicyPeers != nil }) {
		c.spec.NetworkPolicy = &hwv1alpha1.NetworkPolicySpec{}
		all.warn("has networkPolicyPeers, so the ReplicaSet has a NetworkPolicy; add Prometheus to its spec.networkPolicy.metricsPeers")
	}
	c.spec.Listeners = &listeners
	return nil
}

// convertListener completes l, which has the defaults for what f omits.
func (c *converter) convertListener(f field, l *hwv1alpha1.Listener, addresses addressing) error {
	name, nameErr := parse[string](f.at("name"))
	port, portErr := parse[int32](f.at("port"))
	encrypted, tlsErr := parse[*bool](f.at("tls"))
	kind, typeErr := parse[string](f.at("type"))
	peers, peersErr := parse[[]hwv1alpha1.NetworkPolicyPeer](f.at("networkPolicyPeers"))
	if err := cmp.Or(nameErr, portErr, tlsErr, typeErr, peersErr); err != nil {
		return err
	}
	var known bool
	kind = cmp.Or(kind, "internal")
	l.Name, l.Port, l.TLS = cmp.Or(name, l.Name), cmp.Or(port, l.Port), *cmp.Or(encrypted, &l.TLS)
	switch l.Type, known = listenerTypes[kind]; {
	case !known:
		return fmt.Errorf("the type %.64q is unknown", kind)
	case l.Port < 1024 || l.Port > 65535 || !listenerName.MatchString(l.Name):
		return errors.New("it needs a port from 1024 to 65535, and a name of at most 11 lowercase letters and digits")
	}
	if len(peers) > 0 {
		l.NetworkPolicyPeers = peers
	}
	if err := convertAuthentication(f.at("authentication"), l); err != nil {
		return err
	}
	if err := addresses.convert(f, kind, l); err != nil {
		return err
	}
	c.convertCertificates(f, l)
	c.keepBootstrapName(f, kind, l)
	return nil
}

// keepBootstrapName gives a listener the name of the Service at which clients in the Kubernetes cluster reach it.
func (c *converter) keepBootstrapName(f field, kind string, l *hwv1alpha1.Listener) {
	alias := map[string]string{"internal": c.cluster + "-kafka-bootstrap", "cluster-ip": c.cluster + "-kafka-" + l.Name + "-bootstrap"}[kind]
	if alias != c.ReplicaSet+"-bootstrap" && len(validation.IsDNS1035Label(alias)) == 0 {
		l.BootstrapAlias = alias
	}
	if pod := specs.PodPort(l.Port); pod != l.Port {
		f.note("has port %d on its Services and %d on the pods; egress NetworkPolicies must allow the latter", l.Port, pod)
	}
}

func (c *converter) convertCertificates(f field, l *hwv1alpha1.Listener) {
	secret := func(suffix string) *hwv1alpha1.SecretReference {
		return &hwv1alpha1.SecretReference{Name: hwv1alpha1.ObjectName(c.cluster + suffix)}
	}
	switch own := f.at("configuration", "brokerCertChainAndKey"); {
	case !l.TLS:
	case own.at("secretName").isSet():
		l.Certificate = &hwv1alpha1.SecretReference{Name: take[hwv1alpha1.ObjectName](own.at("secretName"))}
		if certificate, key := take[string](own.at("certificate")), take[string](own.at("key")); certificate != "tls.crt" || key != "tls.key" {
			own.warn("has other keys than tls.crt and tls.key; add those to the Secret")
		}
		if l.Type == "" {
			own.warn("must also have the brokers' new names, *.%s-nodes.NAMESPACE.svc", c.ReplicaSet)
		}
	case c.KeepCA:
		l.Issuer = &hwv1alpha1.ListenerIssuer{Secret: *secret("-cluster-ca-cert"), KeySecret: secret("-cluster-ca")}
	default:
		f.report(true, "TLS clients must trust the new CA, in the ConfigMap %s-ca; pass --keep-ca to keep Strimzi's", c.ReplicaSet)
	}
	if c.KeepCA && slices.Contains(l.Authentication, hwv1alpha1.AuthenticationCertificate) {
		l.ClientCA = secret("-clients-ca-cert")
	}
}
