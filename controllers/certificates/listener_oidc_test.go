package certificates

import (
	"testing"

	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestBrokersKeepTheirProviderWhileItsFirstCAIsMissing(t *testing.T) {
	c := newFixture(t)
	provider := &hwv1alpha1.OIDCProvider{Issuer: "https://sso.example", Audiences: []string{"kafka"}}
	c.ReplicaSet.Spec.Listeners = &[]hwv1alpha1.Listener{{
		Name: "sso", Port: 9093, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationOIDC}, OIDC: provider,
	}}
	c.startPods()
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	before := string(c.file("logs-0-tls", "client_9093-oidc.json"))
	c.Expect(before).To(ContainSubstring("sso.example"))

	provider.Issuer, provider.CA = "https://private.example", &hwv1alpha1.OIDCProviderCA{SecretReference: hwv1alpha1.SecretReference{Name: "sso"}}
	c.Expect(c.settle(hwv1alpha1.ReasonCertificateUnavailable, "Secret sso (oidc.ca of listener sso) does not exist").unfit).To(BeEmpty())
	c.Expect(string(c.file("logs-0-tls", "client_9093-oidc.json"))).To(Equal(before))
}
