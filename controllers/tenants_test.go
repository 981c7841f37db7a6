package controllers_test

import (
	"context"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// tenantFixture is a second namespace, whose objects reference the ReplicaSet of host.
type tenantFixture struct {
	*fixture
	host *fixture
}

func (f *fixture) newTenant(ctx context.Context, suffix string) tenantFixture {
	t := tenantFixture{&fixture{namespace: f.namespace + "-" + suffix, cluster: f.cluster}, f}
	Expect(api.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: t.namespace}})).To(Succeed())
	DeferCleanup(func(ctx SpecContext) {
		Expect(api.DeleteAllOf(ctx, &hwv1alpha1.ReplicaSet{}, client.InNamespace(f.namespace))).To(Succeed())
		for kind, list := range map[client.Object]client.ObjectList{
			&hwv1alpha1.Topic{}: &hwv1alpha1.TopicList{}, &hwv1alpha1.User{}: &hwv1alpha1.UserList{}, &hwv1alpha1.Partition{}: &hwv1alpha1.PartitionList{},
		} {
			Eventually(func(g Gomega) {
				g.Expect(api.DeleteAllOf(ctx, kind, client.InNamespace(t.namespace))).To(Succeed())
				g.Expect(api.List(ctx, list, client.InNamespace(t.namespace))).To(Succeed())
				g.Expect(meta.LenList(list)).To(BeZero(), "finalizers end without the ReplicaSet")
			}).Should(Succeed())
		}
	})
	return t
}

// entry returns a grant for the prefix "shop.".
func (t tenantFixture) entry(edits ...func(*hwv1alpha1.Tenant)) hwv1alpha1.Tenant {
	entry := hwv1alpha1.Tenant{Namespace: t.namespace, Prefix: "shop.", Topics: &hwv1alpha1.TenantTopics{MaxPartitions: 4}}
	for _, edit := range edits {
		edit(&entry)
	}
	return entry
}

// grant replaces spec.tenants, and waits until the operator's cache has it.
func (f *fixture) grant(ctx context.Context, entries ...hwv1alpha1.Tenant) {
	GinkgoHelper()
	rs := f.getSet(ctx)
	change(ctx, rs, func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Tenants = ptr(append([]hwv1alpha1.Tenant{}, entries...)) })
	generation := f.getSet(ctx).Generation
	Eventually(func() int64 { return f.getSet(ctx).Status.ObservedGeneration }).Should(Equal(generation))
}

func (t tenantFixture) topic(name string, partitions int32, edits ...func(*hwv1alpha1.TopicSpec)) *hwv1alpha1.Topic {
	return t.newTopic(name, partitions, append(edits, func(s *hwv1alpha1.TopicSpec) { s.ReplicaSetRef.Namespace = t.host.namespace })...)
}

func (t tenantFixture) user(ctx context.Context, name string, edits ...func(*hwv1alpha1.UserSpec)) *hwv1alpha1.User {
	GinkgoHelper()
	return t.createUser(ctx, name, append(edits, func(s *hwv1alpha1.UserSpec) { s.ReplicaSetRef.Namespace = t.host.namespace })...)
}

func forgeStatus[T client.Object](ctx context.Context, object T, edit func(T)) {
	GinkgoHelper()
	Eventually(func(g Gomega) {
		g.Expect(api.Get(ctx, client.ObjectKeyFromObject(object), object)).To(Succeed())
		edit(object)
		g.Expect(api.Status().Update(ctx, object)).To(Succeed())
	}).Should(Succeed())
}

func rejectedTopic(ctx context.Context, t *hwv1alpha1.Topic, reason string) (message string) {
	GinkgoHelper()
	Expect(api.Create(ctx, t)).To(Succeed())
	return eventuallyRejected(ctx, t, reason)
}

func withRetention(d hwv1alpha1.Duration) func(*hwv1alpha1.TopicSpec) {
	return func(s *hwv1alpha1.TopicSpec) { s.Retention = &hwv1alpha1.Retention{Time: &d} }
}

var _ = Describe("A tenant's Topic", func() {
	var f *fixture
	var shop tenantFixture
	retention := func(topic string) string {
		value, _ := f.cluster.Config(topic, "retention.ms")
		return value
	}
	BeforeEach(func(ctx SpecContext) {
		f = newTopicFixture(ctx)
		f.start(ctx, nil)
		shop = f.newTenant(ctx, "shop")
	})

	It("waits for a grant, and is then created, configured, counted and deleted", core, func(ctx SpecContext) {
		t, absent := shop.topic("shop.orders", 2, deletes), shop.topic("shop.absent", 1)
		absent.Spec.ReplicaSetRef.Name = "none"
		for _, t := range []*hwv1alpha1.Topic{t, absent} {
			Expect(rejectedTopic(ctx, t, hwv1alpha1.ReasonReplicaSetNotFound)).To(HavePrefix("ReplicaSet %s does not exist, is not watched", t.ReplicaSetKey()))
			Expect(t.Status.ClusterID).To(BeEmpty())
		}
		replaced := f.replacedSince(ctx)
		f.grant(ctx, shop.entry())
		eventuallyApplied(ctx, t)
		Expect(childrenOf(ctx, t)).To(HaveLen(2))
		change(ctx, t, func(t *hwv1alpha1.Topic) { withRetention("1h")(&t.Spec) })
		Eventually(retention).WithArguments("shop.orders").Should(Equal("3600000"))
		Eventually(func() *hwv1alpha1.PartitionCounts { return f.getSet(ctx).Status.Partitions }).Should(And(HaveField("Total", int32(2)), HaveField("Unmanaged", int32(0))))

		By("reverting an assignment")
		p := &childrenOf(ctx, t)[0]
		change(ctx, p, func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor, p.Spec.Assignment = nil, []int32{2, 1, 0} })
		Eventually(func() []int32 { return childrenOf(ctx, t)[0].Spec.Assignment }).Should(BeEmpty())
		eventuallyApplied(ctx, t)
		Expect(f.topicRequests()).NotTo(ContainElement(HavePrefix("reassign")))

		By("having a finalizer only with a grant")
		f.grant(ctx)
		eventuallyRejected(ctx, t, hwv1alpha1.ReasonReplicaSetNotFound)
		Expect(t.Finalizers).To(BeEmpty())
		f.grant(ctx, shop.entry())
		eventuallyApplied(ctx, t)
		deleteAndWait(ctx, t)
		Expect(f.hasKafkaTopic("shop.orders")).To(BeFalse())
		Expect(replaced()).To(BeEmpty())
	})

	It("neither sees nor affects a topic outside its grant, whatever it forges", func(ctx SpecContext) {
		stranger := f.newTenant(ctx, "stranger")
		f.grant(ctx, shop.entry())
		f.cluster.MakeTopic(cluster.NewTopic{Name: "shop.legacy", Partitions: 1, ReplicationFactor: 3})
		own := createTopic(ctx, f.newTopic("orders", 1, withRetention("1h"), deletes))
		requests := f.topicRequests()
		const finalizer = "replication.highwater.dev/topic"
		for tenant, reason := range map[tenantFixture]string{shop: hwv1alpha1.ReasonOutsideGrant, stranger: hwv1alpha1.ReasonReplicaSetNotFound} {
			t := tenant.topic("orders", 1, withRetention("1s"), deletes)
			rejectedTopic(ctx, t, reason)
			Expect(t.Status).To(And(HaveField("Partitions", BeZero()), HaveField("ClusterID", BeEmpty())))
			forgeStatus(ctx, t, func(t *hwv1alpha1.Topic) { t.Status = own.Status })

			// One Partition poses as the Topic's, and one is standalone and within the prefix.
			child := &hwv1alpha1.Partition{ObjectMeta: metav1.ObjectMeta{Namespace: t.Namespace, Name: "child"}, Spec: t.PartitionSpec(0)}
			standalone := child.DeepCopy()
			child.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(t, hwv1alpha1.GroupVersion.WithKind(hwv1alpha1.KindTopic))}
			standalone.Name, standalone.Spec.Topic, standalone.Spec.DeletionPolicy, standalone.Finalizers = "standalone", "shop.legacy", t.Spec.DeletionPolicy, []string{finalizer}
			for _, p := range []*hwv1alpha1.Partition{child, standalone} {
				Expect(api.Create(ctx, p)).To(Succeed())
				tenant.eventuallyPartition(ctx, p.Name, hwv1alpha1.PartitionAccepted, metav1.ConditionFalse, reason)
				Expect(tenant.getPartition(ctx, p.Name).Status).To(And(HaveField("Leader", BeNil()), HaveField("Config", BeEmpty()), HaveField("ClusterID", BeEmpty())))
			}
			forgeStatus(ctx, standalone, func(p *hwv1alpha1.Partition) {
				p.Status.Origin, p.Status.TopicID, p.Status.OwnedPartitions = hwv1alpha1.OriginCreated, f.cluster.TopicID("shop.legacy").String(), ptr(int32(1))
			})
			deleteAndWait(ctx, standalone)
			deleteAndWait(ctx, t)
		}
		Expect(f.topicRequests()).To(Equal(requests))

		By("not keeping the administrator from deleting the topic")
		rejectedTopic(ctx, shop.topic("orders", 1), hwv1alpha1.ReasonOutsideGrant)
		deleteAndWait(ctx, own)
		Expect(f.hasKafkaTopic("orders")).To(BeFalse())
	})

	It("stays within the limits, also when many are created together", func(ctx SpecContext) {
		f.grant(ctx, shop.entry(func(e *hwv1alpha1.Tenant) { e.Topics.MaxReplicationFactor = ptr(int32(2)) }))
		twoReplicas := func(s *hwv1alpha1.TopicSpec) { s.ReplicationFactor = ptr(int32(2)) }
		catchUp := f.cluster.Lag()
		for i := range 4 {
			Expect(api.Create(ctx, shop.topic(fmt.Sprint("shop.t", i), 2, twoReplicas))).To(Succeed())
		}
		Eventually(func() []hwv1alpha1.Topic { return shop.topics(ctx, operator) }).Should(And(HaveLen(4), HaveEach(HaveField("Status.Origin", hwv1alpha1.OriginCreated))))
		catchUp()
		byReason := map[string][]*hwv1alpha1.Topic{}
		Eventually(func() map[string][]*hwv1alpha1.Topic {
			clear(byReason)
			for _, t := range shop.topics(ctx, api) {
				reason := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicAccepted).Reason
				byReason[reason] = append(byReason[reason], &t)
			}
			return byReason
		}).Should(And(HaveKeyWithValue(hwv1alpha1.ReasonAccepted, HaveLen(2)), HaveKeyWithValue(hwv1alpha1.ReasonOutsideGrant, HaveLen(2))))
		requests, t := f.topicRequests(), byReason[hwv1alpha1.ReasonAccepted][0]

		By("rejecting growth, which can then be reverted")
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.Partitions = 3 })
		Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonOutsideGrant)).To(ContainSubstring("have 4 of this namespace's 4 partitions"))
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.Partitions = 2 })
		eventuallyApplied(ctx, t)

		By("not applying a replication factor that is written to the Topic and to its Partition")
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.ReplicationFactor = ptr(int32(3)) })
		Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonOutsideGrant)).To(HavePrefix("spec.replicationFactor"))
		p := &childrenOf(ctx, t)[0]
		change(ctx, p, func(p *hwv1alpha1.Partition) { p.Spec = t.PartitionSpec(0) })
		generation := shop.getPartition(ctx, p.Name).Generation
		Eventually(func() int64 { return shop.getPartition(ctx, p.Name).Status.ObservedGeneration }).Should(Equal(generation))
		Expect(f.topicRequests()).To(Equal(requests))
	})

	DescribeTable("keeps its records when it is deleted after its grant", func(ctx SpecContext, edit func(*hwv1alpha1.Tenant)) {
		f.grant(ctx, shop.entry())
		t := createTopic(ctx, shop.topic("shop.orders", 1, deletes))
		// The operator's cache need not have the change yet.
		change(ctx, f.getSet(ctx), func(rs *hwv1alpha1.ReplicaSet) { edit(&(*rs.Spec.Tenants)[0]) })
		deleteAndWait(ctx, t)
		Expect(f.hasKafkaTopic("shop.orders")).To(BeTrue())
	},
		Entry("was withdrawn", func(e *hwv1alpha1.Tenant) { e.Namespace = "another" }),
		Entry("got a longer prefix", func(e *hwv1alpha1.Tenant) { e.Prefix = "shop.eu." }),
		Entry("lost Topics", func(e *hwv1alpha1.Tenant) { e.Topics = nil }),
		Entry("got a lower limit", func(e *hwv1alpha1.Tenant) { e.Topics.MaxReplicationFactor = ptr(int32(1)) }),
	)

	It("yields to the ReplicaSet's namespace, and takes over from it with the records", func(ctx SpecContext) {
		f.grant(ctx, shop.entry())
		own := createTopic(ctx, f.newTopic("secret-name", 1, withRetention("1h"), deletes, func(s *hwv1alpha1.TopicSpec) { s.Topic = "shop.orders" }))
		t := shop.topic("shop.orders", 1, withRetention("2h"))
		Expect(rejectedTopic(ctx, t, hwv1alpha1.ReasonAlreadyClaimed)).NotTo(ContainSubstring(own.Name))
		id := own.Status.TopicID
		deleteAndWait(ctx, own)
		eventuallyApplied(ctx, t)
		Expect(t.Status).To(And(HaveField("Origin", hwv1alpha1.OriginAdopted), HaveField("TopicID", id)))
		Expect(retention("shop.orders")).To(Equal("7200000"))

		own = createTopic(ctx, f.newTopic("shop.orders", 1, withRetention("3h")))
		eventuallyRejected(ctx, t, hwv1alpha1.ReasonAlreadyClaimed)
		shop.eventuallyPartition(ctx, "shop.orders-0", hwv1alpha1.PartitionAccepted, metav1.ConditionFalse, hwv1alpha1.ReasonAlreadyClaimed)
		Eventually(retention).WithArguments("shop.orders").Should(Equal("10800000"))
		deleteAndWait(ctx, own)
		eventuallyApplied(ctx, t)
		Eventually(retention).WithArguments("shop.orders").Should(Equal("7200000"))
	})

	It("recovers after a rollback has dropped its namespace", func(ctx SpecContext) {
		f.grant(ctx, shop.entry())
		f.cluster.MakeTopic(cluster.NewTopic{Name: "shop.orders", Partitions: 1, ReplicationFactor: 3})
		t, id := shop.newTopic("shop.orders", 1), f.cluster.TopicID("shop.orders").String()
		rejectedTopic(ctx, t, hwv1alpha1.ReasonReplicaSetNotFound)
		forgeStatus(ctx, t, func(t *hwv1alpha1.Topic) {
			t.Status.Origin, t.Status.TopicID, t.Status.Partitions = hwv1alpha1.OriginCreated, id, 1
		})
		Eventually(childrenOf).WithArguments(ctx, t).Should(HaveLen(1))
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.ReplicaSetRef.Namespace = f.namespace })
		eventuallyApplied(ctx, t)
		Expect(t.Status).To(And(HaveField("Origin", hwv1alpha1.OriginCreated), HaveField("TopicID", id)))
	})
})

var _ = Describe("A tenant's User", func() {
	var f *fixture
	var shop tenantFixture
	users := func(e *hwv1alpha1.Tenant) { e.Users = &hwv1alpha1.TenantUsers{MaxUsers: 2, ProducerByteRate: "1Mi"} }
	reads := func(topics ...string) func(*hwv1alpha1.UserSpec) {
		return func(s *hwv1alpha1.UserSpec) {
			s.ACLs = nil
			for _, topic := range topics {
				s.ACLs = append(s.ACLs, hwv1alpha1.ACLRule{
					Resource: hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceTopic, Name: topic}, Operations: []hwv1alpha1.ACLOperation{hwv1alpha1.OperationRead},
				})
			}
		}
	}
	rejected := func(ctx context.Context, u *hwv1alpha1.User, reason string) (message string) {
		GinkgoHelper()
		return meta.FindStatusCondition(eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, reason).Status.Conditions, hwv1alpha1.UserAccepted).Message
	}
	BeforeEach(func(ctx SpecContext) {
		f = newFixture(ctx)
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Replicas, rs.Spec.Quorum.Voters, rs.Spec.TLS = 1, 1, &hwv1alpha1.TLSSpec{}
			rs.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{SuperUsers: []string{"User:shop.root"}}
			rs.Spec.Listeners = &[]hwv1alpha1.Listener{{Name: "all", Port: 9096, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512}}}
		})
		shop = f.newTenant(ctx, "shop")
		f.grant(ctx, shop.entry(users))
	})

	It("has a Secret in its namespace, and has access exactly as long as the grant", core, func(ctx SpecContext) {
		reserved := specs.ClusterCASecretName(f.getSet(ctx))
		u := eventuallyGranted(ctx, shop.user(ctx, "shop.app", func(s *hwv1alpha1.UserSpec) { s.Secret = &hwv1alpha1.UserSecret{Name: hwv1alpha1.ObjectName(reserved)} }))
		secret := shop.userSecret(ctx, reserved)
		Expect(string(secret.Data[hwv1alpha1.UserKeyCA])).To(HavePrefix("-----BEGIN CERTIFICATE"))
		Expect(fmt.Sprintf("%s", secret.Data)).NotTo(ContainSubstring("PRIVATE KEY"))
		Expect(f.aclsOf("User:shop.app")).To(Equal([]string{"grant", "shop.app"}))
		Expect(f.cluster.Image().QuotasOf([]metadata.QuotaEntity{{EntityType: "user", EntityName: ptr("shop.app")}})).To(ConsistOf(HaveField("Value", float64(1<<20))))

		f.grant(ctx)
		rejected(ctx, u, hwv1alpha1.ReasonReplicaSetNotFound)
		Expect(u.Finalizers).To(BeEmpty())
		Eventually(f.aclsOf).WithArguments("User:shop.app").Should(BeEmpty())
		Expect(f.credentialOf("shop.app")).To(BeNil())
		Eventually(f.events).WithArguments(ctx, hwv1alpha1.KindReplicaSet, "logs", hwv1alpha1.EventAccessRevoked).Should(ConsistOf(ContainSubstring(shop.namespace + "/shop.app")))

		f.grant(ctx, shop.entry(users))
		eventuallyGranted(ctx, u)
		Expect(f.credentialOf("shop.app")).NotTo(BeNil())
		Expect(shop.userSecret(ctx, reserved).Data).To(Equal(secret.Data))

		By("letting it go during an outage, and ending its access afterwards")
		f.cluster.Lose(cluster.Disconnected, time.Now())
		f.grant(ctx)
		deleteUser(ctx, u)
		f.cluster.Follow(0, 2)
		Eventually(f.aclsOf).WithArguments("User:shop.app").Should(BeEmpty())
	})

	It("reads another namespace's topic exactly as long as that is shared", func(ctx SpecContext) {
		u := shop.user(ctx, "shop.app", reads("rates", "shop.own"))
		Expect(rejected(ctx, u, hwv1alpha1.ReasonOutsideGrant)).To(ContainSubstring("spec.readers"))
		rates := f.newTopic("rates", 1, func(s *hwv1alpha1.TopicSpec) {
			s.ReplicationFactor, s.Readers = ptr(int32(1)), []hwv1alpha1.TopicReader{{Namespace: shop.namespace}}
		})
		Expect(api.Create(ctx, rates)).To(Succeed())
		Eventually(f.aclsOf).WithArguments("User:shop.app").Should(Equal([]string{"grant", "rates", "shop.own"}))
		eventuallyGranted(ctx, u)

		By("distrusting the stored ACLs as soon as the Topic is deleted during an outage")
		f.cluster.Lose(cluster.Disconnected, time.Now())
		Expect(api.Delete(ctx, rates)).To(Succeed())
		rejected(ctx, u, hwv1alpha1.ReasonOutsideGrant)
		Expect(u.Status.AccessDigest).To(BeEmpty())
		f.cluster.Follow(0, 2)
		Eventually(f.aclsOf).WithArguments("User:shop.app").Should(Equal([]string{"grant", "shop.own"}))
	})

	It("keeps its denials and hosts while it has no grant, and is within the grant that returns", func(ctx SpecContext) {
		u := eventuallyGranted(ctx, shop.user(ctx, "shop.app", reads("shop.a", "shop.denied"), func(s *hwv1alpha1.UserSpec) {
			s.ACLs[0].Host, s.ACLs[1].Permission = "192.0.2.1", hwv1alpha1.PermissionDeny
		}))
		change(ctx, u, func(u *hwv1alpha1.User) { u.Spec.ACLs[0].Host, u.Spec.ACLs[1].Permission = "", "" })
		f.grant(ctx)
		Eventually(f.aclsOf).WithArguments("User:shop.app").Should(Equal([]string{"hwhost_2_192.0.2.1_shop.a", "shop.denied"}))
		f.grant(ctx, shop.entry(users))
		Eventually(f.aclsOf).WithArguments("User:shop.app").Should(Equal([]string{"grant", "shop.a", "shop.denied"}))
		held := eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonOmissionHeld)
		Expect(held.Status.Conditions).To(ContainElement(HaveField("Message", And(ContainSubstring("host was 192.0.2.1"), ContainSubstring("permission was Deny")))))
	})

	It("applies its denials even if it is rejected from the start", core, func(ctx SpecContext) {
		intern := func(s *hwv1alpha1.UserSpec) {
			reads("shop.pay", "rates", "shop.own", "bank.pay")(s)
			s.Authentication.Type, s.ACLs[0].Permission, s.ACLs[3].Permission = hwv1alpha1.UserExternal, hwv1alpha1.PermissionDeny, hwv1alpha1.PermissionDeny
		}
		restricted := ConsistOf(HavePrefix("hwrejected_"+shop.namespace), "shop.pay")
		u := shop.user(ctx, "shop.intern", intern)
		rejected(ctx, u, hwv1alpha1.ReasonOutsideGrant)
		Expect(f.aclsOf(u.Principal())).To(restricted)

		By("ending them with the User")
		deleteUser(ctx, u)
		Expect(f.aclsOf(u.Principal())).To(BeEmpty())

		By("replacing them once the spec is corrected")
		u = shop.user(ctx, "shop.intern", intern)
		Eventually(f.aclsOf).WithArguments(u.Principal()).Should(restricted)
		change(ctx, u, func(u *hwv1alpha1.User) { reads("shop.own")(&u.Spec) })
		eventuallyGranted(ctx, u)
		Expect(f.aclsOf(u.Principal())).To(Equal([]string{"grant", "shop.own"}))
	})

	It("gains only the denials within its prefix from a spec outside the grant, and reports those that cannot be enforced", func(ctx SpecContext) {
		u := eventuallyGranted(ctx, shop.user(ctx, "shop.app", reads("shop.a")))
		change(ctx, u, func(u *hwv1alpha1.User) {
			reads("shop.a", "bank.a", "shop.denied", "shop.ranged")(&u.Spec)
			u.Spec.ACLs[2].Permission, u.Spec.ACLs[3].Permission = hwv1alpha1.PermissionDeny, hwv1alpha1.PermissionDeny
			u.Spec.ACLs[1].Permission, u.Spec.ACLs[3].Host = hwv1alpha1.PermissionDeny, "10.0.0.0/8"
		})
		Expect(rejected(ctx, u, hwv1alpha1.ReasonOutsideGrant)).To(MatchRegexp(`^spec.acls\[1\].*1 of its Deny ACLs cannot be enforced.*shop.ranged`))
		Expect(f.aclsOf("User:shop.app")).To(Equal([]string{"grant", "shop.a", "shop.denied"}))
	})

	It("gains nothing from a spec outside the grant, and loses what a narrower grant excludes", func(ctx SpecContext) {
		u := eventuallyGranted(ctx, shop.user(ctx, "shop.eu.app", reads("shop.a", "shop.b", "shop.eu.a")))
		credential := f.credentialOf("shop.eu.app")
		change(ctx, u, func(u *hwv1alpha1.User) { reads("shop.a", "shop.eu.a", "shop.eu.b", "*")(&u.Spec) })
		Expect(rejected(ctx, u, hwv1alpha1.ReasonOutsideGrant)).To(HavePrefix("spec.acls[3]"))
		Expect(f.aclsOf("User:shop.eu.app")).To(Equal([]string{"grant", "shop.a", "shop.eu.a"}))
		f.grant(ctx, shop.entry(users, func(e *hwv1alpha1.Tenant) { e.Prefix = "shop.eu." }))
		Eventually(f.aclsOf).WithArguments("User:shop.eu.app").Should(Equal([]string{"grant", "shop.eu.a"}))

		By("keeping its access while another grant overlaps, and giving that none")
		other := f.newTenant(ctx, "other")
		f.grant(ctx, other.entry(users), shop.entry(users, func(e *hwv1alpha1.Tenant) { e.Prefix = "shop.eu." }))
		Expect(rejected(ctx, other.user(ctx, "shop.eu.app"), hwv1alpha1.ReasonOutsideGrant)).NotTo(ContainSubstring(shop.namespace))
		Expect(f.aclsOf("User:shop.eu.app")).To(Equal([]string{"grant", "shop.eu.a"}))
		Expect(f.credentialOf("shop.eu.app")).To(BeIdenticalTo(credential))
		Expect(f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionTrue, hwv1alpha1.ReasonSpecNotApplied).Message).To(ContainSubstring("overlaps"))
	})

	It("loses what a narrower grant excludes, even if the operator cannot write to its namespace", func(ctx SpecContext) {
		f.grant(ctx, shop.entry(users, func(e *hwv1alpha1.Tenant) { e.Users.TopicAdmin, e.Users.ProducerByteRate = true, "2Mi" }))
		u := eventuallyGranted(ctx, shop.user(ctx, "shop.eu.app", reads("shop.a", "shop.eu.a", "shop.eu.b"), func(s *hwv1alpha1.UserSpec) {
			s.ACLs[2].Operations = []hwv1alpha1.ACLOperation{hwv1alpha1.OperationCreate}
		}))
		// The operator restores the finalizer before it applies a User, unless a policy rejects that.
		probe := &hwv1alpha1.User{ObjectMeta: metav1.ObjectMeta{Namespace: u.Namespace, Name: "probe", Finalizers: u.Finalizers}, Spec: u.Spec}
		shop.denyUnless(ctx, "!has(object.metadata.finalizers)", metav1.StatusReasonInvalid, "hwusers", probe)
		change(ctx, u, func(u *hwv1alpha1.User) { u.Finalizers = nil })
		f.grant(ctx, shop.entry(users, func(e *hwv1alpha1.Tenant) { e.Prefix = "shop.eu." }))
		Eventually(f.aclsOf).WithArguments("User:shop.eu.app").Should(Equal([]string{"grant", "shop.eu.a"}))
		Eventually(f.events).WithArguments(ctx, hwv1alpha1.KindReplicaSet, "logs", hwv1alpha1.EventAccessRevoked).Should(ConsistOf(ContainSubstring("beyond the grant")))
		Expect(f.cluster.Image().QuotasOf([]metadata.QuotaEntity{{EntityType: "user", EntityName: ptr(u.Name)}})).To(ConsistOf(HaveField("Value", float64(1<<20))))
	})

	It("takes over no principal of the administrator", func(ctx SpecContext) {
		rejected(ctx, shop.user(ctx, "shop.root"), hwv1alpha1.ReasonOutsideGrant)
		legacy := metadata.AccessControlEntryRecord{ResourceType: 2, ResourceName: "*", PatternType: 3, Principal: "User:shop.legacy", Host: "*", Operation: 3, PermissionType: 3}
		Expect(f.cluster.Access().CreateACLs(ctx, []metadata.AccessControlEntryRecord{legacy})).To(Succeed())
		Expect(rejected(ctx, shop.user(ctx, "shop.legacy"), hwv1alpha1.ReasonOutsideGrant)).To(ContainSubstring(`existing ACL ALLOW READ on TOPIC "*"`))
		Expect(f.aclsOf("User:shop.legacy")).To(Equal([]string{"*"}))
		Expect(f.credentialOf("shop.legacy")).To(BeNil())

		By("yielding to a younger User in the ReplicaSet's namespace, and following it only once its ACLs are gone")
		u := eventuallyGranted(ctx, shop.user(ctx, "shop.app"))
		credential := f.credentialOf("shop.app")
		own := eventuallyGranted(ctx, f.createUser(ctx, "secret-name", reads("*"), func(s *hwv1alpha1.UserSpec) { s.Username = "shop.app" }))
		Expect(rejected(ctx, u, hwv1alpha1.ReasonAlreadyClaimed)).NotTo(ContainSubstring(own.Name))
		Expect(f.aclsOf("User:shop.app")).To(Equal([]string{"*", "grant"}))
		Expect(f.credentialOf("shop.app")).NotTo(BeIdenticalTo(credential))
		deleteUser(ctx, own)
		eventuallyGranted(ctx, u)
		Expect(f.aclsOf("User:shop.app")).To(Equal([]string{"grant", "shop.app"}))
		Expect(f.events(ctx, hwv1alpha1.KindUser, own.Name, hwv1alpha1.EventAccessRevoked)).To(HaveLen(1))

		By("waiting until no pod has the principal as a super user")
		change(ctx, f.getSet(ctx), func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Paused, rs.Spec.Authorization.SuperUsers = true, nil })
		root := &hwv1alpha1.User{ObjectMeta: metav1.ObjectMeta{Namespace: shop.namespace, Name: "shop.root"}}
		Expect(rejected(ctx, root, hwv1alpha1.ReasonPending)).To(ContainSubstring("rolling update"))
		Expect(f.credentialOf("shop.root")).To(BeNil())
	})

	It("is limited in number, also when many are created together", func(ctx SpecContext) {
		for i := range 6 {
			shop.user(ctx, fmt.Sprint("shop.u", i))
		}
		reasons := func() map[string]int {
			var list hwv1alpha1.UserList
			Expect(api.List(ctx, &list, client.InNamespace(shop.namespace))).To(Succeed())
			counts := map[string]int{}
			for _, u := range list.Items {
				if c := meta.FindStatusCondition(u.Status.Conditions, hwv1alpha1.UserAccepted); c != nil {
					counts[c.Reason]++
				}
			}
			return counts
		}
		Eventually(reasons).Should(Equal(map[string]int{hwv1alpha1.ReasonAccepted: 2, hwv1alpha1.ReasonOutsideGrant: 4}))
		f.grant(ctx, shop.entry(users, func(e *hwv1alpha1.Tenant) { e.Users.MaxUsers = 3 }))
		Eventually(reasons).Should(Equal(map[string]int{hwv1alpha1.ReasonAccepted: 3, hwv1alpha1.ReasonOutsideGrant: 3}))
	})
})
