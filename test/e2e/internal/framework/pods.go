package framework

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/test/devcluster"
)

// PodName returns the name of a node's pod.
func PodName(id int32) string { return devcluster.SamplePod(id) }

// Pod reads a pod.
func (c *Cluster) Pod(ctx context.Context, name string) (*corev1.Pod, error) {
	pod := &corev1.Pod{}
	return pod, c.Client.Get(ctx, c.Key(name), pod)
}

// NodePods returns the pod of every node in the ReplicaSet spec, by node ID.
func (c *Cluster) NodePods(ctx context.Context) map[int32]*corev1.Pod {
	GinkgoHelper()
	pods := map[int32]*corev1.Pod{}
	for _, node := range specs.Nodes(omission.InForce(c.ReplicaSet(ctx))) {
		pods[node.ID] = Must(c.Pod(ctx, PodName(node.ID)))
	}
	return pods
}

// ListPods lists pods, by default in all namespaces.
func (c *Cluster) ListPods(ctx context.Context, options ...client.ListOption) []corev1.Pod {
	GinkgoHelper()
	var pods corev1.PodList
	Expect(c.Client.List(ctx, &pods, options...)).To(Succeed())
	return pods.Items
}

// DeletePod deletes pod, but not a replacement with the same name.
func (c *Cluster) DeletePod(ctx context.Context, pod *corev1.Pod) {
	GinkgoHelper()
	By("deleting pod " + pod.Name)
	Expect(client.IgnoreNotFound(c.Client.Delete(ctx, pod.DeepCopy(), client.Preconditions{UID: &pod.UID}))).To(Succeed())
}

// AwaitReplaced waits until another pod has the name of old.
func (c *Cluster) AwaitReplaced(ctx context.Context, old *corev1.Pod) {
	GinkgoHelper()
	Eventually(ctx, c.Pod).WithArguments(old.Name).Should(HaveField("UID", Not(Equal(old.UID))), "pod %s", old.Name)
}

// AwaitGone waits until old no longer exists.
func (c *Cluster) AwaitGone(ctx context.Context, old *corev1.Pod) {
	GinkgoHelper()
	Eventually(ctx, func() (types.UID, error) {
		pod, err := c.Pod(ctx, old.Name)
		return pod.UID, client.IgnoreNotFound(err)
	}).ShouldNot(Equal(old.UID), "pod %s", old.Name)
}
