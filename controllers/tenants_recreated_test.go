package controllers_test

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// recreateNamespace replaces a namespace, and returns the new UID. The caller deletes its objects, as the namespace controller would.
func recreateNamespace(ctx context.Context, name string) types.UID {
	GinkgoHelper()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}
	Expect(api.Delete(ctx, namespace)).To(Succeed())
	Expect(api.Get(ctx, client.ObjectKeyFromObject(namespace), namespace)).To(Succeed())
	namespace.Spec.Finalizers = nil
	Expect(api.SubResource("finalize").Update(ctx, namespace)).To(Succeed())
	Eventually(func() error {
		namespace = &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}
		return api.Create(ctx, namespace)
	}).Should(Succeed())
	Eventually(func() error { // Admission may still have the terminating namespace in its cache.
		return api.Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: name, Name: "probe"}}, client.DryRunAll)
	}).Should(Succeed())
	return namespace.UID
}

var _ = Describe("A tenant's recreated namespace", func() {
	var f *fixture
	var shop tenantFixture
	var uid types.UID
	users := func(e *hwv1alpha1.Tenant) { e.Users = &hwv1alpha1.TenantUsers{MaxUsers: 2} }
	single := func(s *hwv1alpha1.TopicSpec) { s.ReplicationFactor = ptr(int32(1)) }
	secured := func(rs *hwv1alpha1.ReplicaSet) {
		rs.Spec.ClientAccess, rs.Spec.Replicas, rs.Spec.Quorum.Voters = "", 1, 1
		rs.Spec.TieredStorage, rs.Spec.Tenants = newBucket(), &[]hwv1alpha1.Tenant{shop.entry(users)}
	}
	expectSuspended := func(ctx context.Context) {
		GinkgoHelper()
		problem := f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionTrue, hwv1alpha1.ReasonOutsideGrant)
		f.eventuallySet(ctx, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)
		Expect(problem.Message).To(ContainSubstring("namespaceUID: %s", uid))
	}
	BeforeEach(func(ctx SpecContext) {
		f = newTopicFixture(ctx)
		shop = f.newTenant(ctx, "shop")
		f.start(ctx, secured)
		deleteAndWait(ctx, createTopic(ctx, shop.topic("shop.kept", 1, single)))
		deleteUser(ctx, eventuallyGranted(ctx, shop.user(ctx, "shop.first")))
		Expect(api.DeleteAllOf(ctx, &hwv1alpha1.Partition{}, client.InNamespace(shop.namespace))).To(Succeed())
		uid = recreateNamespace(ctx, shop.namespace)
	})

	It("has no access until the administrator confirms its grant", core, func(ctx SpecContext) {
		calls := f.cluster.Calls()
		u := shop.user(ctx, "shop.second")
		kept := shop.topic("shop.kept", 1, single, withRetention("1s"))
		undo := shop.topic("shop.gone", 1, single, func(s *hwv1alpha1.TopicSpec) { s.Restore = &hwv1alpha1.TopicRestore{} })
		for _, t := range []*hwv1alpha1.Topic{kept, undo} {
			Expect(api.Create(ctx, t)).To(Succeed())
		}
		for _, t := range []*hwv1alpha1.Topic{kept, undo} {
			Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonReplicaSetNotFound)).To(ContainSubstring("recreated"))
		}
		eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonReplicaSetNotFound)
		expectSuspended(ctx)
		Expect(f.cluster.Calls()[len(calls):]).NotTo(ContainElement(ContainSubstring("shop.")))
		Expect(f.aclsOf(u.Principal())).To(BeEmpty())
		_, requested := f.cluster.TopicRestore("shop.gone")
		Expect(requested).To(BeFalse())

		f.grant(ctx, shop.entry(users, func(e *hwv1alpha1.Tenant) { e.NamespaceUID = string(uid) }))
		eventuallyGranted(ctx, u)
		eventuallyApplied(ctx, kept)

		By("keeping the grant without the confirmation")
		f.grant(ctx, shop.entry(users))
		eventuallyGranted(ctx, shop.user(ctx, "shop.third"))
		deleteAndWait(ctx, undo)
	})

	Context("with a topic that was shared with its predecessor", func() {
		var rates *hwv1alpha1.Topic
		readRates := func(s *hwv1alpha1.UserSpec) {
			s.ACLs = []hwv1alpha1.ACLRule{{
				Resource: hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceTopic, Name: "rates"}, Operations: []hwv1alpha1.ACLOperation{hwv1alpha1.OperationRead},
			}}
		}
		confirmed := func(e *hwv1alpha1.Tenant) { e.NamespaceUID = string(uid) }
		BeforeEach(func(ctx SpecContext) {
			rates = createTopic(ctx, f.newTopic("rates", 1, single, func(s *hwv1alpha1.TopicSpec) {
				s.Readers = []hwv1alpha1.TopicReader{{Namespace: shop.namespace}}
			}))
		})

		It("reads it as the same tenant", func(ctx SpecContext) {
			u := shop.user(ctx, "shop.reader", readRates)
			f.grant(ctx, shop.entry(users, confirmed))
			eventuallyGranted(ctx, u)
			Expect(f.aclsOf(u.Principal())).To(ConsistOf("grant", "rates"))
		})

		It("reads it as another tenant only once the owner names its UID", core, func(ctx SpecContext) {
			ads := func(e *hwv1alpha1.Tenant) { e.Prefix = "ads." }
			f.grant(ctx)
			u := shop.user(ctx, "ads.reader", readRates)
			f.grant(ctx, shop.entry(users, ads))
			expectSuspended(ctx)
			f.grant(ctx, shop.entry(users, ads, confirmed))
			rejected := eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonOutsideGrant)
			Expect(rejected.Status.Conditions).To(ContainElement(HaveField("Message", ContainSubstring("namespaceUID: %s} to spec.readers", uid))))
			Expect(f.aclsOf(u.Principal())).To(BeEmpty())

			change(ctx, rates, func(t *hwv1alpha1.Topic) { t.Spec.Readers[0].NamespaceUID = string(uid) })
			eventuallyGranted(ctx, u)
			Expect(f.aclsOf(u.Principal())).To(ConsistOf("grant", "rates"))
		})
	})

	It("gains no access from a ReplicaSet that is recreated on its volumes", func(ctx SpecContext) {
		f.deleteSet(ctx)
		for _, child := range f.children(ctx) {
			change(ctx, child, func(o client.Object) { o.SetOwnerReferences(nil) })
		}
		u := shop.user(ctx, "shop.second")
		Expect(api.Create(ctx, f.set(secured))).To(Succeed())
		expectSuspended(ctx)
		f.reconcilePrincipal(u.Principal())
		eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonReplicaSetNotFound)
		Expect(f.aclsOf(u.Principal())).To(BeEmpty())
	})
})

var _ = Describe("A tenant of an earlier release", func() {
	It("keeps its access while the operator identifies its namespace", func(ctx SpecContext) {
		f := newFixture(ctx)
		shop := f.newTenant(ctx, "shop")
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.ClientAccess, rs.Spec.Replicas, rs.Spec.Quorum.Voters = "", 1, 1
		})
		f.grant(ctx, shop.entry(func(e *hwv1alpha1.Tenant) { e.Users = &hwv1alpha1.TenantUsers{MaxUsers: 1} }))
		u := eventuallyGranted(ctx, shop.user(ctx, "shop.app"))
		bound, credential := f.getSet(ctx).Status.Tenants, f.credentialOf(u.Name)
		Expect(bound).To(HaveLen(1))
		Expect(api.Status().Patch(ctx, f.getSet(ctx), client.RawPatch(types.MergePatchType, []byte(`{"status": {"tenants": null}}`)))).To(Succeed())
		Eventually(func() []hwv1alpha1.TenantStatus { return f.getSet(ctx).Status.Tenants }).Should(Equal(bound))
		f.reconcilePrincipal(u.Principal())
		Expect(f.credentialOf(u.Name)).To(BeIdenticalTo(credential))
	})
})
