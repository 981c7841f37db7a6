package controllers_test

import (
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/release"
)

var allNodes = []int32{0, 1, 2, 1000, 1001, 1002}

// runs sets the release that nodes report. The operator queries a voter again only for another container or spec.
func (f *fixture) runs(ctx SpecContext, version release.Version, ids ...int32) {
	var features []metadata.SupportedFeature
	for _, format := range release.Optional() {
		features = append(features, metadata.SupportedFeature{Name: format.Feature, MaxSupportedVersion: format.Level})
	}
	if version > release.Unversioned {
		features = append(features, metadata.SupportedFeature{Name: metadata.FeatureFormat, MaxSupportedVersion: int16(version)})
	}
	for _, id := range ids {
		if id >= 1000 {
			f.cluster.SetSupportedFeatures(fmt.Sprintf("%s:%d", specs.Host(f.getSet(ctx), id), specs.PortController), features...)
			continue
		}
		f.cluster.Commit(&metadata.RegisterBrokerRecord{
			BrokerID: ident.NodeID(id), BrokerEpoch: 1000, Features: features, LogDirs: []ident.UUID{directoryOf(f.claim(ctx, id))},
		})
	}
}

// startRelease starts a cluster without optional features whose nodes report a release.
func (f *fixture) startRelease(ctx SpecContext, version release.Version) {
	f.cluster.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)})
	if version > release.Unversioned {
		f.cluster.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureFormat, FeatureLevel: int16(release.Previous)})
	}
	f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Queues = &hwv1alpha1.QueuesSpec{} }) // A new cluster would enable them.
	f.edit(ctx, func(s *spec) { s.Queues = nil })
	f.switchRelease(ctx, version)
}

// switchRelease lets all nodes report a release, for which the voters' containers restart.
func (f *fixture) switchRelease(ctx SpecContext, version release.Version) {
	f.runs(ctx, version, allNodes...)
	for _, voter := range allNodes[3:] {
		pod := f.pods(ctx)[podName(voter)]
		restarted := corev1.ContainerStatus{Name: specs.ContainerName, Ready: true, RestartCount: int32(version)}
		f.podStatus(ctx, pod, corev1.PodStatus{Phase: running.Phase, Conditions: running.Conditions, ContainerStatuses: []corev1.ContainerStatus{restarted}})
	}
	f.settle(ctx)
}

func (f *fixture) imageProbe(ctx SpecContext) (*corev1.Pod, error) {
	pod := &corev1.Pod{}
	return pod, api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-image-probe"}, pod)
}

// endProbe waits for the probe of an image, and lets it exit.
func (f *fixture) endProbe(ctx SpecContext, image string, exitCode int32) {
	Eventually(ctx, f.imageProbe).Should(HaveField("Spec.Containers", ConsistOf(HaveField("Image", image))))
	pod, err := f.imageProbe(ctx)
	Expect(err).NotTo(HaveOccurred())
	f.podStatus(ctx, *pod, corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
		Name: specs.ContainerName, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: exitCode}},
	}}})
}

var _ = Describe("An upgrade", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })
	format := func(ctx SpecContext) *hwv1alpha1.FormatStatus { return f.getSet(ctx).Status.Format }
	finalized := HaveField("Version", int32(release.Current))
	// loseBroker deletes the pod of broker 0, and returns the container of its replacement.
	loseBroker := func(ctx SpecContext) corev1.Container {
		lost := f.pods(ctx)["logs-0"]
		Expect(api.Delete(ctx, &lost, client.GracePeriodSeconds(0))).To(Succeed())
		Eventually(ctx, f.pods).Should(HaveKeyWithValue("logs-0", HaveField("UID", Not(Equal(lost.UID)))))
		return f.pods(ctx)["logs-0"].Spec.Containers[0]
	}

	It("is finalized after the delay, which the spec can suspend", core, func(ctx SpecContext) {
		f.startRelease(ctx, release.Previous)
		f.switchRelease(ctx, release.Current)
		Eventually(ctx, format).Should(HaveField("FinalizesAt.Time", BeTemporally("~", time.Now().Add(24*time.Hour), time.Minute)))
		f.edit(ctx, func(s *spec) { s.FormatVersion = int32(release.Previous) })
		Eventually(ctx, format).Should(HaveField("FinalizesAt", BeNil()))
		f.edit(ctx, func(s *spec) { s.FormatVersion = 0 })
		Eventually(ctx, format).ShouldNot(HaveField("FinalizesAt", BeNil()))
		f.settle(ctx)
		Expect(f.calls("upgrade")).To(BeEmpty())

		due := client.RawPatch(types.MergePatchType, []byte(`{"status": {"format": {"finalizesAt": "2020-01-01T00:00:00Z"}}}`))
		Expect(api.Status().Patch(ctx, f.getSet(ctx), due)).To(Succeed())
		Eventually(ctx, format).Should(finalized)
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventUpgradeFinalized)).To(HaveLen(1))

		f.edit(ctx, func(s *spec) { s.FormatVersion = int32(release.Previous) })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "cannot be reverted")
	})

	It("that was never finalized gets the previous format unless the spec holds it, and admits no older image", func(ctx SpecContext) {
		f.startRelease(ctx, release.Unversioned)
		f.edit(ctx, func(s *spec) { s.FormatVersion = int32(release.Unversioned) })
		f.switchRelease(ctx, release.Previous)
		Eventually(ctx, format).Should(HaveField("Version", int32(release.Unversioned)))
		f.edit(ctx, func(s *spec) { s.Image = "highwater:old" })
		f.endProbe(ctx, "highwater:old", specs.ExitBadFlags)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollbackRefused, "image highwater:old has a release before 0.5.0")
		Expect(f.calls("upgrade")).To(BeEmpty())

		f.edit(ctx, func(s *spec) { s.Image, s.FormatVersion = "", 0 })
		Eventually(ctx, format).Should(Equal(&hwv1alpha1.FormatStatus{Version: int32(release.Previous)}))
	})

	It("is finalized on request, once every node runs the release", func(ctx SpecContext) {
		f.startRelease(ctx, release.Previous)
		f.runs(ctx, release.Current, 0, 1, 2, 1000, 1001)
		f.edit(ctx, func(s *spec) { s.FormatVersion = int32(release.Current) })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "nodes 1002 run a release before 0.6.0")
		f.switchRelease(ctx, release.Current)
		Eventually(ctx, format).Should(finalized)
	})

	It("refuses an old image once it is finalized, also for a lost pod, and rolls to a newer one", core, func(ctx SpecContext) {
		f.startRelease(ctx, release.Current)
		Eventually(ctx, format).Should(finalized)
		image, replaced := f.pods(ctx)["logs-0"].Spec.Containers[0].Image, f.replacedSince(ctx)
		f.edit(ctx, func(s *spec) { s.Image = "highwater:old" })
		f.endProbe(ctx, "highwater:old", specs.ExitBadFlags)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollbackRefused, "image highwater:old has a release before 0.6.0")
		f.eventuallySet(ctx, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())
		Expect(loseBroker(ctx)).To(And(HaveField("Image", image), HaveField("Command", ContainElement("--format-version=6"))))
		f.startPod(ctx, 0)

		f.edit(ctx, func(s *spec) { s.Image = "highwater:next" })
		f.endProbe(ctx, "highwater:next", 0)
		Expect(f.finishRoll(ctx)).To(ConsistOf(allNodes))
		Eventually(ctx, func(ctx SpecContext) error { _, err := f.imageProbe(ctx); return err }).Should(MatchError(apierrors.IsNotFound, "IsNotFound"))
	})

	It("proceeds without the probe if a quota has no room for it", func(ctx SpecContext) {
		f.startRelease(ctx, release.Current)
		Eventually(ctx, format).Should(finalized)
		full := corev1.ResourceList{corev1.ResourcePods: resource.MustParse("6")}
		quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "pods"}, Spec: corev1.ResourceQuotaSpec{Hard: full}}
		Expect(api.Create(ctx, quota)).To(Succeed())
		quota.Status = corev1.ResourceQuotaStatus{Hard: full, Used: full}
		Expect(api.Status().Update(ctx, quota)).To(Succeed())
		f.edit(ctx, newImage)
		Eventually(ctx, f.pods).ShouldNot(HaveKey("logs-1001"))
	})

	It("stalls at the first pod of a rollback by more than one release", func(ctx SpecContext) {
		f.startRelease(ctx, release.Previous)
		replaced := f.replacedSince(ctx)
		f.edit(ctx, newImage)
		f.endProbe(ctx, f.getSet(ctx).Spec.Image, 0) // The tag moves afterwards.
		f.awaitNewPod(ctx, 1001)
		f.runs(ctx, release.Previous-1, 1001)
		f.startPod(ctx, 1001)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollStalled, "pod logs-1001 runs a release before 0.5.0")
		f.settle(ctx)
		Expect(replaced()).To(ConsistOf("logs-1001"))

		f.edit(ctx, func(s *spec) { s.Image = "" })
		f.awaitNewPod(ctx, 1001)
		f.runs(ctx, release.Previous, 1001)
		Expect(f.finishRoll(ctx)).To(Equal([]int32{1001}))
	})

	It("by more than one release restarts no pod, and allows hibernation", func(ctx SpecContext) {
		f.startRelease(ctx, release.Previous-1)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonFullRestartRequired, "spec.hibernate to true")
		image, replaced := f.pods(ctx)["logs-0"].Spec.Containers[0].Image, f.replacedSince(ctx)
		f.edit(ctx, newImage)
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())
		Expect(loseBroker(ctx).Image).To(Equal(image))

		f.edit(ctx, func(s *spec) { s.Hibernate = true })
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonHibernated)
	})
})
