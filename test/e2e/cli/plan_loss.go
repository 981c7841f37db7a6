package cli

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/internal/cli/plan"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/localkube"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("A plan for lost nodes", Ordered, Label("cli", "cli-plan", "cli-plan-loss"), fw.NeedsLocal, func() {
	f := newPlanFixture()
	limit := fw.Limit(10 * time.Minute)
	partition := func(name, spec string) string { return planManifest(hwv1alpha1.KindPartition, name, spec) }

	BeforeAll(func(ctx SpecContext) {
		f.apply(ctx, planReplicaSet(3)+partition("orders", "assignment: [0, 1, 2]")+partition("pair", "assignment: [1, 2]")+
			partition("relaxed", "assignment: [2, 1], minInSyncReplicas: 1")+partition("single", "assignment: [2]"))
		f.awaitSettled(ctx)
	})

	It("rejects a name that matches nothing", func(ctx SpecContext) {
		Expect(f.plugin.run(ctx, "plan", "--lose", "zone-9")).To(matchGolden("plan-lose-unknown"))
	})

	It("foresees that losing a Kubernetes node is safe", limit, func(ctx SpecContext) {
		host := f.NodePods(ctx)[0].Spec.NodeName
		report := f.planAndKill(ctx, host)
		Expect(report.Safe).To(BeTrue())
		Expect(report.Nodes).To(HaveEach(HaveField("Host", host)))
	})

	It("foresees the partitions that a lost zone takes offline or below min ISR", limit, func(ctx SpecContext) {
		Expect(f.plugin.run(ctx, "plan", "--lose", "2")).To(matchGolden("plan-lose", mask{`\S*node-\d\s+zone-\d`, "<node>  <zone>"}))
		report := f.planAndKill(ctx, f.NodeStatus(ctx, 2).Rack)
		Expect(report.Partitions).To(ContainElements(HaveField("Effect", forecast.Offline), HaveField("Effect", forecast.UnderMinISR)))
	})

	It("foresees an unclean election", limit, func(ctx SpecContext) {
		f.apply(ctx, partition("unclean", "assignment: [0, 1], minInSyncReplicas: 1, uncleanLeaderElection: true"))
		f.awaitSettled(ctx)
		f.lag(ctx, 1, "unclean", "orders", "pair", "relaxed")
		report := f.planAndKill(ctx, "logs-0")
		Expect(report.Partitions).To(ContainElement(And(HaveField("Topic", "unclean"), HaveField("Effect", forecast.UncleanElection))))
	})

	It("foresees the loss of the quorum", limit, func(ctx SpecContext) {
		report := f.planAndKill(ctx, "1000", "1001", "0")
		Expect(report.Quorum.Survives).To(BeFalse())
	})
})

// planAndKill checks a plan against killing the nodes, and then restores them.
func (f *planFixture) planAndKill(ctx context.Context, targets ...string) plan.LossReport {
	GinkgoHelper()
	args := []string{"plan"}
	for _, target := range targets {
		args = append(args, "--lose", target)
	}
	fw.Logf("%s", f.plugin.run(ctx, args...))
	r := f.plugin.run(ctx, append(args, "-o", "json")...)
	report := decode[plan.LossReport](r)
	Expect(r.Code).To(Equal(map[bool]int{true: session.ExitOK, false: session.ExitProblem}[report.Safe]))
	Expect(report.Nodes).NotTo(BeEmpty())

	var writable []string
	for _, p := range f.partitions(ctx) {
		harmed := slices.ContainsFunc(report.Partitions, func(l forecast.PartitionLoss) bool {
			return l.Topic == p.Name && l.Effect != forecast.UnderReplicated && l.Effect != forecast.UncleanElection
		})
		if !harmed && meta.IsStatusConditionTrue(p.Status.Conditions, hwv1alpha1.PartitionMinISRSatisfied) {
			writable = append(writable, p.Name)
		}
	}

	f.kill(ctx, report.Nodes)
	if report.Quorum.Survives {
		for _, p := range report.Partitions {
			Eventually(ctx, f.Partition).WithArguments(p.Topic).Within(fw.Seconds(90)).Should(And(
				HaveField("Status.Leader", HaveValue(Equal(p.Leader))), HaveField("Status.ISR", ConsistOf(p.ISR))))
		}
		Eventually(ctx, f.ReplicaSet).Within(fw.Seconds(60)).Should(fw.HaveTrue(hwv1alpha1.ReplicaSetQuorumAvailable))
	} else {
		Eventually(ctx, f.ReplicaSet).Within(fw.Seconds(60)).Should(fw.HaveFalse(hwv1alpha1.ReplicaSetQuorumAvailable))
	}
	Eventually(ctx, f.writable).Within(fw.Seconds(60)).Should(ConsistOf(writable), "topics that accept writes with acks=all")

	f.Local.HealReplication(ctx, 1, "*")
	f.cordon(ctx, false)
	f.awaitSettled(ctx)
	return report
}

// kill stops the nodes at the same moment and without a shutdown, and keeps their next pods from being scheduled.
func (f *planFixture) kill(ctx context.Context, nodes []plan.Node) {
	f.cordon(ctx, true)
	for _, node := range nodes {
		fw.Must(localkube.Signal(f.Local.Dir(), node.Pod, localkube.Pause))
	}
	for _, node := range nodes {
		Expect(f.Client.Delete(ctx, fw.Must(f.Pod(ctx, node.Pod)), client.GracePeriodSeconds(0))).To(Succeed())
		_, _ = f.Local.KillProcess(node.Pod) // The kubelet may have killed it already.
	}
}

func (f *planFixture) cordon(ctx context.Context, cordoned bool) {
	var hosts corev1.NodeList
	Expect(f.Client.List(ctx, &hosts)).To(Succeed())
	for _, host := range hosts.Items {
		patch := client.RawPatch(client.Merge.Type(), fmt.Appendf(nil, `{"spec":{"unschedulable":%t}}`, cordoned))
		Expect(f.Client.Patch(ctx, &host, patch)).To(Succeed())
	}
}

// writable returns the topics that acknowledge a record in time.
func (f *planFixture) writable(ctx context.Context) (topics []string) {
	var mu sync.Mutex
	var writes sync.WaitGroup
	for _, p := range f.partitions(ctx) {
		producer := f.kafka(kgo.DisableIdempotentWrite()) // A producer ID would need the quorum.
		timeout := time.AfterFunc(fw.Seconds(5), producer.Close)
		writes.Go(func() {
			if producer.ProduceSync(ctx, &kgo.Record{Topic: p.Name, Value: []byte("probe")}).FirstErr() == nil {
				mu.Lock()
				defer mu.Unlock()
				topics = append(topics, p.Name)
			}
			if timeout.Stop() {
				producer.Close()
			}
		})
	}
	writes.Wait()
	return topics
}
