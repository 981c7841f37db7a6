package certificates

import (
	"errors"
	"fmt"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/internal/secretdata"
	"github.com/highwater-io/highwater/internal/wire/mtls"
)

// splitKeyFile holds the key in a listener's issuer.keySecret.
const splitKeyFile = "ca.key"

// issueListenerCertificates adds each broker's files for a listener with an issuer. While the CA is unusable, the brokers
// keep the certificates that they have.
func (p *planner) issueListenerCertificates(l hwv1alpha1.Listener, names listenerFileNames, files listenerFiles) {
	ca := p.listenerIssuer(l)
	for _, h := range p.Holders {
		if h.listenerHosts == nil {
			continue
		}
		pair, issuers := names.parse(p.files(h))
		if pair != nil {
			p.Report.list("listener/"+l.Name, pair.Certificate())
			p.Report.listIssuer("listener/"+l.Name+"/issuer", pair.Chain, issuers)
			p.Report.clientTrust = pki.Union(p.Report.clientTrust, issuers)
		}
		request := h.request
		request.Hosts, request.ServerOnly = h.issuedHosts[l.Port], true // Other systems may accept the CA's client certificates.
		if ca != nil && !p.Now.Before(ca.RenewAt(p.Now, pair, request)) {
			if renewed, err := ca.Issue(p.Now, request); err != nil {
				p.Report.problem("cannot issue the certificate of listener %s in Secret %s: %v", l.Name, h.Secret, err)
			} else {
				pair, issuers = renewed, pki.Union(ca.Chain[:1], ca.Roots())
			}
		}
		names.store(files.own[h.Secret], pair, issuers)
	}
}

// listenerIssuer returns nil if the CA is missing or invalid.
func (p *planner) listenerIssuer(l hwv1alpha1.Listener) (ca *pki.Authority) {
	var splitKey []byte
	if l.Issuer.KeySecret != nil && !p.validate(fmt.Sprintf("issuer.keySecret of listener %s", l.Name), l.Issuer.KeySecret, func(data map[string][]byte) error {
		if splitKey = data[splitKeyFile]; len(splitKey) == 0 {
			return fmt.Errorf("%s %w", splitKeyFile, secretdata.Check(data, splitKeyFile))
		}
		return nil
	}) {
		return nil
	}
	probe := p.Holders[len(p.Holders)-1].request
	probe.Hosts, probe.ServerOnly = nil, true
	p.validate(fmt.Sprintf("issuer of listener %s", l.Name), &l.Issuer.Secret, func(data map[string][]byte) error {
		if splitKey != nil {
			if _, err := pki.ParseBundleIn(data, mtls.CAFile); err != nil {
				return err
			}
			data = map[string][]byte{mtls.CertificateFile: data[mtls.CAFile], mtls.KeyFile: splitKey}
		}
		pair, err := pki.ParseSuppliedCA(p.Now, data, probe)
		switch {
		case err == nil:
			ca = &pki.Authority{KeyPair: pair}
		case splitKey != nil:
			names := strings.NewReplacer(mtls.CertificateFile, mtls.CAFile, mtls.KeyFile, fmt.Sprintf("%s of Secret %s", splitKeyFile, l.Issuer.KeySecret.Name))
			return errors.New(names.Replace(err.Error()))
		case len(data[mtls.CertificateFile]) == 0 && len(data[mtls.CAFile]) > 0:
			return fmt.Errorf("%s is missing; to use its %s with the %s of another Secret, set issuer.keySecret", mtls.CertificateFile, mtls.CAFile, splitKeyFile)
		}
		return err
	})
	return ca
}
