package certificates

import (
	"crypto/x509"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
)

// Node is what the reconciler knows of a node.
type Node struct {
	specs.Node
	// Pod is nil if the node has none.
	Pod *corev1.Pod
	// ClientHosts has further names for a broker's certificate. ExternalHosts has those that clients are given for each
	// external listener now, by port.
	ClientHosts   []string
	ExternalHosts map[int32][]string
	// ClientHostsByPort divides ClientHosts among the external listeners.
	ClientHostsByPort map[int32][]string
	// Observed means that the node runs with a Secret. Loaded is its last report of what it has loaded.
	Observed bool
	Loaded   *mtls.Status
}

// Holder is a node, the operator or the viewer, as far as its certificate is concerned.
type Holder struct {
	// Secret is the name of its Secret.
	Secret string

	request pki.Request
	// source is its ready-made Secret, if the spec has those.
	source *hwv1alpha1.SecretReference
	// dialed has the hosts at which peers and clients are shown its own certificate.
	dialed []string

	// The remaining fields are for nodes. hasPod includes pods in the stage Off.
	hasPod bool
	// listenerHosts has a broker's hosts on each TLS listener of the spec, by port. It is nil for other holders.
	listenerHosts map[int32][]string
	// issuedHosts has the names for its certificate on each listener with an issuer, by port.
	issuedHosts map[int32][]string
	served      []specs.ServedListener
	observed    bool
	loaded      *mtls.Status
}

func (h Holder) role() identity.Role { return h.request.Identity.Role }
func (h Holder) nodeID() int32       { return int32(h.request.Identity.NodeID) }

// Holders returns the operator, the viewer and the nodes.
func Holders(rs *resolved.ReplicaSet, nodes []Node) []Holder {
	newHolder := func(role identity.Role, secret string) Holder {
		return Holder{Secret: secret, request: pki.Request{
			Identity: identity.Identity{Scope: specs.Scope(rs), Role: role}, CommonName: string(role), Lifetime: specs.CertificateLifetime(rs),
		}}
	}
	all := []Holder{newHolder(identity.Operator, specs.OperatorSecretName(rs)), newHolder(identity.Viewer, specs.ViewerSecretName(rs))}
	sources := specs.TLS(rs).Secrets
	if sources != nil {
		all[0].source, all[1].source = &sources.Operator, &sources.Viewer
	}
	for _, node := range nodes {
		h := newHolder(identity.Node, specs.NodeSecretName(rs, node.ID))
		h.request.Identity.NodeID, h.request.CommonName = ident.NodeID(node.ID), specs.PodName(rs, node.ID)
		h.request.Hosts, h.dialed = specs.NodeHosts(rs, node.Node), []string{specs.Host(rs, node.ID)}
		h.hasPod, h.served, h.observed, h.loaded = node.Pod != nil, specs.ServedListeners(node.Pod), node.Observed, node.Loaded
		if sources != nil {
			h.source = &hwv1alpha1.SecretReference{Name: hwv1alpha1.ObjectName(fmt.Sprint(sources.NodePrefix, node.ID))}
		}
		if node.Role.HoldsData() {
			h.addListeners(rs, node)
		}
		all = append(all, h)
	}
	return all
}

func (h *Holder) addListeners(rs *resolved.ReplicaSet, node Node) {
	h.listenerHosts, h.issuedHosts = map[int32][]string{}, map[int32][]string{}
	h.request.Hosts = append(h.request.Hosts, node.ClientHosts...)
	for _, l := range rs.EffectiveListeners() {
		if !l.TLS {
			continue
		}
		hosts := []string{specs.Host(rs, h.nodeID()), specs.BootstrapHost(rs)}
		if specs.Served(l).External {
			hosts = slices.Clone(node.ExternalHosts[l.Port])
		}
		h.listenerHosts[l.Port] = slices.DeleteFunc(hosts, func(host string) bool { return host == "" })
		switch {
		case l.Issuer != nil:
			h.issuedHosts[l.Port] = hostsForIssuer(rs, node, l)
		case l.Certificate == nil:
			h.dialed = append(h.dialed, h.listenerHosts[l.Port]...)
		}
	}
	slices.Sort(h.dialed)
	h.dialed = slices.Compact(h.dialed)
}

// hasLoaded reports whether a node's last report shows the certificate and the CAs.
func (h Holder) hasLoaded(pair *pki.KeyPair, cas pki.Bundle) bool {
	if pair == nil || h.loaded == nil || h.loaded.Certificate == nil || h.loaded.Error != "" {
		return false
	}
	return h.loaded.Certificate.Fingerprint == mtls.Fingerprint(pair.Certificate()) &&
		slices.EqualFunc(h.loaded.CAs, cas, func(loaded mtls.CertificateStatus, ca *x509.Certificate) bool {
			return loaded.Fingerprint == mtls.Fingerprint(ca)
		})
}

// hostsForIssuer returns the names in a broker's certificate for a listener. An external one gets none of the pod's names,
// because its CA may be constrained to the organization's domain. While the listener's type changes, it needs both kinds.
func hostsForIssuer(rs *resolved.ReplicaSet, node Node, l hwv1alpha1.Listener) []string {
	hosts := slices.Concat(node.ClientHostsByPort[l.Port], specs.AliasHosts(rs, l))
	isInternal := func(s specs.ServedListener) bool { return s.Port == l.Port && s.TLS && !s.External }
	if isInternal(specs.Served(l)) || slices.ContainsFunc(specs.ServedListeners(node.Pod), isInternal) {
		hosts = append(hosts, specs.NodeHosts(rs, node.Node)...)
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
