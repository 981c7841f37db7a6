package security

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/tokentest"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("The groups in an OIDC token", Ordered, label, Label("daily", "daily-token-groups"), fw.NeedsLocal, func() {
	var key tokentest.Issuer
	var provider *tokentest.Provider
	c := newTeams(func(ctx context.Context, c *fw.Cluster, rs *hwv1alpha1.ReplicaSet) {
		key = tokentest.NewIssuer("1")
		provider = tokentest.NewProvider(key)
		DeferCleanup(provider.Close)
		ca := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: "sso"}, Data: map[string][]byte{"ca.crt": provider.CA()}}
		Expect(c.Client.Create(ctx, ca)).To(Succeed())
		rs.Spec.Listeners = &[]hwv1alpha1.Listener{{
			Name: "sso", Port: hwv1alpha1.DefaultPort, TLS: true,
			Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512, hwv1alpha1.AuthenticationOIDC},
			OIDC: &hwv1alpha1.OIDCProvider{
				Issuer: provider.URL, CA: &hwv1alpha1.OIDCProviderCA{SecretReference: hwv1alpha1.SecretReference{Name: "sso"}},
				Audiences: []string{"kafka"}, Principal: &hwv1alpha1.OIDCPrincipal{Claim: "sub", Prefix: "sso/"},
				Groups: &hwv1alpha1.OIDCGroups{Claim: "groups", Prefix: "sso/"},
			},
		}}
	})
	memberOf := func(ctx context.Context, groups ...string) userLogin {
		l := loginFrom(ctx, c.Cluster, fw.ReplicaSetName+"-admin")
		l.files[hwv1alpha1.UserKeySASLMechanism] = "OAUTHBEARER"
		l.token = key.Sign(provider.Claims("alice", "kafka", time.Now()), map[string]any{"groups": groups})
		return l
	}

	It("have the ACLs of an administrator's User, until that is deleted", fw.Limit(3*time.Minute), func(ctx SpecContext) {
		u := highwatertest.NewUser(c.ReplicaSet(ctx), "writers")
		u.Spec.Username, u.Spec.Authentication.Type = "Group:sso/writers", hwv1alpha1.UserExternal
		u.Spec.ACLs = []hwv1alpha1.ACLRule{allow(hwv1alpha1.ResourceTopic, fw.Topic, hwv1alpha1.OperationWrite)}
		c.administrator().create(ctx, u)
		writer := memberOf(ctx, "staff", "writers")
		Eventually(ctx, writer.produces).WithArguments("allowed").Should(Succeed())
		Expect(memberOf(ctx, "staff").produces(ctx, "denied")).To(MatchError(ContainSubstring("AUTHORIZATION_FAILED")))
		Expect(c.terminal.Script(ctx, "kubectl highwater access -n "+c.Namespace+" user writers")).
			To(fw.ExitWith(0, "Group:sso/writers", `Allow Write on Topic "orders"`))

		open := writer.client(ctx)
		write := func(ctx context.Context) error { return open.ProduceSync(ctx, &kgo.Record{Topic: fw.Topic}).FirstErr() }
		Expect(write(ctx)).To(Succeed())
		Expect(c.Client.Delete(ctx, u)).To(Succeed())
		Eventually(ctx, write).Should(MatchError(ContainSubstring("AUTHORIZATION_FAILED")))
	})

	It("can be a tenant's, also for the requests that the controller authorizes", fw.Limit(3*time.Minute), func(ctx SpecContext) {
		for _, t := range []tenant{c.billing, c.shop} {
			u := t.newUser("developers", hwv1alpha1.UserExternal, hwv1alpha1.OperationCreate)
			u.Spec.Username = "Group:sso/shop.developers"
			Expect(c.Client.Create(ctx, u)).To(Succeed())
			if t.Namespace == c.billing.Namespace {
				t.awaitRejection(ctx, u, hwv1alpha1.ReasonOutsideGrant)
			}
		}
		admin := kadm.NewClient(memberOf(ctx, "shop.developers").client(ctx))
		create := func(ctx context.Context, name string) error {
			_, err := admin.CreateTopic(ctx, 1, 1, nil, name)
			return err
		}
		Eventually(ctx, create).WithArguments("shop.trial").Should(Succeed())
		Expect(create(ctx, "billing.trial")).To(MatchError(kerr.TopicAuthorizationFailed))
	})
})
