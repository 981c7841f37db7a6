package security

import (
	"context"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/tokentest"
)

// addProvider makes the SASL listener of rs accept an OIDC provider's tokens. The result adds its principals to the matrix.
func (m *matrix) addProvider(ctx context.Context, rs *hwv1alpha1.ReplicaSet) (addPrincipals func()) {
	key := tokentest.NewIssuer("1")
	provider := tokentest.NewProvider(key)
	DeferCleanup(provider.Close)
	ca := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: m.Namespace, Name: "sso"}, Data: map[string][]byte{"ca.crt": provider.CA()}}
	Expect(m.Client.Create(ctx, ca)).To(Succeed())
	l := &rs.Spec.DeclaredListeners()[0]
	l.Authentication = append(l.Authentication, hwv1alpha1.AuthenticationOIDC)
	l.OIDC = &hwv1alpha1.OIDCProvider{
		Issuer: provider.URL, CA: &hwv1alpha1.OIDCProviderCA{SecretReference: hwv1alpha1.SecretReference{Name: "sso"}},
		Audiences: []string{"kafka"}, Principal: &hwv1alpha1.OIDCPrincipal{Claim: "sub", Prefix: "sso/"},
	}
	rs.Spec.Authorization.SuperUsers = append(rs.Spec.Authorization.SuperUsers, "User:sso/admin")
	return func() {
		now := time.Now()
		for name, token := range map[string]string{
			"OIDC super user":                      key.Sign(provider.Claims("admin", "kafka", now)),
			"OIDC user with the super user's name": key.Sign(provider.Claims(superUser, "kafka", now)),
			"OIDC token for another audience":      key.Sign(provider.Claims("admin", "another", now)),
			"expired OIDC token":                   key.Sign(provider.Claims("admin", "kafka", now.Add(-2*time.Hour))),
		} {
			m.credentials[name] = credentials{login: oauth.Auth{Token: token}.AsMechanism()}
			m.presented[name] = []byte(token[strings.LastIndex(token, ".")+1:])
		}
	}
}
