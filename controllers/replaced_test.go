package controllers_test

import (
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
)

// replace puts an empty cluster behind the ReplicaSets of a namespace.
func (f *farm) replace(namespace string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.all, namespace)
}

var _ = Describe("A ReplicaSet that is recreated without its volumes", Label("topic"), func() {
	It("gets its Topics and Partitions again, with a Warning, once the new cluster responds", func(ctx SpecContext) {
		f := newTopicFixture(ctx)
		former := f.start(ctx, nil)
		orders, restored := createTopic(ctx, f.newTopic("orders", 2, deletes)), createTopic(ctx, f.newTopic("restored", 1, deletes))
		standalone := func(condition string, status metav1.ConditionStatus, reason string) {
			GinkgoHelper()
			for index := range 2 {
				f.eventuallyPartition(ctx, fmt.Sprint("audit-", index), condition, status, reason)
			}
		}
		for index := range int32(2) {
			Expect(api.Create(ctx, f.partition(fmt.Sprint("audit-", index), func(p *hwv1alpha1.Partition) { p.Spec.Topic, p.Spec.Index = "audit", index }))).To(Succeed())
		}
		standalone(hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)

		f.deleteSet(ctx)
		f.collectGarbage(ctx)
		for _, node := range former.Status.Nodes {
			f.backUpAndRemoveClaim(ctx, node.ID)
		}
		clusters.replace(f.namespace)
		f.cluster = clusters.of(f.namespace)

		By("forgetting nothing while the cluster is unreachable")
		rs := f.set(nil)
		Expect(api.Create(ctx, rs)).To(Succeed())
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(rs)))
		Eventually(f.cluster.Connections).Should(Equal(1))
		f.settleTopics(ctx)
		Expect(f.topics(ctx, api)).To(HaveEach(HaveField("Status.ClusterID", former.Status.ClusterID)))
		Expect(f.getPartition(ctx, "audit-0").Status.ClusterID).To(Equal(former.Status.ClusterID))

		f.cluster.MakeTopic(cluster.NewTopic{Name: "restored", Partitions: 1, ReplicationFactor: 3})
		f.ready(ctx)
		f.register(ctx, rs)
		Eventually(f.topicRequests).Should(ContainElements(HavePrefix("create orders: 2 partitions"), HavePrefix("create audit: 2 partitions")))
		f.settleTopics(ctx)
		eventuallyApplied(ctx, orders)
		eventuallyTopic(ctx, restored, hwv1alpha1.TopicAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonOmissionHeld) // for its Delete
		standalone(hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		Expect(f.topicRequests()).To(HaveEach(HavePrefix("create")))
		Expect(orders.Status).To(And(HaveField("Origin", hwv1alpha1.OriginCreated), HaveField("ClusterID", f.getSet(ctx).Status.ClusterID)))
		Expect(restored.Status).To(And(HaveField("Origin", hwv1alpha1.OriginAdopted), HaveField("DeletionPolicy", hwv1alpha1.DeletionRetain)))
		Expect(childrenOf(ctx, restored)).To(HaveExactElements(HaveField("Status.Origin", hwv1alpha1.OriginAdopted)))
		Expect(f.getPartition(ctx, "audit-1").Status.Origin).To(Equal(hwv1alpha1.OriginCreated))
		warned := ConsistOf(ContainSubstring("in cluster %s are gone", former.Status.ClusterID))
		Expect(f.events(ctx, hwv1alpha1.KindTopic, "orders", hwv1alpha1.EventClusterReplaced)).To(warned)
		Expect(f.events(ctx, hwv1alpha1.KindPartition, "audit-0", hwv1alpha1.EventClusterReplaced)).To(warned)
		Expect(f.allEvents(ctx)).NotTo(ContainElement(HaveField("Note", ContainSubstring(hwv1alpha1.ReasonTopicDeletedElsewhere))))
	})
})
