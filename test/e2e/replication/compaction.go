package replication

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("A compacted Partition", Ordered, Label("compaction"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{Manifests: fw.Samples})

	It("reports TombstonesHeld until an absent follower has fetched the tombstones", fw.Limit(5*time.Minute), func(ctx SpecContext) {
		const name = "table"
		p := highwatertest.NewPartition(c.ReplicaSet(ctx), name, 3)
		p.Spec.Config = map[string]hwv1alpha1.ConfigValue{
			topicconfig.CleanupPolicy: "compact", topicconfig.DeleteRetentionMs: "0", topicconfig.MaxCompactionLagMs: "1000",
		}
		Expect(c.Local.CreatePartition(ctx, p)).To(Succeed())
		table := func(ctx context.Context) *hwv1alpha1.Partition { return c.Partition(ctx, name) }
		Eventually(ctx, table).Should(And(fw.HaveTrue(hwv1alpha1.PartitionInSync), fw.HaveTrue(hwv1alpha1.PartitionCompacted)))
		leader, followers := c.Leader(ctx, name)
		absent := followers[0]
		held := func(ctx context.Context) (float64, error) {
			return c.Local.Pods.Metric(ctx, fw.PodName(leader), "highwater_log_cleaner_tombstones_held_partitions")
		}
		producer := newClient(c, kgo.DefaultProduceTopic(name))
		write := func(key string, value []byte) {
			GinkgoHelper()
			Expect(producer.ProduceSync(ctx, kgo.KeySliceRecord([]byte(key), value)).FirstErr()).To(Succeed())
		}
		write("deleted", []byte("value"))
		Expect(held(ctx)).To(BeZero())

		By("deleting a key while a follower cannot fetch")
		c.Local.CutReplication(ctx, absent, "*")
		write("deleted", nil)
		Eventually(ctx, c.Local.Pods.Metric).WithArguments(fw.PodName(leader), "highwater_log_cleaner_removed_records_total").Should(BeEquivalentTo(1))

		// That compaction has fixed the tombstone's expiry. A longer retention now only extends the leader's wait for the
		// follower, whose minimum of 60 s could end before the report.
		c.EditPartition(ctx, name, func(s *hwv1alpha1.PartitionSpec) { s.Config[topicconfig.DeleteRetentionMs] = "3600000" })
		By("writing until the next compaction has kept the expired tombstone")
		Eventually(ctx, func() *hwv1alpha1.Partition {
			write("other", []byte("value"))
			return table(ctx)
		}).ProbeEvery(time.Second).Should(And(
			fw.HaveFalse(hwv1alpha1.PartitionCompacted).WithReason(hwv1alpha1.ReasonTombstonesHeld),
			HaveField("Status.Conditions", ContainElement(And(HaveField("Type", hwv1alpha1.PartitionCompacted), HaveField("Message", fw.Mention(absent)))))))
		Expect(held(ctx)).To(BeEquivalentTo(1))
		Eventually(ctx, c.Events).WithArguments(hwv1alpha1.EventCompactionProblem).ShouldNot(BeEmpty())

		By("reconnecting the follower")
		c.Local.HealReplication(ctx, absent, "*")
		Eventually(ctx, table).Should(And(
			fw.HaveTrue(hwv1alpha1.PartitionInSync), fw.HaveTrue(hwv1alpha1.PartitionCompacted).WithReason(hwv1alpha1.ReasonNoCompactionProblem)))
		Expect(held(ctx)).To(BeZero())
	})
})
