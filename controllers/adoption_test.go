package controllers_test

import (
	"context"
	"maps"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
)

// children returns the objects that a ReplicaSet owns.
func (f *fixture) children(ctx context.Context) []client.Object {
	nodes := metav1.ObjectMeta{Namespace: f.namespace, Name: "logs-nodes"}
	all := []client.Object{
		&corev1.ConfigMap{ObjectMeta: nodes}, &policyv1.PodDisruptionBudget{ObjectMeta: nodes}, &corev1.Service{ObjectMeta: nodes},
		&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "logs-bootstrap"}},
	}
	for _, pod := range f.pods(ctx) {
		all = append(all, &pod)
	}
	var secrets corev1.SecretList
	Expect(api.List(ctx, &secrets, client.InNamespace(f.namespace), client.MatchingLabels{specs.LabelReplicaSet: "logs"})).To(Succeed())
	for _, secret := range secrets.Items {
		if owner := metav1.GetControllerOf(&secret); owner != nil && specs.IsReplicaSetReference(owner) {
			all = append(all, &secret)
		}
	}
	return append(all, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "logs-ca"}})
}

// deleteSet deletes the ReplicaSet and waits until the operator has seen that. Its children stay.
func (f *fixture) deleteSet(ctx context.Context) {
	GinkgoHelper()
	rs := f.getSet(ctx)
	Expect(api.Delete(ctx, rs)).To(Succeed())
	Eventually(func() bool { return apierrors.IsNotFound(api.Get(ctx, client.ObjectKeyFromObject(rs), rs)) }).Should(BeTrue())
	Eventually(f.cluster.Connections).Should(BeZero())
}

// collectGarbage stands in for the garbage collector.
func (f *fixture) collectGarbage(ctx context.Context) {
	GinkgoHelper()
	for _, child := range f.children(ctx) {
		Expect(api.Delete(ctx, child, client.GracePeriodSeconds(0))).To(Succeed())
	}
	f.settle(ctx)
}

// backUpAndRemoveClaim returns a copy of the PVC that has only its identity metadata, as early operator versions wrote it.
func (f *fixture) backUpAndRemoveClaim(ctx context.Context, id int32) *corev1.PersistentVolumeClaim {
	GinkgoHelper()
	pvc := f.claim(ctx, id)
	change(ctx, pvc, func(c *corev1.PersistentVolumeClaim) { c.Finalizers = nil })
	Expect(api.Delete(ctx, pvc)).To(Succeed())
	f.settle(ctx)
	maps.DeleteFunc(pvc.Annotations, func(key, _ string) bool {
		return !strings.HasPrefix(key, "replication.highwater.dev/") || key == specs.AnnotationNamespace
	})
	pvc.UID, pvc.ResourceVersion = "", ""
	return pvc
}

var _ = Describe("Retained volumes", func() {
	var f *fixture
	var former *hwv1alpha1.ReplicaSet
	BeforeEach(func(ctx SpecContext) {
		f = newFixture(ctx)
		former = f.start(ctx, nil)
	})
	adopt := func(rs *hwv1alpha1.ReplicaSet) {
		rs.Spec.Adopt = &hwv1alpha1.AdoptSpec{ClusterID: former.Status.ClusterID}
	}
	expectSameCluster := func(ctx SpecContext) {
		GinkgoHelper()
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(former)))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing)
		f.settle(ctx)
		rs := f.getSet(ctx)
		Expect(rs.Status.ClusterID).To(Equal(former.Status.ClusterID))
		for _, node := range former.Status.Nodes {
			pvc := f.claim(ctx, node.ID)
			Expect(directoryOf(pvc).String()).To(Equal(node.DirectoryID))
			Expect(pvc.Labels).To(HaveKeyWithValue(specs.LabelReplicaSetUID, string(rs.UID)))
			Expect(pvc.Annotations).To(HaveKeyWithValue("argocd.argoproj.io/sync-options", "Prune=false,Delete=false"))
			Expect(f.pods(ctx)[node.Pod].Annotations).NotTo(HaveKey(specs.AnnotationFormatPermit))
		}
	}

	It("are adopted by a re-applied ReplicaSet, and Partitions reattach", core, func(ctx SpecContext) {
		Expect(api.Create(ctx, f.partition("orders", nil))).To(Succeed())
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		before := f.getPartition(ctx, "orders").Status
		f.deleteSet(ctx)
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionAccepted, metav1.ConditionFalse, hwv1alpha1.ReasonReplicaSetNotFound)
		Expect(api.Create(ctx, f.set(nil))).To(Succeed())
		Expect(f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonStarting).Message).To(ContainSubstring("delete the previous"))
		f.collectGarbage(ctx)
		expectSameCluster(ctx)
		f.cluster.Follow(1000, 2)
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		Expect(f.getPartition(ctx, "orders").Status).To(And(HaveField("TopicID", before.TopicID), HaveField("ClusterID", before.ClusterID)))
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventVolumeAdopted)).To(HaveLen(6))
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventSpecNotApplied)).To(BeEmpty())
	})

	It("are adopted together with children that lost their owner", func(ctx SpecContext) {
		f.deleteSet(ctx)
		children := f.children(ctx)
		for _, child := range children {
			change(ctx, child, func(o client.Object) { o.SetOwnerReferences(nil) })
		}
		Expect(api.Create(ctx, f.set(nil))).To(Succeed())
		expectSameCluster(ctx)
		for _, child := range children {
			Expect(api.Get(ctx, client.ObjectKeyFromObject(child), child)).To(Succeed())
			Expect(specs.IsOwner(f.getSet(ctx), child)).To(BeTrue(), child.GetName())
		}
	})

	It("are awaited, not replaced, while a backup is restored", func(ctx SpecContext) {
		f.deleteSet(ctx)
		f.collectGarbage(ctx)
		f.cluster.StartOperator(func() { // The quorum has no leader until this returns.
			backup := map[int32]*corev1.PersistentVolumeClaim{}
			for _, node := range former.Status.Nodes {
				backup[node.ID] = f.backUpAndRemoveClaim(ctx, node.ID)
			}
			Expect(api.Create(ctx, f.set(adopt))).To(Succeed())
			f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonVolumeIdentityMismatch)
			Expect(api.Create(ctx, backup[0])).To(Succeed())
			f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonVolumeLost)
			Expect(api.Create(ctx, backup[1000])).To(Succeed())
			f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonStarting)
			for _, id := range []int32{1, 2, 1001, 1002} {
				Expect(api.Create(ctx, backup[id])).To(Succeed())
			}
			f.eventuallyPods(ctx, specs.Nodes(omission.InForce(former)))
		})
		expectSameCluster(ctx)
	})

	It("are completed for a new broker but not for one that the metadata knows", func(ctx SpecContext) {
		f.deleteSet(ctx)
		f.collectGarbage(ctx)
		f.backUpAndRemoveClaim(ctx, 2)
		Expect(api.Create(ctx, f.set(func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Replicas = 4 }))).To(Succeed())
		Expect(f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonVolumeLost).Message).To(ContainSubstring("data-logs-2"))
		f.settle(ctx)
		Expect(f.claim(ctx, 3).Annotations).To(HaveKeyWithValue(specs.AnnotationClusterID, former.Status.ClusterID))
		Expect(f.pods(ctx)).NotTo(HaveKey("logs-2"))
	})

	It("of two clusters are untouched until spec.adopt selects one", func(ctx SpecContext) {
		f.deleteSet(ctx)
		f.collectGarbage(ctx)
		other := specs.Claim(omission.InForce(former), specs.Node{ID: 7, Role: hwv1alpha1.RoleData}, specs.ClusterID("other"), specs.ClusterID("directory"), 0)
		Expect(api.Create(ctx, other)).To(Succeed())
		f.settle(ctx)
		Expect(api.Create(ctx, f.set(nil))).To(Succeed())
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonVolumeIdentityMismatch)
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventSpecNotApplied)).To(ConsistOf(ContainSubstring(former.Status.ClusterID)))
		Expect(f.claim(ctx, 0).Labels).To(HaveKeyWithValue(specs.LabelReplicaSetUID, string(former.UID)))
		change(ctx, f.getSet(ctx), adopt)
		expectSameCluster(ctx)
		Expect(f.claim(ctx, 7).ResourceVersion).To(Equal(other.ResourceVersion))
	})

	Context("after retention was set to Delete", func() {
		finalizers := func(ctx context.Context) []string { return f.getSet(ctx).Finalizers }
		BeforeEach(func(ctx SpecContext) {
			change(ctx, former, func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Storage.Retention = ptr(hwv1alpha1.VolumesDelete) })
			Eventually(finalizers).WithArguments(ctx).Should(HaveLen(1))
		})

		It("are deleted with the ReplicaSet", func(ctx SpecContext) {
			f.deleteSet(ctx)
			for _, node := range former.Status.Nodes {
				Expect(f.claim(ctx, node.ID).DeletionTimestamp).NotTo(BeNil())
			}
		})

		It("survive if the field is removed just before the deletion", func(ctx SpecContext) {
			change(ctx, former, func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Storage.Retention = nil })
			f.deleteSet(ctx)
			Expect(f.claim(ctx, 0)).To(And(HaveField("DeletionTimestamp", BeNil()), HaveField("OwnerReferences", BeEmpty())))
		})

		It("survive an orphaning deletion", func(ctx SpecContext) {
			Expect(api.Delete(ctx, former, client.PropagationPolicy(metav1.DeletePropagationOrphan))).To(Succeed())
			Eventually(finalizers).WithArguments(ctx).Should(ConsistOf(metav1.FinalizerOrphanDependents))
			Expect(f.claim(ctx, 0).DeletionTimestamp).To(BeNil())
		})
	})
})

var _ = DescribeTable("Retained volumes of a Combined cluster start their voters although the spec has fewer",
	func(ctx SpecContext, initial, last int) {
		voters := func(n int) func(*hwv1alpha1.ReplicaSet) {
			return func(rs *hwv1alpha1.ReplicaSet) {
				rs.Spec.Quorum.Mode, rs.Spec.Quorum.Voters = hwv1alpha1.QuorumCombined, int32(n)
			}
		}
		f := newFixture(ctx)
		change(ctx, f.start(ctx, voters(initial)), voters(last))
		former := f.getSet(ctx)
		role := specs.RoleOf(omission.InForce(former), 2)
		Eventually(func() hwv1alpha1.NodeRole { return f.getSet(ctx).Status.Nodes[2].Role }).Should(Equal(role))
		f.deleteSet(ctx)
		f.collectGarbage(ctx)
		f.cluster.StartOperator(func() { // The quorum has no leader until this returns.
			Expect(api.Create(ctx, f.set(voters(1)))).To(Succeed())
			f.eventuallyPods(ctx, specs.Nodes(omission.InForce(former)))
			for _, name := range []string{"logs-1", "logs-2"} {
				Expect(f.pods(ctx)[name].Labels).To(HaveKeyWithValue(specs.LabelRole, strings.ToLower(string(role))))
			}
		})
	},
	Entry("with the initial voters", 3, 3),
	Entry("with voters that were added", 1, 3),
	Entry("but not voters that were removed", 3, 1),
)
