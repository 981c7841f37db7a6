package replication

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

var _ = Describe("A cluster without durability settings", Ordered, Label("durability"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{Manifests: "test/e2e/replication/testdata/defaults.yaml"})
	limit := fw.Limit(2 * time.Minute)

	It("gives 3 replicas to a client's topic with the replication factor -1", limit, func(ctx SpecContext) {
		client := fw.Must(kgo.NewClient(kgo.SeedBrokers(fw.Must(c.Local.Seeds(ctx))...)))
		DeferCleanup(client.Close)
		Expect(kadm.NewClient(client).CreateTopic(ctx, 1, -1, nil, "events")).To(HaveField("ReplicationFactor", int16(3)))
	})

	It("flushes before it acknowledges, because the brokers share a host", limit, func(ctx SpecContext) {
		Eventually(ctx, c.Partition).WithArguments(fw.Topic).Should(HaveField("Status.Flush", hwv1alpha1.FlushAlways))
	})

	It("rejects acks=all while only the leader is in sync", limit, func(ctx SpecContext) {
		leader, followers := c.Leader(ctx, fw.Topic)
		seeds := []string{fw.Must(c.Local.Address(ctx, leader, "external"))}
		Expect(workload.Probe(ctx, seeds, fw.Topic)).To(Succeed())
		for _, follower := range followers {
			Expect(c.Local.Isolate(c.ReplicaSet(ctx), follower)).To(Succeed())
		}
		Eventually(ctx, c.Partition).WithArguments(fw.Topic).Should(And(
			HaveField("Status.ISR", ConsistOf(leader)), fw.HaveFalse(hwv1alpha1.PartitionMinISRSatisfied)))
		Eventually(ctx, workload.Probe).WithArguments(seeds, fw.Topic).Should(MatchError(kerr.NotEnoughReplicas))
	})
})
