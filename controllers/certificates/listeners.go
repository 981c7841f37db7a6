package certificates

import (
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// listenerFileNames are the files of one client listener in a broker's Secret. The last 3 also keep the CAs of
// the listener's Secrets for the time in which those are missing or invalid. The node does not read issuers.
type listenerFileNames struct{ certificate, key, clientCAs, issuers, suppliedClientCAs, oidc string }

func fileNamesOf(port int32) listenerFileNames {
	name := specs.KafkaListenerName(port)
	return listenerFileNames{
		certificate: mtls.ListenerCertificateFile(name), key: mtls.ListenerKeyFile(name), clientCAs: mtls.ListenerClientCAFile(name),
		issuers: strings.ToLower(name) + "-ca.crt", suppliedClientCAs: mtls.ListenerExternalCAFile(name), oidc: nodeapi.OIDCFile(name),
	}
}

// parse returns the certificate in a broker's files, or nil, and its CAs.
func (n listenerFileNames) parse(files map[string][]byte) (*pki.KeyPair, pki.Bundle) {
	pair, _ := pki.ParseKeyPair(map[string][]byte{mtls.CertificateFile: files[n.certificate], mtls.KeyFile: files[n.key]})
	issuers, _ := pki.ParseBundle(files[n.issuers])
	return pair, issuers
}

// store is the inverse of parse. It does nothing without a certificate.
func (n listenerFileNames) store(files map[string][]byte, pair *pki.KeyPair, issuers pki.Bundle) {
	if pair == nil {
		return
	}
	data := pair.Data()
	if files[n.certificate], files[n.key] = data[mtls.CertificateFile], data[mtls.KeyFile]; len(issuers) > 0 {
		files[n.issuers] = issuers.PEM()
	}
}

// listenerFiles are the files for the listeners of the spec. data is the same for all brokers.
type listenerFiles struct {
	listeners  []hwv1alpha1.Listener
	clientsCAs pki.Bundle
	data       map[string][]byte
	// own has the files that differ between brokers, by the name of the broker's Secret. They take precedence over data.
	own map[string]map[string][]byte
	// required names the files without which a new pod would not serve the listeners as specified.
	required []string
}

func (p *planner) listenerFiles(clientsCAs pki.Bundle) listenerFiles {
	files := listenerFiles{listeners: p.ReplicaSet.EffectiveListeners(), clientsCAs: clientsCAs, data: map[string][]byte{}, own: map[string]map[string][]byte{}}
	for _, h := range p.Holders {
		files.own[h.Secret] = map[string][]byte{}
	}
	for _, l := range files.listeners {
		names := fileNamesOf(l.Port)
		if l.Certificate != nil {
			files.required = append(files.required, names.certificate)
			p.supplyListenerCertificate(l, names, files)
		}
		if l.Issuer != nil {
			files.required = append(files.required, names.certificate)
			p.issueListenerCertificates(l, names, files)
		}
		if l.Type.Routed() {
			p.checkRouteHosts(l, names)
		}
		if l.OIDC != nil {
			files.required, files.data[names.oidc] = append(files.required, names.oidc), p.providerFile(l, names)
		}
		if slices.Contains(l.Authentication, hwv1alpha1.AuthenticationCertificate) {
			var supplied pki.Bundle
			if files.required = append(files.required, names.clientCAs); l.ClientCA != nil {
				files.required, supplied = append(files.required, names.suppliedClientCAs), p.listenerClientCAs(l, names)
			}
			files.data[names.clientCAs], files.data[names.suppliedClientCAs] = pki.Union(clientsCAs, supplied).PEM(), supplied.PEM()
		}
	}
	maps.DeleteFunc(files.data, func(_ string, content []byte) bool { return len(content) == 0 })
	return files
}

// supplyListenerCertificate adds the supplied certificate. If that is unusable, each broker keeps the one that it has, which
// an earlier issuer may have made for it alone, and a new broker gets the first of those.
func (p *planner) supplyListenerCertificate(l hwv1alpha1.Listener, names listenerFileNames, files listenerFiles) {
	var hosts []string
	var pair *pki.KeyPair
	for _, h := range p.Holders {
		hosts = append(hosts, h.listenerHosts[l.Port]...)
		if pair == nil {
			pair, _ = names.parse(p.files(h))
		}
	}
	slices.Sort(hosts)
	issuers := p.published(names.issuers)
	if pair != nil {
		p.Report.list("listener/"+l.Name, pair.Certificate())
		p.Report.listIssuer("listener/"+l.Name+"/issuer", pair.Chain, issuers)
		p.Report.clientTrust = pki.Union(p.Report.clientTrust, issuers)
	}
	valid := p.validate(fmt.Sprintf("certificate of listener %s", l.Name), l.Certificate, func(data map[string][]byte) error {
		supplied, cas, err := pki.ParseSuppliedServer(p.Now, data)
		if err != nil {
			return err
		}
		missing, err := p.checkHosts(supplied, pair, slices.Compact(hosts))
		if err != nil {
			return err
		}
		if len(missing) > 0 {
			p.Report.notices = append(p.Report.notices, fmt.Sprintf(
				"Secret %s lacks the names %s, so clients that verify host names cannot use listener %s", l.Certificate.Name, abridge(missing, ", "), l.Name))
		}
		pair, issuers = supplied, cas
		return nil
	})
	if names.store(files.data, pair, issuers); valid {
		return
	}
	for _, h := range p.Holders {
		kept, keptIssuers := names.parse(p.files(h))
		names.store(files.own[h.Secret], kept, keptIssuers)
	}
}

// listenerClientCAs returns the supplied CAs or, if those are unusable, the last ones that the brokers were given.
func (p *planner) listenerClientCAs(l hwv1alpha1.Listener, names listenerFileNames) pki.Bundle {
	cas := p.published(names.suppliedClientCAs)
	if len(cas) > 0 {
		p.Report.list("listener/"+l.Name+"/client-ca", slices.MaxFunc(cas, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }))
	}
	p.validate(fmt.Sprintf("clientCA of listener %s", l.Name), l.ClientCA, func(data map[string][]byte) error {
		supplied, err := pki.ParseSuppliedCAs(p.Now, data)
		if err == nil {
			cas = supplied
		}
		return err
	})
	return cas
}

// complete reports whether a holder's Secret has the required files.
func (f listenerFiles) complete(h Holder, existing map[string][]byte) bool {
	return h.listenerHosts == nil || !slices.ContainsFunc(f.required, func(name string) bool { return len(existing[name]) == 0 })
}

// addTo adds a broker's files to data. It keeps the existing ones of a listener that the pod serves in an earlier form.
func (f listenerFiles) addTo(data map[string][]byte, h Holder, existing map[string][]byte) {
	if h.listenerHosts == nil {
		return
	}
	for _, served := range h.served {
		if slices.ContainsFunc(f.listeners, func(l hwv1alpha1.Listener) bool { return specs.Served(l).Equal(served) }) {
			continue
		}
		names := fileNamesOf(served.Port)
		for _, name := range []string{names.certificate, names.key, names.suppliedClientCAs, names.oidc} {
			if content := existing[name]; len(content) > 0 {
				data[name] = content
			}
		}
		supplied, _ := pki.ParseBundle(existing[names.suppliedClientCAs])
		if cas := pki.Union(f.clientsCAs, supplied); len(cas) > 0 && slices.Contains(served.Authentication, hwv1alpha1.AuthenticationCertificate) {
			data[names.clientCAs] = cas.PEM()
		}
	}
	maps.Copy(data, f.data)
	maps.Copy(data, f.own[h.Secret])
}

// RouteHost is a host at which clients reach a broker on the listener with a port.
type RouteHost struct {
	Port, Broker int32
	Host         string
}

// checkRouteHosts is only for routed listeners: the clients of others often dial IP addresses and verify no name.
func (p *planner) checkRouteHosts(l hwv1alpha1.Listener, names listenerFileNames) {
	for _, h := range p.Holders {
		pair, _ := names.parse(p.files(h))
		if pair == nil { // The broker presents its own certificate.
			pair, _ = pki.ParseKeyPair(p.files(h))
		}
		if pair == nil {
			continue
		}
		if missing := pki.MissingHosts(pair.Certificate(), h.listenerHosts[l.Port]); len(missing) > 0 {
			p.Report.MissingRouteHosts = append(p.Report.MissingRouteHosts, RouteHost{l.Port, h.nodeID(), missing[0]})
		}
	}
}
