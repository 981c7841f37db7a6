package operations

import (
	"context"
	"encoding/binary"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

const hotTopic, hotPartitions = "hot", 4

var _ = Describe("A hot topic", Ordered, Label("lifecycle", "operations", "traffic", "slow"), fw.NeedsLocal, func() {
	f := &fixture{Cluster: fw.NewCluster(fw.Setup{MaxRestartBackoff: time.Second}), mode: hwv1alpha1.QuorumCombined}
	terminal := fw.NewTerminal(f.Cluster)

	It("is reported, and balanced without a failed write", fw.Limit(5*time.Minute), func(ctx context.Context) {
		f.startWith(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) {
			spec.Replicas, spec.Rebalance = 4, nil
			spec.Config = &map[string]hwv1alpha1.ConfigValue{"highwater.traffic.window.ms": "10000"}
		})
		client := fw.Must(workload.NewClient([]string{fw.BootstrapService}, kgo.Dialer(f.Local.Dial)))
		defer client.Close()
		producers := f.heat(ctx, client)

		Eventually(ctx, f.ReplicaSet).Within(f.timeout()).Should(fw.HaveFalse(hwv1alpha1.ReplicaSetBalanced).WithReason(hwv1alpha1.ReasonBrokerOverloaded))
		Expect(f.Events(ctx, hwv1alpha1.EventBrokerOverloaded)).To(ContainElement(HaveField("Note", MatchRegexp(`broker 0 .* hot-\d`))))
		Expect(terminal.Script(ctx, "kubectl highwater rebalance --dry-run -n "+f.Namespace)).To(fw.ExitWith(0, "LOAD AFTER"))

		f.patch(ctx, `{"rebalance":{"automatic":{"maxBytesPerDay":"1Gi"}}}`)
		Eventually(ctx, f.Events).WithArguments(hwv1alpha1.EventRebalanceStarted).ShouldNot(BeEmpty())
		Expect(f.KillOperator(ctx)).To(Succeed())
		Eventually(ctx, f.ReplicaSet).Within(f.timeout()).Should(fw.HaveTrue(hwv1alpha1.ReplicaSetBalanced))
		f.awaitSettled(ctx)

		By("waiting for a window in which nothing changes")
		Eventually(ctx, func(g Gomega) {
			version := f.ReplicaSet(ctx).ResourceVersion
			g.Consistently(ctx, f.ReplicaSet).Within(12 * time.Second).Should(HaveField("ResourceVersion", version))
		}).Within(fw.Seconds(40)).Should(Succeed())
		Expect(f.ReplicaSet(ctx).Status.Rebalance.Budget).To(HaveField("UsedBytes", BeNumerically(">", 0)))
		transfers, partitions := map[int32]int{}, fw.Must(kadm.NewClient(client).ListTopics(ctx, hotTopic))[hotTopic].Partitions
		for index, producer := range producers {
			p := partitions[int32(index)]
			transfers[p.Leader] += len(p.Replicas) - 1
			for _, id := range p.Replicas {
				transfers[id]++
			}
			Expect(producer.Stop(ctx)).To(Succeed())
			f.Local.VerifyProducer(ctx, producer)
		}
		logf("hot streams that each broker receives or sends: %v", transfers)
		Expect(transfers).To(And(HaveLen(4), HaveEach(BeNumerically("<=", 7))), "broker 0 had 12 streams, and the mean is 5")
		f.report(ctx, workload.Verify)
	})
})

// heat creates a topic with even counts, and writes 500 kB/s to each of the partitions that broker 0 leads. Broker 3 has
// no replica of those.
func (f *fixture) heat(ctx context.Context, client *kgo.Client) (producers []*workload.Producer) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: hotTopic, NumPartitions: -1, ReplicationFactor: -1}
	for index := range int32(4 * hotPartitions) {
		leader := index / hotPartitions
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{
			Partition: index, Replicas: []int32{leader, (leader + 1) % 4, (leader + 2) % 4},
		})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	Expect(fw.Must(request.RequestWith(ctx, client)).Topics[0].ErrorCode).To(BeZero())
	for index := range int32(hotPartitions) {
		client := fw.Must(workload.NewClient([]string{fw.BootstrapService}, kgo.Dialer(f.Local.Dial), kgo.ProducerBatchCompression(kgo.NoCompression())))
		producer := workload.Run(client, workload.Config{Topic: hotTopic, Partition: index, Interval: 100 * time.Millisecond, Record: func(n uint64) *kgo.Record {
			return &kgo.Record{Topic: hotTopic, Partition: index, Key: make([]byte, 50_000), Value: binary.BigEndian.AppendUint64(nil, n)}
		}})
		DeferCleanup(producer.Abort)
		producers = append(producers, producer)
	}
	return producers
}
