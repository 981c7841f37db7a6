package copies

import (
	"context"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// lastBroker is the broker that a scale-down from 4 to 3 removes.
const lastBroker int32 = 3

var _ = Describe("A scale-down on both sides of a Mirror", Ordered, Label("mirror"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{})

	It("keeps the open transactions whose leader and coordinator it removes", func(ctx SpecContext) {
		east, west := createRegion(ctx, c, "east", 4), createRegion(ctx, c, "west", 4)
		regions := []region{east, west}
		fw.Must(east.admin(ctx).CreateTopic(ctx, 1, 3, nil, mirroredTopic))
		east.labelSecret(ctx)
		standby := west.mirrorOf(ctx, east)
		Expect(c.Client.Create(ctx, standby)).To(Succeed())
		Expect(c.Local.WaitFor(ctx, standby, caughtUp)).To(Succeed())
		for _, r := range regions {
			r.moveToLastBroker(ctx, mirroredTopic)
		}
		committed, aborted := east.beginOnLastBroker(ctx, "committed"), east.beginOnLastBroker(ctx, "aborted")
		fw.Must(produce(ctx, committed, mirroredTopic, "committed-before", 1))
		fw.Must(produce(ctx, aborted, mirroredTopic, "aborted-before", 1))
		west.awaitCopy(ctx, east, mirroredTopic)

		for _, r := range regions {
			edit(ctx, c, r.set, func() { r.set.Spec.Replicas = 3 })
		}
		for _, r := range regions {
			Eventually(ctx, func() error {
				_, err := c.Pod(ctx, specs.PodName(r.set, lastBroker))
				return err
			}).Within(fw.Seconds(300)).Should(fw.BeNotFound())
			Eventually(ctx, r.admin(ctx).ListCommittedOffsets).WithArguments(mirroredTopic).Should(
				HaveKeyWithValue(mirroredTopic, ConsistOf(And(HaveField("Err", Succeed()), HaveField("Offset", BeZero())))), "the last stable offset in "+r.set.Name)
		}

		fw.Must(produce(ctx, committed, mirroredTopic, "committed-after", 1))
		fw.Must(produce(ctx, aborted, mirroredTopic, "aborted-after", 1))
		Expect(committed.EndTransaction(ctx, kgo.TryCommit)).To(Succeed())
		Expect(aborted.EndTransaction(ctx, kgo.TryAbort)).To(Succeed())
		for _, r := range regions {
			Eventually(ctx, r.read).WithArguments(mirroredTopic, kgo.FetchIsolationLevel(kgo.ReadCommitted())).Within(fw.Seconds(90)).Should(And(
				HaveLen(4), ContainElements(ContainSubstring("committed-before"), ContainSubstring("committed-after")),
				Not(ContainElement(ContainSubstring("aborted")))), "2 records and 2 markers in "+r.set.Name)
		}
		west.awaitCopy(ctx, east, mirroredTopic)
		fw.Must(mirroredGroup.Consume(ctx, east.seeds(ctx), 0, 4))
		west.awaitOffset(ctx, mirroredGroup, 4)
	})
})

// moveToLastBroker makes the last broker the leader of a topic's partition 0.
func (r region) moveToLastBroker(ctx context.Context, topic string) {
	GinkgoHelper()
	admin := r.admin(ctx)
	Expect(fw.Must(admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{topic: {0: {lastBroker, 0, 1}}})).Error()).To(Succeed())
	Eventually(ctx, func() (kadm.PartitionDetail, error) {
		if _, err := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {0: {}}}); err != nil {
			return kadm.PartitionDetail{}, err
		}
		topics, err := admin.ListTopics(ctx, topic)
		return topics[topic].Partitions[0], err
	}).Within(fw.Seconds(60)).Should(And(HaveField("Leader", lastBroker), HaveField("Replicas", HaveLen(3))))
}

// beginOnLastBroker begins a transaction that the last broker coordinates.
func (r region) beginOnLastBroker(ctx context.Context, prefix string) *kgo.Client {
	GinkgoHelper()
	ids := make([]string, 100)
	for i := range ids {
		ids[i] = fmt.Sprintf("%s-%d", prefix, i)
	}
	admin := r.admin(ctx)
	var found []kadm.FindCoordinatorResponse
	Eventually(ctx, func() []kadm.FindCoordinatorResponse {
		return admin.FindTxnCoordinators(ctx, ids...).Sorted()
	}).Within(fw.Seconds(60)).Should(ContainElement(HaveField("NodeID", lastBroker), &found))
	producer := r.client(ctx, kgo.TransactionalID(found[0].Name), kgo.TransactionTimeout(15*time.Minute))
	Expect(producer.BeginTransaction()).To(Succeed())
	return producer
}
