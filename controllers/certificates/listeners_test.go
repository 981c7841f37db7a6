package certificates

import (
	"crypto/x509"
	"encoding/json"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// served returns the certificate of port 9093 in a broker's Secret.
func (c *fixture) served(secret string) *pki.KeyPair {
	pair, err := pki.ParseKeyPair(map[string][]byte{"tls.crt": c.file(secret, "client_9093.crt"), "tls.key": c.file(secret, "client_9093.key")})
	c.ExpectWithOffset(1, err).NotTo(HaveOccurred())
	return pair
}

func TestAListenersIssuerSignsAndRenewsEachBrokersCertificate(t *testing.T) {
	c := newFixture(t)
	c.ReplicaSet.Spec.Replicas = 2
	c.ReplicaSet.Spec.Listeners = &[]hwv1alpha1.Listener{{
		Name: "tls", Port: 9093, TLS: true, BootstrapAlias: "old-kafka-bootstrap",
		Issuer: &hwv1alpha1.ListenerIssuer{Secret: hwv1alpha1.SecretReference{Name: "ca-cert"}, KeySecret: &hwv1alpha1.SecretReference{Name: "ca"}},
	}}
	c.startPods()
	supply := func(certificate, key *pki.Authority) {
		c.Supplied["ca-cert"] = &corev1.Secret{Data: map[string][]byte{"ca.crt": certificate.Data()["tls.crt"]}}
		c.Supplied["ca"] = &corev1.Secret{Data: map[string][]byte{"ca.key": key.Data()["tls.key"]}}
	}
	c.Expect(c.settle(hwv1alpha1.ReasonCertificateUnavailable, "Secret ca (issuer.keySecret of listener tls) does not exist").unfit).To(HaveLen(2))
	ca, other := c.newCA(), c.newCA()
	supply(ca, other)
	c.settle(hwv1alpha1.ReasonCertificateUnavailable, "ca.key of Secret ca is not the unencrypted PEM key of the first certificate in ca.crt")

	supply(ca, ca)
	c.Expect(string(c.settle(hwv1alpha1.ReasonCertificatesCurrent, "").Bundle)).To(ContainSubstring(string(ca.Trusted().PEM())))
	first := c.served("logs-0-tls")
	c.Expect(first.Verify(c.Now, ca.Trusted())).To(Succeed())
	c.Expect(first.Certificate().ExtKeyUsage).To(HaveExactElements(x509.ExtKeyUsageServerAuth))
	c.Expect(first.Certificate().DNSNames).To(ContainElements("old-kafka-bootstrap", "old-kafka-bootstrap.shop.svc", "logs-0.logs-nodes.shop.svc"))
	c.Expect(c.served("logs-1-tls").Certificate().DNSNames).NotTo(ContainElement("logs-0.logs-nodes.shop.svc"))
	for name, secret := range c.Secrets {
		c.Expect(secret.Data).NotTo(ContainElement(ca.Data()["tls.key"]), "Secret %s has the CA's key", name)
	}
	c.Expect(string(c.file("logs-0-tls", "ca.crt"))).NotTo(ContainSubstring(string(ca.Trusted().PEM())), "the CA must not vouch for nodes")

	clear(c.Supplied)
	c.Now = c.Now.Add(61 * day)
	c.Expect(c.settle(hwv1alpha1.ReasonCertificateUnavailable, "does not exist").unfit).To(BeEmpty())
	c.Expect(c.served("logs-0-tls").Chain).To(Equal(first.Chain))
	supply(ca, ca)
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Expect(c.served("logs-0-tls").Certificate().NotAfter).To(BeTemporally("==", c.Now.Add(90*day)))

	c.ReplicaSet.Spec.DeclaredListeners()[0].Issuer.KeySecret, c.Supplied["ca-cert"].Data = nil, other.Data()
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	last := c.served("logs-1-tls")
	c.Expect(last.Verify(c.Now, other.Trusted())).To(Succeed())

	l := &c.ReplicaSet.Spec.DeclaredListeners()[0]
	l.Issuer, l.Certificate = nil, &hwv1alpha1.SecretReference{Name: "typo"}
	c.settle(hwv1alpha1.ReasonCertificateUnavailable, "Secret typo")
	c.Expect(c.served("logs-1-tls").Certificate().DNSNames).To(Equal(last.Certificate().DNSNames), "a broker has another's certificate")
}

func TestBrokersKeepAProvidersCAsAndNeverFallBackToThePublicOnes(t *testing.T) {
	c := newFixture(t)
	provider := &hwv1alpha1.OIDCProvider{
		Issuer: "https://sso.example", Audiences: []string{"kafka"}, FallbackPrincipal: &hwv1alpha1.OIDCPrincipal{Claim: "azp", Prefix: "client/"},
		CA: &hwv1alpha1.OIDCProviderCA{SecretReference: hwv1alpha1.SecretReference{Name: "sso"}, Key: "sso.crt"},
	}
	c.ReplicaSet.Spec.Listeners = &[]hwv1alpha1.Listener{{
		Name: "sso", Port: 9093, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationOIDC}, OIDC: provider,
	}}
	c.startPods()
	c.Expect(c.settle(hwv1alpha1.ReasonCertificateUnavailable, "Secret sso (oidc.ca of listener sso) does not exist").unfit).To(ConsistOf("logs-0-tls"))
	c.Expect(c.Secrets["logs-0-tls"].Data).NotTo(HaveKey("client_9093-oidc.json"))

	cas := c.newCA().Trusted().PEM()
	c.Supplied["sso"] = &corev1.Secret{Data: map[string][]byte{"sso.crt": cas}}
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Supplied["sso"].Data, provider.Audiences = nil, []string{"logs"}
	c.settle(hwv1alpha1.ReasonCertificateUnavailable, "is not used: sso.crt")
	c.ReplicaSet.Spec.Listeners = nil // The pod still serves it.
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	var got nodeapi.OIDCProvider
	c.Expect(json.Unmarshal(c.file("logs-0-tls", "client_9093-oidc.json"), &got)).To(Succeed())
	c.Expect(got).To(Equal(nodeapi.OIDCProvider{
		Issuer: "https://sso.example", CAs: string(cas), Audiences: []string{"logs"},
		Principals: []nodeapi.OIDCPrincipal{{Claim: "sub"}, {Claim: "azp", Prefix: "client/"}},
	}))
}
