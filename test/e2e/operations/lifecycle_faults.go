package operations

import (
	"context"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/test/e2e/cluster"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// expectRecovery waits until the given pods are replaced on the same volumes and no record is missing.
func (f *lifecycleFixture) expectRecovery(ctx context.Context, replaced ...corev1.Pod) {
	for _, old := range replaced {
		f.AwaitReplaced(ctx, &old)
	}
	Eventually(ctx, f.Healthy).Should(Succeed())
	f.expectClaimsUnchanged(ctx)
	if f.Local == nil {
		f.expectNamesResolve(ctx)
	}
	f.expectServing(ctx)
}

func (f *lifecycleFixture) deleteBrokerPod(ctx context.Context) {
	pod := f.NodePods(ctx)[f.victim]
	f.DeletePod(ctx, pod)
	f.expectRecovery(ctx, *pod)
}

func (f *lifecycleFixture) nodesOnHost(ctx context.Context) []corev1.Pod {
	pods := f.ListPods(ctx, client.InNamespace(f.Namespace),
		client.MatchingLabels{specs.LabelReplicaSet: fw.ReplicaSetName}, client.MatchingFields{"spec.nodeName": f.host})
	Expect(pods).NotTo(BeEmpty(), "pods of the ReplicaSet on %s", f.host)
	return pods
}

// deleteHostPods includes the operator and, on a dedicated cluster, system pods such as DNS.
func (f *lifecycleFixture) deleteHostPods(ctx context.Context) {
	f.RequireOwnInstallation()
	nodes := f.nodesOnHost(ctx)
	for _, pod := range f.ListPods(ctx, client.MatchingFields{"spec.nodeName": f.host}) {
		if f.Dedicated() || pod.Namespace == f.Namespace || pod.Namespace == fw.SystemNamespace {
			f.DeletePod(ctx, &pod)
		}
	}
	f.expectRecovery(ctx, nodes...)
}

func (f *lifecycleFixture) crashHost(ctx context.Context) {
	nodes := f.nodesOnHost(ctx)
	By("killing every process of " + f.host + " and waiting for the eviction of its pods")
	f.RunOnMachine(ctx, "node.sh", "kill", f.host)
	Eventually(ctx, func(g Gomega) {
		for _, old := range nodes {
			pod, err := f.Pod(ctx, old.Name)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(pod.UID).To(Equal(old.UID), "pod %s was replaced although its host might still run it", pod.Name)
			g.Expect(pod.DeletionTimestamp).NotTo(BeNil(), pod.Name)
		}
	}).Should(Succeed())

	By("restarting " + f.host)
	f.RunOnMachine(ctx, "node.sh", "start", f.host)
	fw.Must(f.Kubectl(ctx, "wait", "--for=condition=Ready", "--timeout=5m", "node/"+f.host))
	f.expectRecovery(ctx, nodes...)
}

func (f *lifecycleFixture) hangBroker(ctx context.Context) {
	pod := f.NodePods(ctx)[f.victim]
	container := pod.Status.ContainerStatuses[0]
	_, containerID, _ := strings.Cut(container.ContainerID, "://")
	By("sending SIGSTOP to " + pod.Name)
	f.RunOnMachine(ctx, "signal.sh", f.host, containerID, "STOP")
	Eventually(ctx, f.Pod).WithArguments(pod.Name).ShouldNot(Satisfy(cluster.IsReady))

	By("waiting for the liveness probe to restart the container in the same pod")
	Eventually(ctx, f.Pod).WithArguments(pod.Name).Should(And(
		HaveField("UID", pod.UID),
		HaveField("Status.ContainerStatuses", ConsistOf(HaveField("RestartCount", BeNumerically(">", container.RestartCount))))))
	f.expectRecovery(ctx)
}
