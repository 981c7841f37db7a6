package copies

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// deleteAsClient retries until the operator has removed the topic's protection.
func (s site) deleteAsClient(ctx context.Context, topic string) {
	GinkgoHelper()
	Eventually(ctx, s.admin(ctx).DeleteTopic).WithArguments(topic).Within(fw.Seconds(30)).Should(Not(BeZero()))
}

// awaitRetained waits until the cluster rejects the deletion of a topic. It names the topic twice, which deletes nothing.
func (s site) awaitRetained(ctx context.Context, topic string) {
	GinkgoHelper()
	client := s.client(ctx)
	Eventually(ctx, func() (*kmsg.DeleteTopicsResponse, error) {
		twice := kmsg.DeleteTopicsRequest{TopicNames: []string{topic, topic}, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &topic}, {Topic: &topic}}}
		return twice.RequestWith(ctx, client)
	}).Within(fw.Seconds(30)).Should(HaveField("Topics", HaveEach(HaveField("ErrorCode", kerr.PolicyViolation.Code))))
}

var _ = Describe("A cluster with default settings", Ordered, Label("undo", "slow"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{})
	g := &guide{Terminal: fw.NewTerminal(c)}
	var s site
	var withBucket func(*hwv1alpha1.ReplicaSetSpec)
	limit := fw.Limit(5 * time.Minute)
	restored := fw.HaveTrue(hwv1alpha1.TopicRestored).WithReason(hwv1alpha1.ReasonRestoreComplete)
	newOrders := func(policy hwv1alpha1.DeletionPolicy, restore *hwv1alpha1.TopicRestore) *hwv1alpha1.Topic {
		t := highwatertest.NewTopic(s.set, orders, orderPartitions, 3)
		t.Spec.DeletionPolicy, t.Spec.Restore = &policy, restore
		return t
	}

	BeforeAll(func(ctx SpecContext) {
		s, g.dir = siteIn(ctx, c, c.Namespace, 3, "logs"), GinkgoT().TempDir()
		bucket := s.set.Spec.TieredStorage
		s.set.Spec.TieredStorage = nil
		Expect(c.Local.CreateReplicaSet(ctx, s.set)).To(Succeed())
		withBucket = func(spec *hwv1alpha1.ReplicaSetSpec) { spec.TieredStorage = bucket }
	})

	It("protects a retained topic, and undoes a client's deletion without a bucket", limit, func(ctx SpecContext) {
		topic := newOrders(hwv1alpha1.DeletionRetain, nil)
		Expect(c.Local.CreateTopic(ctx, topic)).To(Succeed())
		s.writeOrders(ctx, 0, 20)
		s.awaitRetained(ctx, orders)
		_, err := s.admin(ctx).DeleteTopic(ctx, orders)
		Expect(err).To(MatchError(kerr.PolicyViolation))

		g.run(ctx, `kubectl patch hwt orders --type=merge -p '{"spec":{"deletionPolicy":"Delete"}}'`)
		s.deleteAsClient(ctx, orders)
		Eventually(ctx, s.Local.Object(topic)).Within(fw.Seconds(30)).Should(
			HaveField("Status.Conditions", ContainElement(HaveField("Message", ContainSubstring("to undo the deletion until")))))
		g.save(deletedTopic, orders+".yaml")
		Expect(g.run(ctx, commands(deletedTopic)...)).To(And(ContainSubstring("complete"), ContainSubstring(order(2, 19))))
		s.writeOrders(ctx, 20, 30)
		s.expectOrders(ctx, orders, 0, 30)

		By("protecting it again, until its Topic is gone")
		s.awaitRetained(ctx, orders)
		g.run(ctx, "kubectl delete hwt orders")
		s.deleteAsClient(ctx, orders)
	})

	It("undoes the deletion of a Topic with the records that its backup lacks", limit, func(ctx SpecContext) {
		s.edit(ctx, withBucket)
		s.await(ctx, s.set, fw.HaveTrue(hwv1alpha1.ReplicaSetRestorePointsValid), fw.HaveFalse(hwv1alpha1.ReplicaSetProgressing))
		topic := newOrders(hwv1alpha1.DeletionDelete, &hwv1alpha1.TopicRestore{})
		Expect(c.Local.CreateTopic(ctx, topic)).To(Succeed())
		g.createPoint(ctx)
		s.writeOrders(ctx, 30, 40)
		g.run(ctx, "kubectl delete hwt orders")
		Expect(g.run(ctx, "kubectl highwater backup deleted logs")).To(ContainSubstring(orders))

		topic = newOrders(hwv1alpha1.DeletionRetain, &hwv1alpha1.TopicRestore{Groups: true})
		Expect(c.Local.CreateTopic(ctx, topic)).To(Succeed())
		s.await(ctx, topic, restored)
		s.expectOrders(ctx, orders, 0, 40)
	})

	It("keeps the state before a mistake in a backup that has no keep", limit, func(ctx SpecContext) {
		Expect(s.set.Spec.TieredStorage.Backup.Keep).To(BeNil())
		before := fw.Must(time.Parse(time.RFC3339, g.createPoint(ctx)))
		var below kadm.Offsets
		for partition := range int32(orderPartitions) {
			below.AddOffset(orders, partition, 40, -1)
		}
		Expect(fw.Must(s.admin(ctx).DeleteRecords(ctx, below)).Error()).To(Succeed())
		g.createPoint(ctx)

		earlier := highwatertest.NewTopic(s.set, ordersRestored, orderPartitions, 3)
		earlier.Spec.Restore = &hwv1alpha1.TopicRestore{Topic: orders, At: &metav1.Time{Time: before}}
		Expect(c.Local.CreateTopic(ctx, earlier)).To(Succeed())
		s.await(ctx, earlier, restored)
		s.expectOrders(ctx, ordersRestored, 0, 40)
	})
})
