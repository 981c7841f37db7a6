package operations

import (
	"cmp"
	"context"
	"fmt"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/test/e2e/cluster"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

func (f *lifecycleFixture) expectClaimsBound(ctx context.Context) {
	rs := f.ReplicaSet(ctx)
	for id, claim := range f.claims {
		Expect(claim.Status.Phase).To(Equal(corev1.ClaimBound), claim.Name)
		Expect(claim.OwnerReferences).To(BeEmpty(), "a retained PVC must not be garbage-collected")
		identity, ok := specs.ClaimIdentity(rs, claim)
		Expect(ok).To(BeTrueBecause("PVC %s should have an identity", claim.Name))
		Expect(identity.NodeID).To(Equal(id))
		Expect(identity.ClusterID.String()).To(Equal(rs.Status.ClusterID))
	}
}

func (f *lifecycleFixture) expectClaimsUnchanged(ctx context.Context) {
	for id, first := range f.claims {
		Expect(f.Claim(ctx, id)).To(And(
			HaveField("UID", first.UID),
			HaveField("Spec.VolumeName", first.Spec.VolumeName),
			HaveField("Annotations", HaveKeyWithValue(specs.AnnotationDirectoryID, first.Annotations[specs.AnnotationDirectoryID]))))
	}
}

// watchPermits records the format permit of each pod until stop is called.
func (f *lifecycleFixture) watchPermits(ctx context.Context) (stop func() map[string]string) {
	watcher := fw.Must(f.Client.Watch(ctx, &corev1.PodList{}, client.InNamespace(f.Namespace)))
	permits, done := map[string]string{}, make(chan struct{})
	go func() {
		defer close(done)
		for event := range watcher.ResultChan() {
			if pod, ok := event.Object.(*corev1.Pod); ok && pod.Annotations[specs.AnnotationFormatPermit] != "" {
				permits[pod.Name] = pod.Annotations[specs.AnnotationFormatPermit]
			}
		}
	}()
	return func() map[string]string {
		watcher.Stop()
		<-done
		return permits
	}
}

func (f *lifecycleFixture) expectPermitsWithdrawn(ctx context.Context) {
	for id, claim := range f.claims {
		Expect(f.permits).To(HaveKeyWithValue(fw.PodName(id), claim.Annotations[specs.AnnotationDirectoryID]))
	}
	Eventually(ctx, func(g Gomega) {
		for id, pod := range f.NodePods(ctx) {
			g.Expect(pod.Annotations).NotTo(HaveKey(specs.AnnotationFormatPermit), pod.Name)
			g.Expect(f.Claim(ctx, id)).To(HaveField("Annotations", HaveKeyWithValue(specs.AnnotationFormatted, "true")))
		}
	}).Should(Succeed())
}

// onVolume returns a pod that runs a client command on a node's volume.
func (f *lifecycleFixture) onVolume(id int32, host, command string) fw.ClientPod {
	return fw.ClientPod{
		Name: fmt.Sprintf("%s-%d", command, id), Args: []string{command, "/volume"}, Claim: f.claims[id].Name, Host: host, FSGroup: true,
	}
}

func (f *lifecycleFixture) expectVolumeGroup(ctx context.Context) {
	for id, pod := range f.NodePods(ctx) {
		stat := f.onVolume(id, pod.Spec.NodeName, "stat")
		stat.FSGroup = false
		Expect(f.RunClientPod(ctx, stat)).To(MatchRegexp(`^\d+ %d \d+ true$`, fw.PodUser), "uid, gid, mode and setgid for %s", pod.Name)
	}
}

// wipeVolumes empties the volumes of stopped nodes. If they restarted empty, a voter could vote twice in one epoch and
// a broker could lead with no records.
func (f *lifecycleFixture) wipeVolumes(ctx context.Context) {
	f.RequireOwnInstallation()
	f.scaleOperator(ctx, 0)
	pods := f.NodePods(ctx)
	for id, pod := range pods {
		f.DeletePod(ctx, pod)
		f.AwaitGone(ctx, pod)
		Expect(f.RunClientPod(ctx, f.onVolume(id, pod.Spec.NodeName, "wipe"))).NotTo(Equal("removed 0 entries"))
	}
	f.scaleOperator(ctx, 1)

	for id, old := range pods {
		f.AwaitReplaced(ctx, old)
		exitedWithVolumeLost := func(g Gomega) {
			pod, err := f.Pod(ctx, old.Name)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(pod.Status.ContainerStatuses).NotTo(BeEmpty())
			status := pod.Status.ContainerStatuses[0]
			exit := cmp.Or(status.State.Terminated, status.LastTerminationState.Terminated)
			g.Expect(exit).NotTo(BeNil())
			g.Expect(exit.ExitCode).To(BeEquivalentTo(specs.ExitBadVolume))
			g.Expect(exit.Message).To(HavePrefix(hwv1alpha1.ReasonVolumeLost))
			g.Expect(pod).NotTo(Satisfy(cluster.IsReady))
		}
		Eventually(ctx, exitedWithVolumeLost).Should(Succeed())
		Consistently(ctx, exitedWithVolumeLost).WithTimeout(10 * time.Second).Should(Succeed())
		Expect(f.RunClientPod(ctx, f.onVolume(id, old.Spec.NodeName, "list"))).NotTo(ContainSubstring("/meta.properties"))
	}
	Eventually(ctx, f.ReplicaSet).Should(fw.HaveFalse(hwv1alpha1.ReplicaSetReady).WithReason(hwv1alpha1.ReasonVolumeLost))
}
