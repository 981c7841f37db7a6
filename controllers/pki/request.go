package pki

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/identity"
)

// Request describes the certificate that a holder needs.
type Request struct {
	Identity identity.Identity
	// CommonName is the whole subject.
	CommonName string
	// Hosts lists the DNS names and IP addresses of a node. The first is the one that other nodes dial.
	Hosts    []string
	Lifetime time.Duration
	// ServerOnly keeps a node's certificate from authenticating a client.
	ServerOnly bool
}

func (r Request) usages() []x509.ExtKeyUsage {
	if r.ServerOnly {
		return []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	}
	if r.Identity.Role == identity.Node {
		return []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	}
	return []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
}

func (r Request) template() *x509.Certificate {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: r.CommonName}, URIs: []*url.URL{r.Identity.URI()},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: r.usages(), BasicConstraintsValid: true,
	}
	for i, host := range r.Hosts {
		switch ip := net.ParseIP(host); {
		case slices.Contains(r.Hosts[:i], host):
		case ip != nil:
			template.IPAddresses = append(template.IPAddresses, ip)
		default:
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return template
}

// MissingHosts returns the hosts for which a certificate is not valid.
func MissingHosts(c *x509.Certificate, hosts []string) []string {
	return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool {
		return slices.Contains(c.DNSNames, host) || c.VerifyHostname(host) == nil
	})
}

// checkPeer returns an error if the nodes would reject the certificate, even from a trusted CA.
func (r Request) checkPeer(now time.Time, c *x509.Certificate) error {
	if err := CheckValidity(now, c); err != nil {
		return err
	}
	if has, err := identity.Of(c); err != nil || has != r.Identity {
		return fmt.Errorf("must have %s as its only highwater:// URI among the subject alternative names, but has %q", r.Identity, c.URIs)
	}
	if missing := MissingHosts(c, r.Hosts[:min(1, len(r.Hosts))]); len(missing) > 0 {
		return fmt.Errorf("lacks the DNS name %s", missing[0])
	}
	return checkUsages(c, r.usages()...)
}

func checkUsages(c *x509.Certificate, usages ...x509.ExtKeyUsage) error {
	unrestricted := len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
	for _, usage := range usages {
		if !unrestricted && !slices.Contains(c.ExtKeyUsage, usage) {
			return fmt.Errorf("lacks the extended key usage %s", usage)
		}
	}
	return nil
}

// fulfilledBy reports whether an issued certificate is valid and has all requested names. It may have more hosts.
func (r Request) fulfilledBy(now time.Time, c *x509.Certificate) bool {
	return r.checkPeer(now, c) == nil && c.Subject.CommonName == r.CommonName && len(MissingHosts(c, r.Hosts)) == 0
}
