package controllers_test

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
)

// startEarlierRelease starts a cluster with 1 broker and 1 voter, as 0.4.0 does for the shortest manifest.
func (f *fixture) startEarlierRelease(ctx context.Context) *hwv1alpha1.ReplicaSet {
	GinkgoHelper()
	rs := f.set(func(rs *hwv1alpha1.ReplicaSet) {
		rs.Spec.Replicas, rs.Spec.Quorum.Voters, rs.Spec.Hibernate = 1, 1, true
	})
	Expect(api.Create(ctx, rs)).To(Succeed())
	f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonHibernated)
	Expect(api.Status().Patch(ctx, rs, client.RawPatch(types.MergePatchType, []byte(`{"status": {"tls": null}}`)))).To(Succeed())
	f.settle(ctx)
	Expect(api.DeleteAllOf(ctx, &corev1.Secret{}, client.InNamespace(f.namespace))).To(Succeed())
	f.edit(ctx, func(s *spec) { s.Hibernate = false })
	f.eventuallyPods(ctx, specs.Nodes(omission.InForce(rs)))
	f.ready(ctx)
	f.register(ctx, rs)
	f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
	return f.getSet(ctx)
}

func (f *fixture) stages(ctx context.Context) (stages []hwv1alpha1.TLSStage) {
	GinkgoHelper()
	for _, pod := range f.pods(ctx) {
		stages = append(stages, specs.StageOf(&pod))
	}
	return stages
}

var _ = Describe("The client access of a ReplicaSet", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })
	admin := func(ctx context.Context) (*hwv1alpha1.User, error) {
		u := &hwv1alpha1.User{}
		return u, api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-admin"}, u)
	}
	shortest := func(rs *hwv1alpha1.ReplicaSet) {
		rs.Spec.ClientAccess, rs.Spec.Replicas, rs.Spec.Quorum.Voters = "", 1, 1
	}
	scram := []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512}

	It("is closed by default, with an admin User", core, func(ctx SpecContext) {
		rs := f.start(ctx, shortest)
		Expect(rs.Status.ClientAccess).To(Equal(hwv1alpha1.ClientAccessAuthenticated))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetSecured, metav1.ConditionTrue, hwv1alpha1.ReasonFullySecured)
		broker := f.pods(ctx)["logs-0"]
		Expect(specs.ServedListeners(&broker)).To(ConsistOf(specs.ServedListener{Port: 9096, TLS: true, Authentication: scram}))
		Expect(specs.AuthorizationOf(&broker)).To(Equal(hwv1alpha1.AuthorizationEnforce))
		Expect(f.stages(ctx)).To(HaveEach(hwv1alpha1.TLSRequire))
		Eventually(ctx, admin).Should(HaveField("Status.Listener", "tls"))
		var secret corev1.Secret
		Expect(api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-admin"}, &secret)).To(Succeed())
		Expect(string(secret.Data[hwv1alpha1.UserKeyKcatConfig])).To(ContainSubstring("security.protocol=SASL_SSL"))

		By("keeping an admin User that its owner has narrowed")
		u, err := admin(ctx)
		Expect(err).NotTo(HaveOccurred())
		change(ctx, u, func(u *hwv1alpha1.User) { u.Spec.ACLs = u.Spec.ACLs[:1] })
		Eventually(ctx, admin).Should(HaveField("OwnerReferences", BeEmpty()), "it must outlive the ReplicaSet")
		Expect(admin(ctx)).To(HaveField("Spec.ACLs", HaveLen(1)))

		By("recreating a deleted one")
		Expect(api.Delete(ctx, u)).To(Succeed())
		Eventually(ctx, admin).Should(And(HaveField("UID", Not(Equal(u.UID))), HaveField("Spec.ACLs", HaveLen(4))))
	})

	It("closes again when the commit that opened it is reverted", core, func(ctx SpecContext) {
		f.start(ctx, shortest)
		// Hibernation replaces the only broker without a rolling update.
		restartWith := func(access hwv1alpha1.ClientAccess) *corev1.Pod {
			f.edit(ctx, func(s *spec) { s.ClientAccess, s.Hibernate = access, true })
			Eventually(ctx, f.pods).Should(BeEmpty())
			f.edit(ctx, func(s *spec) { s.Hibernate = false })
			Eventually(ctx, f.pods).Should(HaveKey("logs-0"))
			return new(f.pods(ctx)["logs-0"])
		}
		Expect(specs.ServedListeners(restartWith(hwv1alpha1.ClientAccessOpen))).To(ConsistOf(specs.ServedListener{Port: 9092}))

		broker := restartWith("")
		Expect(specs.ServedListeners(broker)).To(ConsistOf(specs.ServedListener{Port: 9096, TLS: true, Authentication: scram}))
		Expect(specs.AuthorizationOf(broker)).To(Equal(hwv1alpha1.AuthorizationEnforce))
		Eventually(ctx, f.getSet).Should(And(
			HaveField("Status.ClientAccess", hwv1alpha1.ClientAccessAuthenticated), HaveField("Status.Guarded.Held", BeEmpty())))
	})

	It("requires a login on a listener that names no authentication", func(ctx SpecContext) {
		rs := f.set(shortest)
		rs.Spec.Listeners = &[]hwv1alpha1.Listener{{Name: "outside", Port: 9097, Type: hwv1alpha1.ListenerLoadBalancer, TLS: true}}
		Expect(api.Create(ctx, rs)).To(Succeed())
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(rs)))
		broker := f.pods(ctx)["logs-0"]
		Expect(specs.ServedListeners(&broker)).To(ConsistOf(specs.ServedListener{Port: 9097, External: true, TLS: true, Authentication: scram}))
	})

	It("stays closed, with its held omissions, when it is upgraded again after a rollback", func(ctx SpecContext) {
		rs := f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			shortest(rs)
			rs.Spec.NetworkPolicy = &hwv1alpha1.NetworkPolicySpec{}
		})
		f.edit(ctx, func(s *spec) { s.NetworkPolicy = nil })
		held := HaveField("Status.Guarded.Held", ConsistOf("spec.networkPolicy"))
		Eventually(ctx, f.getSet).Should(held)
		replaced := f.replacedSince(ctx)

		By("labeling the PVCs as 0.5.0 does, and writing the status as 0.4.0 does")
		for _, node := range specs.Nodes(omission.InForce(rs)) {
			label := `{"metadata": {"labels": {"` + specs.LabelSecureDefaults + `": "` + string(rs.UID) + `"}}}`
			Expect(api.Patch(ctx, f.claim(ctx, node.ID), client.RawPatch(types.MergePatchType, []byte(label)))).To(Succeed())
		}
		erase := `{"status": {"clientAccess": null, "guarded": null, "conditions": null}}`
		Expect(api.Status().Patch(ctx, rs, client.RawPatch(types.MergePatchType, []byte(erase)))).To(Succeed())
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetSecured, metav1.ConditionTrue, hwv1alpha1.ReasonFullySecured)
		f.settle(ctx)
		Expect(f.getSet(ctx)).To(And(held,
			HaveField("Spec.ClientAccess", BeEmpty()), HaveField("Status.ClientAccess", hwv1alpha1.ClientAccessAuthenticated)))
		Expect(replaced()).To(BeEmpty())
	})

	It("stays open after an upgrade, and secures the nodes once they run this release", core, func(ctx SpecContext) {
		rs := f.startEarlierRelease(ctx)
		replaced := f.replacedSince(ctx)

		By("removing the field and its status, as in an object of 0.4.0; a hold keeps the cluster open in between")
		open := `{"apiVersion": "replication.highwater.dev/v1alpha1", "kind": "ReplicaSet", "metadata": {"name": "logs"}, "spec": {"clientAccess": "Open"}}`
		Expect(api.Patch(ctx, rs, client.RawPatch(types.ApplyPatchType, []byte(open)), client.FieldOwner(omission.UpgradeFieldOwner))).To(Succeed())
		Eventually(ctx, f.getSet).Should(HaveField("Status.Guarded.Settings", Not(ContainSubstring("openChosen"))))
		f.edit(ctx, func(s *spec) { s.ClientAccess = "" })
		Expect(api.Status().Patch(ctx, rs, client.RawPatch(types.MergePatchType, []byte(`{"status": {"clientAccess": null}}`)))).To(Succeed())
		Eventually(ctx, f.getSet).Should(And(
			HaveField("Spec.ClientAccess", hwv1alpha1.ClientAccessOpen), HaveField("Status.ClientAccess", hwv1alpha1.ClientAccessOpen)))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetSecured, metav1.ConditionFalse, hwv1alpha1.ReasonTLSDisabled)
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())
		_, err := admin(ctx)
		Expect(err).To(MatchError(apierrors.IsNotFound, "IsNotFound"))

		f.cluster.Upgrade(0, metadata.SupportedFeature{Name: metadata.FeatureFormat, MaxSupportedVersion: int16(release.Current)})
		Eventually(ctx, f.stages).Should(ConsistOf(hwv1alpha1.TLSOff, hwv1alpha1.TLSAccept))
		Expect(f.getSet(ctx).Spec.TLS).NotTo(BeNil())

		By("replacing the spec with the manifest, which never had the Open")
		f.edit(ctx, func(s *spec) { s.ClientAccess = "" })
		Eventually(ctx, f.getSet).Should(And(
			HaveField("Status.ClientAccess", hwv1alpha1.ClientAccessOpen), HaveField("Status.Guarded.Held", ConsistOf("spec.clientAccess"))))
	})
})
