package pki

import (
	"crypto/x509"
	"strings"
	"testing"
)

// secretOf returns the data of a Secret as cert-manager writes it.
func secretOf(pair *KeyPair, ca *Authority) map[string][]byte {
	data := pair.Data()
	data["ca.crt"] = ca.Chain[len(ca.Chain)-1:].PEM()
	return data
}

func expectError(t *testing.T, name string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got the error %v, want %q", name, err, want)
	}
}

func TestSuppliedCertificatesAreRejectedWithTheCause(t *testing.T) {
	ca, request := foreignCA(foreignCA(nil, nil), nil), nodeRequest(0)
	issue := func(edit func(*x509.Certificate)) map[string][]byte {
		key, template := must(newKey()), request.template()
		template.NotBefore, template.NotAfter = epoch, epoch.Add(2*day)
		edit(template)
		return secretOf(must(newKeyPair(Bundle{must(sign(template, key.Public(), ca.Certificate(), ca.key)), ca.Certificate()}, key)), ca)
	}
	with := func(file string, content []byte) map[string][]byte {
		data := issue(func(*x509.Certificate) {})
		data[file] = content
		return data
	}
	for want, data := range map[string]map[string][]byte{
		"":                                   with("other", nil),
		"tls.crt is missing":                 with("tls.crt", nil),
		"tls.key is not the unencrypted PEM": with("tls.key", ca.Data()["tls.key"]),
		"ca.crt is missing":                  with("ca.crt", nil),
		"ca.crt has a truncated":             with("ca.crt", ca.Chain.PEM()[:len(ca.Chain.PEM())-40]),
		"ca.crt has 24577 bytes":             with("ca.crt", make([]byte, MaxSuppliedBytes+1)),
		"does not verify against ca.crt":     with("ca.crt", foreignCA(nil, nil).Chain.PEM()),
		"tls.crt expired at 2030-01-01T00":   issue(func(c *x509.Certificate) { c.NotAfter = epoch }),
		"tls.crt is not valid until":         issue(func(c *x509.Certificate) { c.NotBefore = c.NotAfter }),
		"must have highwater://shop/logs/":   issue(func(c *x509.Certificate) { c.URIs = nodeRequest(1).template().URIs }),
		"lacks the DNS name logs-0.":         issue(func(c *x509.Certificate) { c.DNSNames = nil }),
		"extended key usage clientAuth":      issue(func(c *x509.Certificate) { c.ExtKeyUsage = c.ExtKeyUsage[:1] }),
	} {
		_, _, err := ParseSuppliedCertificate(epoch.Add(day), data, request)
		expectError(t, want, err, want)
	}
	_, _, err := ParseSuppliedServer(epoch, with("ca.crt", nil))
	expectError(t, "a listener without ca.crt", err, "")
	_, _, err = ParseSuppliedServer(epoch, secretOf(must(ca.Issue(epoch, userRequest())), ca))
	expectError(t, "a client's certificate on a listener", err, "extended key usage serverAuth")
}

func TestSuppliedCAs(t *testing.T) {
	root := foreignCA(nil, nil)
	for want, edit := range map[string]func(*x509.Certificate){
		"set isCA: true":          func(c *x509.Certificate) { c.IsCA = false },
		"is not a CA certificate": func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageDigitalSignature },
		"tls.crt expired":         func(c *x509.Certificate) { c.NotAfter = epoch },
		"cannot issue":            func(c *x509.Certificate) { c.PermittedDNSDomains = []string{"example.com"} },
		"incompatible key usage":  func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} },
	} {
		_, err := ParseSuppliedCA(epoch.Add(day), secretOf(foreignCA(root, edit).KeyPair, root), nodeRequest(0))
		expectError(t, want, err, want)
	}
	intermediate := foreignCA(root, nil)
	data := secretOf(intermediate.KeyPair, root)
	data["tls.crt"] = intermediate.Chain[:1].PEM()
	if ca := must(ParseSuppliedCA(epoch, data, nodeRequest(0))); !ca.Roots().Equal(root.Chain) {
		t.Error("the root in ca.crt, which clients need, is not in the chain")
	}
}
