package controllers_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

var _ = Describe("Overlapping disruptions", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })

	It("give a corrected image to the crashing pod first", func(ctx SpecContext) {
		f.start(ctx, nil)
		f.edit(ctx, func(s *spec) { s.Image = "example.com/bad:1" })
		f.podStatus(ctx, f.awaitNewPod(ctx, 1001), corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{
			Name: specs.ContainerName, RestartCount: 3, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
		}}})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollStalled, "pod logs-1001")

		f.edit(ctx, newImage)
		Expect(f.finishRoll(ctx)).To(Equal([]int32{1001, 1002, 0, 1, 2, 1000}))
	})

	It("do not rely on an in-sync broker whose pod is not ready", func(ctx SpecContext) {
		f.start(ctx, nil)
		f.topic("a", []int32{0, 1, 2})
		Eventually(minAvailable(ctx, f)).Should(Equal(5))
		// The node lifecycle controller changes only the condition when a kubelet stops reporting.
		f.podStatus(ctx, f.pods(ctx)["logs-2"], corev1.PodStatus{
			Phase:      corev1.PodRunning,
			Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse}},
			ContainerStatuses: []corev1.ContainerStatus{{
				Name: specs.ContainerName, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}},
			}},
		})
		Eventually(minAvailable(ctx, f)).Should(Equal(6))

		f.edit(ctx, brokersOnly)
		Expect(f.finishRoll(ctx)).To(Equal([]int32{2, 0, 1}))
	})

	It("replace two deleted PVCs one after the other", func(ctx SpecContext) {
		f.start(ctx, nil)
		f.topic("a", []int32{0, 1, 2})
		replaced := f.replacedSince(ctx)
		releaseFirst, releaseSecond := f.deleteClaim(ctx, 1), f.deleteClaim(ctx, 2)
		Eventually(replaced).Should(ConsistOf("logs-1"))
		f.cluster.ISR("a", 0, 0, 0, 2)
		releaseFirst()
		f.startPod(ctx, 1)
		f.settle(ctx)
		Expect(replaced()).To(ConsistOf("logs-1"))

		f.cluster.Join("a", 0, 1)
		Eventually(replaced).Should(ConsistOf("logs-1", "logs-2"))
		releaseSecond()
		Expect(f.finishRoll(ctx)).To(Equal([]int32{2}))
	})

	It("roll the other brokers while one keeps its pod and PVC for a slow evacuation", func(ctx SpecContext) {
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Replicas, rs.Spec.Storage.Retention = 4, ptr(hwv1alpha1.VolumesDelete)
		})
		f.topic("a", []int32{3, 0, 1})
		replaced := f.replacedSince(ctx)
		f.edit(ctx, func(s *spec) { s.Replicas = 3 })
		Eventually(f.replicasOf).WithArguments("a", int32(0)).Should(HaveLen(4))

		f.edit(ctx, brokersOnly)
		for id := range int32(3) {
			f.startPod(ctx, id)
		}
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonScalingDown, "waiting for the reassignment of partition a-0")
		Expect(replaced()).To(ConsistOf("logs-0", "logs-1", "logs-2"))
		Expect(f.claim(ctx, 3).DeletionTimestamp).To(BeNil())
		Expect(f.calls("unregister")).To(BeEmpty())

		f.reassignUntil(ctx, "a", hwv1alpha1.ReasonSettled)
		Expect(f.pods(ctx)).NotTo(HaveKey("logs-3"))
		Eventually(func() *metav1.Time { return f.claim(ctx, 3).DeletionTimestamp }).ShouldNot(BeNil())
	})

	It("recreate vanished pods with their identities and change no membership", func(ctx SpecContext) {
		before := f.start(ctx, nil)
		f.topic("a", []int32{0, 1, 2})
		f.cluster.Fence(1, true)
		for _, id := range []int32{1, 1001} {
			f.removePod(ctx, podName(id))
			container := f.awaitNewPod(ctx, id).Spec.Containers[0]
			Expect(append(container.Command, container.Args...)).To(ContainElement("--directory-id=" + directoryOf(f.claim(ctx, id)).String()))
		}
		f.settle(ctx)
		Expect(f.cluster.Calls()).To(BeEmpty())

		Expect(f.finishRoll(ctx)).To(ConsistOf(int32(1), int32(1001)))
		after := f.getSet(ctx)
		Expect(after.Generation).To(Equal(before.Generation))
		Expect(after.Status.Quorum.Voters).To(Equal(before.Status.Quorum.Voters))
		for i, node := range before.Status.Nodes {
			Expect(after.Status.Nodes[i].DirectoryID).To(Equal(node.DirectoryID))
		}
		Expect(f.replicasOf("a", 0)).To(Equal([]ident.NodeID{0, 1, 2}))
	})
})

var _ = Describe("The status during a rolling update", func() {
	It("is never settled at the new generation before the last pod has restarted", func(ctx SpecContext) {
		f := newFixture(ctx)
		rs := f.start(ctx, nil)
		updates, err := watching.Watch(ctx, &hwv1alpha1.ReplicaSetList{}, &client.ListOptions{
			Namespace: f.namespace, Raw: &metav1.ListOptions{ResourceVersion: rs.ResourceVersion},
		})
		Expect(err).NotTo(HaveOccurred())
		DeferCleanup(updates.Stop)

		f.edit(ctx, brokersOnly)
		f.startPod(ctx, 0)
		f.startPod(ctx, 1)
		f.awaitNewPod(ctx, 2)

		for last := f.getSet(ctx); rs.ResourceVersion != last.ResourceVersion; {
			var update watch.Event
			Eventually(updates.ResultChan()).Should(Receive(&update))
			rs = update.Object.(*hwv1alpha1.ReplicaSet)
			Expect(rs.Status.Conditions).To(HaveEach(HaveField("ObservedGeneration", rs.Status.ObservedGeneration)))
			if rs.Status.ObservedGeneration == last.Generation {
				Expect(meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetProgressing)).To(HaveField("Status", metav1.ConditionTrue))
			}
		}
		Expect(rs.Status.ObservedGeneration).To(Equal(rs.Generation))
	})
})
