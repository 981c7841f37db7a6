package certificates

import (
	"crypto/rand"
	"crypto/x509"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
)

// reissue signs the subject and key of a certificate with ca. Like cert-manager, it ignores when ca expires.
func (c *fixture) reissue(certificate *x509.Certificate, ca *pki.Authority, lifetime time.Duration) *x509.Certificate {
	template := *certificate
	template.NotAfter = c.Now.Add(lifetime)
	der, err := x509.CreateCertificate(rand.Reader, &template, ca.Certificate(), certificate.PublicKey, ca.Key())
	c.Expect(err).NotTo(HaveOccurred())
	signed, err := x509.ParseCertificate(der)
	c.Expect(err).NotTo(HaveOccurred())
	return signed
}

// expiring returns the certificate of a root CA with 60 days left.
func (c *fixture) expiring(ca *pki.Authority) []byte {
	return pki.Bundle{c.reissue(ca.Certificate(), ca, 60*day)}.PEM()
}

func TestACAThatExpiresBeforeItsCertificatesIsReported(t *testing.T) {
	for name, supply := range map[string]func(*fixture, *pki.Authority){
		"cluster-ca": func(c *fixture, ca *pki.Authority) {
			c.ReplicaSet.Spec.TLS.Secrets = &hwv1alpha1.CertificateSecrets{NodePrefix: "node-", Operator: hwv1alpha1.SecretReference{Name: "op"}, Viewer: hwv1alpha1.SecretReference{Name: "view"}}
			c.settle(hwv1alpha1.ReasonCertificateUnavailable, "does not exist")
			root := c.expiring(ca)
			for _, h := range c.Holders {
				c.supply(string(h.source.Name), ca, h.request)["ca.crt"] = root
			}
		},
		"listener/own/issuer": func(c *fixture, ca *pki.Authority) {
			c.ReplicaSet.Spec.Listeners = &[]hwv1alpha1.Listener{{Name: "own", Port: 9096, TLS: true, Certificate: &hwv1alpha1.SecretReference{Name: "server"}}}
			c.settle(hwv1alpha1.ReasonCertificateUnavailable, "does not exist")
			c.supply("server", ca, c.Holders[2].request)["ca.crt"] = c.expiring(ca)
		},
		"cluster-ca/issuer": func(c *fixture, root *pki.Authority) {
			c.ReplicaSet.Spec.TLS.ClusterCA = &hwv1alpha1.CertificateAuthority{Secret: &hwv1alpha1.SecretReference{Name: "ca"}}
			ca := c.newCA()
			data := ca.Data()
			data["tls.crt"], data["ca.crt"] = pki.Bundle{c.reissue(ca.Certificate(), root, 1000*day)}.PEM(), c.expiring(root)
			c.Supplied["ca"] = &corev1.Secret{Data: data}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newFixture(t)
			supply(c, c.newCA())
			c.Expect(c.settle(hwv1alpha1.ReasonCertificatesCurrent, "").Statuses()).To(ContainElement(
				And(HaveField("Name", name), HaveField("NotAfter.Time", c.Now.Add(60*day)))))
			c.Now = c.Now.Add(50 * day)
			c.settle(hwv1alpha1.ReasonCertificateExpiring, "the "+name+" certificate expires at 2030-03-02T00:00:00Z")
			c.Now = c.Now.Add(11 * day)
			c.settle(hwv1alpha1.ReasonCertificateExpired, "the "+name+" certificate expired")
		})
	}
}

func TestTheLongestLivedPathLimitsAChain(t *testing.T) {
	c := newFixture(t)
	root, ca := c.newCA(), c.newCA()
	leaf, intermediate := c.reissue(c.newCA().Certificate(), ca, 90*day), c.reissue(ca.Certificate(), root, 50*day)
	old, unrelated := c.reissue(root.Certificate(), root, 10*day), c.newCA().Certificate()
	chain := pki.Bundle{leaf, intermediate}
	c.Expect(limitingIssuer(chain, pki.Bundle{unrelated, old})).To(BeIdenticalTo(old))
	c.Expect(limitingIssuer(chain, pki.Bundle{old, root.Certificate()})).To(BeIdenticalTo(intermediate), "the root was renewed")
	c.Expect(limitingIssuer(chain, slices.Concat(root.Chain, ca.Chain))).To(BeIdenticalTo(ca.Certificate()), "the intermediate is a cross-certificate")
	c.Expect(limitingIssuer(chain, nil)).To(BeIdenticalTo(intermediate), "clients use their system's CAs")
	c.Expect(limitingIssuer(chain[:1], nil)).To(BeNil())
}
