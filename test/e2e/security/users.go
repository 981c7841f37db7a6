package security

import (
	"bytes"
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var typesWithSecret = []hwv1alpha1.UserAuthenticationType{hwv1alpha1.UserPassword, hwv1alpha1.UserCertificate, hwv1alpha1.UserServiceAccount}

// userCluster is a cluster with a listener for each type of User.
type userCluster struct{ *fw.Cluster }

func newUserCluster(authorization *hwv1alpha1.AuthorizationSpec) userCluster {
	c := userCluster{fw.NewCluster(fw.Setup{})}
	BeforeAll(func(ctx SpecContext) {
		rs := newReplicaSet(c.Cluster)
		rs.Spec.Authorization = authorization
		rs.Spec.Listeners = &[]hwv1alpha1.Listener{
			{Name: "sasl", Port: 9096, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{
				hwv1alpha1.AuthenticationScramSHA512, hwv1alpha1.AuthenticationScramSHA256, hwv1alpha1.AuthenticationPlain, hwv1alpha1.AuthenticationServiceAccount,
			}},
			{Name: "mutual", Port: 9097, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationCertificate}},
		}
		start(ctx, c.Cluster, rs)
	})
	return c
}

func allow(kind hwv1alpha1.ACLResourceType, name string, operations ...hwv1alpha1.ACLOperation) hwv1alpha1.ACLRule {
	return hwv1alpha1.ACLRule{Resource: hwv1alpha1.ACLResource{Type: kind, Name: name}, Operations: operations}
}

// create creates a User that may produce to and consume from fw.Topic, and returns it once the first broker admits it.
func (c userCluster) create(ctx context.Context, name string, kind hwv1alpha1.UserAuthenticationType, edits ...func(*hwv1alpha1.UserSpec)) (*hwv1alpha1.User, userLogin) {
	GinkgoHelper()
	u := highwatertest.NewUser(c.ReplicaSet(ctx), name)
	groups := allow(hwv1alpha1.ResourceGroup, "app-", hwv1alpha1.OperationRead)
	groups.Resource.PatternType = hwv1alpha1.PatternPrefixed
	u.Spec.ACLs = []hwv1alpha1.ACLRule{allow(hwv1alpha1.ResourceTopic, fw.Topic, hwv1alpha1.OperationRead, hwv1alpha1.OperationWrite), groups}
	if omission.InForce(c.ReplicaSet(ctx)).EffectiveAuthorization().Mode == hwv1alpha1.AuthorizationDisabled {
		u.Spec.ACLs = []hwv1alpha1.ACLRule{}
	}
	if u.Spec.Authentication.Type = kind; kind == hwv1alpha1.UserServiceAccount {
		u.Spec.Authentication.ServiceAccountRef = &hwv1alpha1.ServiceAccountReference{Name: hwv1alpha1.ObjectName(name)}
		Expect(c.Client.Create(ctx, &corev1.ServiceAccount{ObjectMeta: u.ObjectMeta})).To(Succeed())
	}
	for _, edit := range edits {
		edit(&u.Spec)
	}
	Expect(c.Local.CreateUser(ctx, u)).To(Succeed())
	if kind == hwv1alpha1.UserExternal {
		return u, userLogin{}
	}
	l := loginFrom(ctx, c.Cluster, u.Status.SecretName)
	if kind == hwv1alpha1.UserServiceAccount {
		l = l.withToken(ctx, name, l.files[hwv1alpha1.UserKeyAudience])
	}
	Eventually(ctx, l.connects).Should(Succeed())
	return u, l
}

func (c userCluster) edit(ctx context.Context, u *hwv1alpha1.User, edit func(*hwv1alpha1.UserSpec)) {
	GinkgoHelper()
	before := u.DeepCopy()
	edit(&u.Spec)
	Expect(c.Client.Patch(ctx, u, client.MergeFrom(before))).To(Succeed())
	Expect(c.Local.WaitFor(ctx, u, fw.HaveTrue(hwv1alpha1.UserReady))).To(Succeed())
}

// remove deletes a User, and waits until it and its Secret are gone.
func (c userCluster) remove(ctx context.Context, u *hwv1alpha1.User) {
	GinkgoHelper()
	Expect(c.Client.Delete(ctx, u)).To(Succeed())
	for _, object := range []client.Object{&hwv1alpha1.User{}, &corev1.Secret{}} {
		Eventually(ctx, func() error { return c.Client.Get(ctx, c.Key(u.Name), object) }).Should(fw.BeNotFound())
	}
}

// userHooks counts what happens to a client's connections.
type userHooks struct{ connects, throttles atomic.Int32 }

func (h *userHooks) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) {
	h.connects.Add(1)
}
func (h *userHooks) OnBrokerThrottle(kgo.BrokerMetadata, time.Duration, bool) { h.throttles.Add(1) }

// itEndsAccessOnDeletion checks each type of User that has credentials.
func itEndsAccessOnDeletion(c userCluster) {
	for _, kind := range typesWithSecret {
		name := strings.ToLower(string(kind))
		It("serves the type "+string(kind)+", and closes its open connection when the User is deleted", func(ctx SpecContext) {
			u, l := c.create(ctx, name, kind)
			l.expectRoundTrip(ctx)
			open := l.client(ctx)
			Expect(ping(ctx, open)).To(Succeed())
			c.remove(ctx, u)
			Eventually(ctx, ping).WithArguments(open).ShouldNot(Succeed())
			Expect(l.connects(ctx)).NotTo(Succeed())
			if kind != hwv1alpha1.UserServiceAccount {
				By("recreating the User, which must not revive the old credentials")
				c.create(ctx, name, kind)
				Expect(l.connects(ctx)).NotTo(Succeed())
			}
		})
	}
}

var _ = Describe("Users without authorization", Ordered, ContinueOnFailure, label, Label("users"), fw.NeedsLocal, func() {
	c := newUserCluster(nil)
	itEndsAccessOnDeletion(c)

	It("accepts only tokens for the ReplicaSet's audience and of ServiceAccounts with a User", func(ctx SpecContext) {
		_, l := c.create(ctx, "workload", hwv1alpha1.UserServiceAccount)
		Expect(l.withToken(ctx, "workload", "https://kubernetes.default.svc").connects(ctx)).To(MatchError(kerr.SaslAuthenticationFailed))
		Expect(c.Client.Create(ctx, &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: "stranger"}})).To(Succeed())
		Expect(l.withToken(ctx, "stranger", l.files[hwv1alpha1.UserKeyAudience]).connects(ctx)).To(MatchError(kerr.SaslAuthenticationFailed))
	})

	It("reissues a certificate when the clients CA is revoked", fw.Limit(5*time.Minute), func(ctx SpecContext) {
		_, old := c.create(ctx, "reissued", hwv1alpha1.UserCertificate)
		editReplicaSet(ctx, c.Cluster, func(s *hwv1alpha1.ReplicaSetSpec) {
			s.TLS.ClientsCA = &hwv1alpha1.CertificateAuthority{RevokeAt: new(metav1.Now())}
		})
		Eventually(ctx, old.connects).Within(fw.Seconds(120)).ShouldNot(Succeed())
		Eventually(ctx, func() error { return loginFrom(ctx, c.Cluster, "reissued").connects(ctx) }).Should(Succeed())
	})

	It("ends the access of a User that was deleted while the cluster was hibernated", fw.Limit(5*time.Minute), func(ctx SpecContext) {
		gone, goneLogin := c.create(ctx, "gone", hwv1alpha1.UserCertificate)
		_, kept := c.create(ctx, "kept", hwv1alpha1.UserCertificate)
		editReplicaSet(ctx, c.Cluster, func(s *hwv1alpha1.ReplicaSetSpec) { s.Hibernate = true })
		Eventually(ctx, c.ListPods).WithArguments(client.HasLabels{specs.LabelReplicaSet}).Within(fw.Seconds(120)).Should(BeEmpty())
		c.remove(ctx, gone)
		editReplicaSet(ctx, c.Cluster, func(s *hwv1alpha1.ReplicaSetSpec) { s.Hibernate = false })
		Eventually(ctx, c.Healthy).Within(fw.Seconds(180)).Should(Succeed())
		Eventually(ctx, kept.connects).Should(Succeed())
		Expect(goneLogin.connects(ctx)).NotTo(Succeed())
	})
})

var _ = Describe("Users with authorization", Ordered, ContinueOnFailure, label, Label("users"), fw.NeedsLocal, func() {
	c := newUserCluster(&hwv1alpha1.AuthorizationSpec{SuperUsers: []string{"User:root"}})
	var root userLogin
	BeforeAll(func(ctx SpecContext) { _, root = c.create(ctx, "root", hwv1alpha1.UserPassword) })

	It("applies changed ACLs and quotas without closing connections", func(ctx SpecContext) {
		u, l := c.create(ctx, "shop", hwv1alpha1.UserPassword, func(s *hwv1alpha1.UserSpec) { s.Username = "Shop_App@example.com" })
		for _, mechanism := range []string{"SCRAM-SHA-256", "PLAIN", "SCRAM-SHA-512"} {
			l.files[hwv1alpha1.UserKeySASLMechanism] = mechanism
			Eventually(ctx, l.produces).WithArguments(mechanism).Should(Succeed())
		}
		var watched, throttled userHooks
		open := l.client(ctx, kgo.WithHooks(&watched))
		Expect(ping(ctx, open)).To(Succeed())
		connects := watched.connects.Load()
		_, err := kadm.NewClient(l.client(ctx)).DeleteTopic(ctx, fw.Topic)
		Expect(err).To(MatchError(kerr.TopicAuthorizationFailed))

		c.edit(ctx, u, func(s *hwv1alpha1.UserSpec) {
			s.Quotas = &hwv1alpha1.UserQuotas{ProducerByteRate: new(resource.MustParse("16Ki"))}
		})
		producer := l.client(ctx, kgo.WithHooks(&throttled), kgo.ProducerBatchCompression(kgo.NoCompression()))
		Eventually(ctx, func() (int32, error) {
			err := producer.ProduceSync(ctx, &kgo.Record{Topic: fw.Topic, Value: bytes.Repeat([]byte{'x'}, 64<<10)}).FirstErr()
			return throttled.throttles.Load(), err
		}).WithPolling(10 * time.Millisecond).Should(BeNumerically(">", 0))

		By("limiting its requests and mutations")
		c.edit(ctx, u, func(s *hwv1alpha1.UserSpec) {
			s.Quotas = &hwv1alpha1.UserQuotas{
				RequestPercentage: new(int32(1)), ControllerMutationRate: new(resource.MustParse("0.01")),
			}
			s.ACLs = append(s.ACLs, allow(hwv1alpha1.ResourceTopic, "metered", hwv1alpha1.OperationAll))
		})
		Eventually(ctx, func() error {
			admin := kadm.NewClient(l.client(ctx)) // a throttled client would wait
			_, created := admin.CreateTopic(ctx, 1, 1, nil, "metered")
			if errors.Is(created, kerr.TopicAlreadyExists) {
				_, created = admin.DeleteTopic(ctx, "metered")
			}
			return created
		}).Should(MatchError(kerr.ThrottlingQuotaExceeded))
		var busy userHooks
		broker := l.client(ctx, kgo.WithHooks(&busy)).SeedBrokers()[0]
		for busy.throttles.Load() == 0 {
			Expect(broker.Request(ctx, kmsg.NewPtrMetadataRequest())).Error().NotTo(HaveOccurred())
		}

		deny := allow(hwv1alpha1.ResourceTopic, "*", hwv1alpha1.OperationWrite)
		deny.Permission = hwv1alpha1.PermissionDeny
		c.edit(ctx, u, func(s *hwv1alpha1.UserSpec) { s.Quotas, s.ACLs = nil, append(s.ACLs, deny) })
		Eventually(ctx, l.produces).WithArguments("denied").Should(MatchError(ContainSubstring("AUTHORIZATION_FAILED")))
		Expect(ping(ctx, open)).To(Succeed())
		Expect(watched.connects.Load()).To(Equal(connects))
	})

	It("names the principal that deleted a topic in an event", func(ctx SpecContext) {
		topic := highwatertest.NewTopic(c.ReplicaSet(ctx), "invoices", 1, 1)
		topic.Spec.DeletionPolicy = new(hwv1alpha1.DeletionDelete) // Retain would reject the request.
		Expect(c.Client.Create(ctx, topic)).To(Succeed())
		Expect(c.Local.WaitFor(ctx, topic, fw.HaveTrue(hwv1alpha1.TopicReady))).To(Succeed())
		_, mallory := c.create(ctx, "mallory", hwv1alpha1.UserPassword, func(s *hwv1alpha1.UserSpec) {
			s.ACLs = append(s.ACLs, allow(hwv1alpha1.ResourceTopic, "*", hwv1alpha1.OperationDelete))
		})
		Expect(kadm.NewClient(mallory.client(ctx)).DeleteTopic(ctx, topic.Name)).Error().NotTo(HaveOccurred())
		Eventually(ctx, c.Events).WithArguments(hwv1alpha1.EventDeletedByClient).Should(ContainElement(And(
			HaveField("Regarding.UID", topic.UID), HaveField("Note", MatchRegexp(`^User:mallory at \S+ deleted topic invoices`)))))
	})

	It("replaces the password when the Secret is deleted", func(ctx SpecContext) {
		_, old := c.create(ctx, "rotated", hwv1alpha1.UserPassword)
		Expect(c.Client.Delete(ctx, readSecret(ctx, c.Cluster, "rotated"))).To(Succeed())
		Eventually(ctx, loginFrom(ctx, c.Cluster, "rotated").connects).Should(Succeed())
		Expect(old.connects(ctx)).To(MatchError(kerr.SaslAuthenticationFailed))
	})

	It("takes over a password from kafka-configs without closing its connections", func(ctx SpecContext) {
		const password = `a "quoted" \password`
		Expect(fw.Must(kadm.NewClient(root.client(ctx)).AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{
			{User: "legacy", Mechanism: kadm.ScramSha512, Iterations: 8192, Password: password},
		})).Error()).To(Succeed())
		l := loginFrom(ctx, c.Cluster, "root")
		l.files[hwv1alpha1.UserKeyUsername], l.files[hwv1alpha1.UserKeyPassword] = "legacy", password
		Eventually(ctx, l.connects).Should(Succeed())
		var hooks userHooks
		open := l.client(ctx, kgo.WithHooks(&hooks))
		Expect(ping(ctx, open)).To(Succeed())
		connects := hooks.connects.Load()

		By("managing only its ACLs")
		external, _ := c.create(ctx, "legacy", hwv1alpha1.UserExternal)
		Eventually(ctx, l.produces).WithArguments("external").Should(Succeed())
		c.remove(ctx, external)
		Eventually(ctx, l.produces).WithArguments("external").Should(MatchError(ContainSubstring("AUTHORIZATION_FAILED")))

		By("managing its password too")
		Expect(c.Client.Create(ctx, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: "source", Labels: map[string]string{hwv1alpha1.PasswordSourceLabel: "true"}},
			StringData: map[string]string{"password": password},
		})).To(Succeed())
		c.create(ctx, "legacy", hwv1alpha1.UserPassword, func(s *hwv1alpha1.UserSpec) {
			s.Authentication.PasswordSecretRef = &hwv1alpha1.PasswordSecretReference{Name: "source"}
		})
		Eventually(ctx, l.produces).WithArguments("managed").Should(Succeed())
		Expect(ping(ctx, open)).To(Succeed())
		Expect(hooks.connects.Load()).To(Equal(connects))
	})

	Context("and an ACL for User:*", func() {
		BeforeAll(func(ctx SpecContext) {
			everyone := kadm.NewACLs().Allow("User:*").AllowHosts().Topics(fw.Topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll)
			Expect(kadm.NewClient(root.client(ctx)).CreateACLs(ctx, everyone)).To(HaveExactElements(HaveField("Err", BeNil())))
		})
		itEndsAccessOnDeletion(c)
	})
})
