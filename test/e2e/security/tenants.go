package security

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// A tenant is a namespace with a grant. Its cluster reads and writes that namespace.
type tenant struct {
	*fw.Cluster
	rs    *hwv1alpha1.ReplicaSet
	grant hwv1alpha1.Tenant
}

func newTenant(ctx context.Context, c *fw.Cluster, namespace, prefix string) tenant {
	GinkgoHelper()
	Expect(c.Client.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}})).To(Succeed())
	own := *c
	own.Namespace = namespace
	return tenant{&own, c.ReplicaSet(ctx), hwv1alpha1.Tenant{
		Namespace: namespace, Prefix: prefix, Topics: &hwv1alpha1.TenantTopics{MaxPartitions: 4}, Users: &hwv1alpha1.TenantUsers{MaxUsers: 4, TopicAdmin: true},
	}}
}

// grantTo replaces the ReplicaSet's grants.
func grantTo(ctx context.Context, c *fw.Cluster, tenants ...tenant) {
	GinkgoHelper()
	grants := []hwv1alpha1.Tenant{}
	for _, t := range tenants {
		grants = append(grants, t.grant)
	}
	editReplicaSet(ctx, c, func(s *hwv1alpha1.ReplicaSetSpec) { s.Tenants = &grants })
}

// newUser returns a User with operations on the tenant's topics, and with all on its groups and transactional ids.
func (t tenant) newUser(name string, kind hwv1alpha1.UserAuthenticationType, onTopics ...hwv1alpha1.ACLOperation) *hwv1alpha1.User {
	u := highwatertest.NewUser(t.rs, name)
	u.Namespace, u.Spec.ReplicaSetRef.Namespace = t.Namespace, t.rs.Namespace
	u.Spec.ACLs = []hwv1alpha1.ACLRule{
		allow(hwv1alpha1.ResourceTopic, t.grant.Prefix, onTopics...),
		allow(hwv1alpha1.ResourceGroup, t.grant.Prefix, hwv1alpha1.OperationAll),
		allow(hwv1alpha1.ResourceTransactionalID, t.grant.Prefix, hwv1alpha1.OperationAll),
	}
	for i := range u.Spec.ACLs {
		u.Spec.ACLs[i].Resource.PatternType = hwv1alpha1.PatternPrefixed
	}
	if u.Spec.Authentication.Type = kind; kind == hwv1alpha1.UserServiceAccount {
		u.Spec.Authentication.ServiceAccountRef = &hwv1alpha1.ServiceAccountReference{Name: hwv1alpha1.ObjectName(name)}
	}
	return u
}

// create waits until a new object is Ready.
func (t tenant) create(ctx context.Context, object client.Object) {
	GinkgoHelper()
	Expect(t.Client.Create(ctx, object)).To(Succeed())
	Expect(t.Local.WaitFor(ctx, object, fw.HaveTrue(hwv1alpha1.UserReady))).To(Succeed())
}

func (t tenant) awaitRejection(ctx context.Context, u *hwv1alpha1.User, reason string) {
	GinkgoHelper()
	Eventually(ctx, func(g Gomega) {
		g.Expect(t.Client.Get(ctx, client.ObjectKeyFromObject(u), u)).To(Succeed())
		g.Expect(meta.FindStatusCondition(u.Status.Conditions, hwv1alpha1.UserAccepted)).To(HaveField("Reason", reason))
	}).Should(Succeed())
}

var _ = Describe("A tenant", Ordered, label, Label("users", "tenants"), fw.NeedsLocal, func() {
	const name = "shop.orders"
	c := newUserCluster(&hwv1alpha1.AuthorizationSpec{})
	var shop tenant
	var topic *hwv1alpha1.Topic
	logins := map[hwv1alpha1.UserAuthenticationType]userLogin{}
	consume := func(ctx context.Context, l userLogin, group string) {
		GinkgoHelper()
		consumer := l.client(ctx, kgo.ConsumeTopics(name), kgo.ConsumerGroup(group))
		defer consumer.Close()
		var records []*kgo.Record
		Eventually(ctx, func(ctx context.Context) []*kgo.Record {
			ctx, cancel := context.WithTimeout(ctx, fw.Seconds(1))
			defer cancel()
			records = append(records, consumer.PollFetches(ctx).Records()...)
			return records
		}).Within(fw.Seconds(60)).Should(HaveLen(len(logins)))
	}

	It("uses its Topic with each type of User, from a Secret in its own namespace", fw.Limit(5*time.Minute), func(ctx SpecContext) {
		shop = newTenant(ctx, c.Cluster, "shop", "shop.")
		grantTo(ctx, c.Cluster, shop)
		topic = highwatertest.NewTopic(shop.rs, name, 1, 3)
		topic.Namespace, topic.Spec.ReplicaSetRef.Namespace, topic.Spec.DeletionPolicy = shop.Namespace, c.Namespace, new(hwv1alpha1.DeletionDelete)
		shop.create(ctx, topic)
		for i, kind := range typesWithSecret {
			u := shop.newUser("shop."+string(rune('a'+i)), kind, hwv1alpha1.OperationRead, hwv1alpha1.OperationWrite)
			shop.create(ctx, u)
			l := loginFrom(ctx, shop.Cluster, u.Status.SecretName)
			if kind == hwv1alpha1.UserServiceAccount {
				Expect(c.Client.Create(ctx, &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: shop.Namespace, Name: u.Name}})).To(Succeed())
				l = l.withToken(ctx, u.Name, l.files[hwv1alpha1.UserKeyAudience])
			}
			logins[kind] = l
			Expect(l.files[hwv1alpha1.UserKeyCA]).NotTo(ContainSubstring("PRIVATE KEY"))
			Eventually(ctx, func(ctx context.Context) error {
				return l.client(ctx).ProduceSync(ctx, &kgo.Record{Topic: name, Value: []byte(kind)}).FirstErr()
			}).Should(Succeed())
			Expect(l.produces(ctx, "to a topic outside the prefix")).To(MatchError(ContainSubstring("AUTHORIZATION_FAILED")))
		}
		consume(ctx, logins[hwv1alpha1.UserPassword], "shop.first")
	})

	It("loses its connections with its grant, and no record even if it deletes its Topic", fw.Limit(5*time.Minute), func(ctx SpecContext) {
		var open []*kgo.Client
		for _, l := range logins {
			open = append(open, l.client(ctx))
			Expect(ping(ctx, open[len(open)-1])).To(Succeed())
		}
		grantTo(ctx, c.Cluster)
		Expect(c.Client.Delete(ctx, topic)).To(Succeed())
		for _, cl := range open {
			Eventually(ctx, ping).WithArguments(cl).ShouldNot(Succeed())
		}
		Eventually(ctx, func() error { return c.Client.Get(ctx, shop.Key(name), topic) }).Should(fw.BeNotFound())

		By("restoring the grant, which revives the same credentials")
		grantTo(ctx, c.Cluster, shop)
		for kind, l := range logins {
			Eventually(ctx, l.connects).Should(Succeed())
			consume(ctx, l, "shop."+string(kind))
		}
	})
})
