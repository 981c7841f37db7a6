package replicaset

import (
	"crypto/x509"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/identity"
	"github.com/highwater-io/highwater/internal/mtls"
	"github.com/highwater-io/highwater/internal/pki"
	"github.com/highwater-io/highwater/pkg/ident"
)

// holder is a node, the operator or the viewer, as far as its certificate is concerned.
type holder struct {
	secret  string
	request pki.Request
	// source is its ready-made Secret, if the spec has those.
	source *hwv1alpha1.SecretReference
	// dialed has the hosts at which peers and clients are shown its own certificate.
	dialed []string

	// The remaining fields are for nodes. hasPod includes pods in the stage Off.
	hasPod bool
	// listenerHosts has a broker's hosts on each TLS listener of the spec, by port. It is nil for other holders.
	listenerHosts map[int32][]string
	served        []specs.ServedListener
	// observed means that the node runs with a Secret and can report what it has loaded. loaded is its last report.
	observed bool
	loaded   *mtls.Status
}

func (h holder) role() identity.Role { return h.request.Identity.Role }
func (h holder) nodeID() int32       { return int32(h.request.Identity.NodeID) }

// holdersOf returns the operator, the viewer and the nodes.
func holdersOf(f *facts) []holder {
	rs := f.rs
	newHolder := func(role identity.Role, secret string) holder {
		return holder{secret: secret, request: pki.Request{
			Identity: identity.Identity{Scope: specs.Scope(rs), Role: role}, CommonName: string(role), Lifetime: specs.CertificateLifetime(rs),
		}}
	}
	all := []holder{newHolder(identity.Operator, specs.OperatorSecretName(rs)), newHolder(identity.Viewer, specs.ViewerSecretName(rs))}
	sources := specs.TLS(rs).Secrets
	if sources != nil {
		all[0].source, all[1].source = &sources.Operator, &sources.Viewer
	}
	for _, node := range f.nodes {
		h, pod := newHolder(identity.Node, specs.NodeSecretName(rs, node.ID)), f.found.pods[node.ID]
		h.request.Identity.NodeID, h.request.CommonName = ident.NodeID(node.ID), specs.PodName(rs, node.ID)
		h.request.Hosts, h.dialed = specs.NodeHosts(rs, node), []string{specs.Host(rs, node.ID)}
		h.hasPod, h.served = pod != nil, specs.ServedListeners(pod)
		if sources != nil {
			h.source = &hwv1alpha1.SecretReference{Name: hwv1alpha1.ObjectName(fmt.Sprint(sources.NodePrefix, node.ID))}
		}
		if node.Role.HoldsData() {
			h.addListeners(f)
		}
		if runsWithSecret(pod) {
			h.observed = f.certificateReports != nil || f.book == nil // The connection may not be open yet.
			if f.certificateReports != nil {
				h.loaded = f.certificateReports.LoadedCertificates(ident.NodeID(node.ID))
			}
		}
		all = append(all, h)
	}
	return all
}

// runsWithSecret is false for a container that is not running: it will start with the current Secret.
func runsWithSecret(pod *corev1.Pod) bool {
	if pod == nil || specs.StageOf(pod) == hwv1alpha1.TLSOff {
		return false
	}
	container := containerStatus(pod)
	return container != nil && container.State.Running != nil
}

func (h *holder) addListeners(f *facts) {
	h.listenerHosts = map[int32][]string{}
	h.request.Hosts = append(h.request.Hosts, f.clientHosts(h.nodeID())...)
	for _, l := range specs.Listeners(f.rs) {
		if !l.TLS {
			continue
		}
		hosts := []string{specs.Host(f.rs, h.nodeID()), specs.BootstrapHost(f.rs)}
		if specs.Served(l).External {
			bootstrap := f.external[endpoint{l.Port, specs.Bootstrap}]
			hosts = append([]string{f.external[endpoint{l.Port, h.nodeID()}].host, bootstrap.host}, bootstrap.nodes...)
		}
		h.listenerHosts[l.Port] = slices.DeleteFunc(hosts, func(host string) bool { return host == "" })
		if l.Certificate == nil {
			h.dialed = append(h.dialed, h.listenerHosts[l.Port]...)
		}
	}
	slices.Sort(h.dialed)
	h.dialed = slices.Compact(h.dialed)
}

// hasLoaded reports whether a node's last report shows the certificate and the CAs.
func (h holder) hasLoaded(pair *pki.KeyPair, cas pki.Bundle) bool {
	if pair == nil || h.loaded == nil || h.loaded.Certificate == nil || h.loaded.Error != "" {
		return false
	}
	return h.loaded.Certificate.Fingerprint == mtls.Fingerprint(pair.Certificate()) &&
		slices.EqualFunc(h.loaded.CAs, cas, func(loaded mtls.CertificateStatus, ca *x509.Certificate) bool {
			return loaded.Fingerprint == mtls.Fingerprint(ca)
		})
}
