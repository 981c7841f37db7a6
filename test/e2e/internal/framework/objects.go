package framework

import (
	"context"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/test/e2e/cluster"
)

// get reads an object that must exist, and retries transient errors.
func (c *Cluster) get(ctx context.Context, namespace, name string, object client.Object) {
	GinkgoHelper()
	Eventually(ctx, func() error {
		err := c.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, object)
		if apierrors.IsNotFound(err) {
			return StopTrying(err.Error())
		}
		return err
	}).Should(Succeed())
}

// Key returns the key of an object in the namespace.
func (c *Cluster) Key(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: c.Namespace, Name: name}
}

// ReplicaSet reads the ReplicaSet.
func (c *Cluster) ReplicaSet(ctx context.Context) *hwv1alpha1.ReplicaSet {
	GinkgoHelper()
	rs := &hwv1alpha1.ReplicaSet{}
	c.get(ctx, c.Namespace, ReplicaSetName, rs)
	return rs
}

// Partition reads a Partition.
func (c *Cluster) Partition(ctx context.Context, name string) *hwv1alpha1.Partition {
	GinkgoHelper()
	p := &hwv1alpha1.Partition{}
	c.get(ctx, c.Namespace, name, p)
	return p
}

// EditPartition patches a Partition's spec and returns the object as it was before.
func (c *Cluster) EditPartition(ctx context.Context, name string, edit func(*hwv1alpha1.PartitionSpec)) *hwv1alpha1.Partition {
	GinkgoHelper()
	before := c.Partition(ctx, name)
	after := before.DeepCopy()
	edit(&after.Spec)
	Expect(c.Client.Patch(ctx, after, client.MergeFrom(before))).To(Succeed())
	return before
}

// Leader returns a Partition's leader, which must exist, and its other replicas in ascending order.
func (c *Cluster) Leader(ctx context.Context, name string) (leader int32, followers []int32) {
	GinkgoHelper()
	status := c.Partition(ctx, name).Status
	Expect(status.Leader).To(HaveValue(BeNumerically(">=", 0)), "leader of %s", name)
	return *status.Leader, Without(slices.Sorted(slices.Values(status.Assignment)), *status.Leader)
}

// NodeStatus returns a node's entry in the ReplicaSet status, or the zero value.
func (c *Cluster) NodeStatus(ctx context.Context, id int32) hwv1alpha1.NodeStatus {
	GinkgoHelper()
	for _, node := range c.ReplicaSet(ctx).Status.Nodes {
		if node.ID == id {
			return node
		}
	}
	return hwv1alpha1.NodeStatus{}
}

// Claim reads a node's PVC.
func (c *Cluster) Claim(ctx context.Context, id int32) (*corev1.PersistentVolumeClaim, error) {
	claim := &corev1.PersistentVolumeClaim{}
	return claim, c.Client.Get(ctx, c.Key("data-"+PodName(id)), claim)
}

// Events returns the namespace's events that have one of the reasons, oldest first.
func (c *Cluster) Events(ctx context.Context, reasons ...string) []eventsv1.Event {
	GinkgoHelper()
	var list eventsv1.EventList
	Expect(c.Client.List(ctx, &list, client.InNamespace(c.Namespace))).To(Succeed())
	events := slices.DeleteFunc(list.Items, func(e eventsv1.Event) bool { return !slices.Contains(reasons, e.Reason) })
	slices.SortStableFunc(events, func(a, b eventsv1.Event) int { return a.EventTime.Compare(b.EventTime.Time) })
	return events
}

// Healthy asserts that the ReplicaSet, its pods and all Partitions are healthy at their current generation.
// Its signature suits Eventually and Consistently.
func (c *Cluster) Healthy(g Gomega, ctx context.Context) { //nolint:revive // Gomega requires this parameter order
	rs := c.ReplicaSet(ctx)
	g.Expect(rs).To(And(
		HaveTrue(hwv1alpha1.ReplicaSetReady), HaveTrue(hwv1alpha1.ReplicaSetQuorumAvailable),
		HaveTrue(hwv1alpha1.ReplicaSetReplicasAvailable), HaveTrue(hwv1alpha1.ReplicaSetPartitionsInSync)))

	var partitions hwv1alpha1.PartitionList
	g.Expect(c.Client.List(ctx, &partitions, client.InNamespace(c.Namespace))).To(Succeed())
	g.Expect(partitions.Items).NotTo(BeEmpty())
	for _, p := range partitions.Items {
		g.Expect(&p).To(And(
			HaveTrue(hwv1alpha1.PartitionAccepted), HaveTrue(hwv1alpha1.PartitionReady), HaveTrue(hwv1alpha1.PartitionInSync),
			HaveTrue(hwv1alpha1.PartitionMinISRSatisfied), HaveTrue(hwv1alpha1.PartitionIntact)))
		replicas := len(p.Status.Assignment)
		if p.Spec.ReplicationFactor != nil {
			replicas = int(*p.Spec.ReplicationFactor)
		}
		g.Expect(p.Status.ISR).To(HaveLen(replicas), "ISR of %s", p.Name)
	}

	for _, node := range specs.Nodes(omission.InForce(rs)) {
		pod, err := c.Pod(ctx, PodName(node.ID))
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(cluster.IsReady(pod) && pod.DeletionTimestamp == nil).To(BeTrueBecause("pod %s should be Ready", pod.Name))
	}
}
