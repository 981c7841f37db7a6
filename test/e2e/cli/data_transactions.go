package cli

import (
	"context"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/groups"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/cli/transactions"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("transactions", Ordered, Label("cli", "cli-transactions"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{Manifests: fw.Samples})
	p := newPlugin(c)
	limit := fw.Limit(3 * time.Minute)
	const topic, object = "payments", "payments-0"

	var producer *kgo.Client
	client := func(options ...kgo.Opt) *kgo.Client {
		kafka := fw.Must(kgo.NewClient(append(options, kgo.SeedBrokers(fw.BootstrapService), kgo.Dialer(c.Local.Dial))...))
		DeferCleanup(kafka.Close)
		return kafka
	}
	begin := func(ctx context.Context, value string) {
		GinkgoHelper()
		Expect(producer.BeginTransaction()).To(Succeed())
		Expect(producer.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr()).To(Succeed())
	}
	eventuallyPrints := func(ctx context.Context, want string, args ...string) {
		GinkgoHelper()
		Eventually(ctx, func() result { return p.run(ctx, args...) }).WithTimeout(fw.Seconds(30)).
			Should(And(HaveField("Stdout", want), HaveField("Code", session.ExitOK)))
	}
	fails := func(reason string) OmegaMatcher {
		return And(HaveField("Code", session.ExitError), HaveField("Stderr", ContainSubstring(reason)))
	}
	overdue := func(ctx context.Context) *metav1.Condition {
		return meta.FindStatusCondition(c.Partition(ctx, object).Status.Conditions, hwv1alpha1.PartitionTransactionOverdue)
	}
	billing := func(ctx context.Context) groups.Partition {
		return decode[groups.Report](p.run(ctx, "groups", "billing", "-o", "json")).Groups[0].Partitions[0]
	}

	BeforeAll(func(ctx SpecContext) {
		applyTopics(ctx, c, topicManifest(topic, 1, 3, ""))
		producer = client(kgo.TransactionalID("pay\x1b"), kgo.TransactionTimeout(10*time.Minute))
	})

	It("reports none in a new cluster, and does not create the coordinators' topic", limit, func(ctx SpecContext) {
		Expect(p.run(ctx, "transactions", "list")).To(Equal(result{Stdout: "No transactions.\n"}))
		Expect(p.run(ctx, "transactions", "hanging")).To(Equal(result{Stdout: "No hanging or overdue transactions.\n"}))
		Expect(p.run(ctx, "transactions", "describe", "pay")).To(fails(`"pay" does not exist`))
		Expect(p.run(ctx, "transactions", "abort", "payments/0")).To(fails("has no open transaction"))
		Expect(p.run(ctx, "transactions", "abort", "payments/1")).To(fails("does not exist"))
		Expect(p.run(ctx, "transactions", "abort", "payments").Code).To(Equal(session.ExitUsage))
		Expect(p.run(ctx, "transactions", "lsit").Code).To(Equal(session.ExitUsage))
		Expect(kadm.NewClient(client()).ListTopicsWithInternal(ctx)).NotTo(HaveKey(coordinatortopic.Transactions))
	})

	It("consumes up to a trailing marker, which is no lag", limit, func(ctx SpecContext) {
		begin(ctx, "committed")
		Expect(producer.EndTransaction(ctx, kgo.TryCommit)).To(Succeed())
		begin(ctx, "aborted")
		Expect(producer.EndTransaction(ctx, kgo.TryAbort)).To(Succeed())
		eventuallyPrints(ctx, "No transactions.\n", "transactions", "list")
		eventuallyPrints(ctx, "committed\naborted\n", "consume", topic, "--isolation-level", "read_uncommitted")
		eventuallyPrints(ctx, "committed\n", "consume", topic, "--tail", "1")
		eventuallyPrints(ctx, "committed\n", "consume", topic, "--group", "billing")
		Expect(billing(ctx)).To(Equal(groups.Partition{Topic: topic, CommittedOffset: new(int64(1)), EndOffset: new(int64(4)), Lag: new(int64(0)), LagSeconds: new(0.0)}))
	})

	It("shows an open transaction, and refuses to abort it", limit, func(ctx SpecContext) {
		begin(ctx, "open")
		Expect(p.run(ctx, "produce", topic, "--value", "later").Code).To(BeZero())
		Expect(p.run(ctx, "consume", topic)).To(And(HaveField("Stdout", "committed\n"), HaveField("Stderr", ContainSubstring("An open transaction"))))
		Expect(billing(ctx)).To(And(HaveField("Lag", HaveValue(BeZero())), HaveField("LastStableOffset", HaveValue(BeEquivalentTo(4)))))
		Expect(decode[transactions.Report](p.run(ctx, "transactions", "list", "-o", "json")).Transactions).
			To(ConsistOf(And(HaveField("State", "Ongoing"), HaveField("Partitions", map[string][]int32{topic: {0}}))))
		Expect(p.run(ctx, "transactions", "describe", "pay\x1b").Stdout).To(And(ContainSubstring(`pay\x1b`), ContainSubstring("payments:0")))
		Expect(p.run(ctx, "transactions", "abort", "payments/0", "--yes")).To(fails("still has it open"))
		// The brokers learn the transactional id in this time.
		Consistently(ctx, overdue).WithTimeout(30 * time.Second).WithPolling(time.Second).Should(BeNil())
	})

	It("reports a transaction that its coordinator has lost, and aborts it", limit, func(ctx SpecContext) {
		admin := kadm.NewClient(client())
		Expect(admin.DeleteTopic(ctx, coordinatortopic.Transactions)).To(HaveField("Err", Succeed()))
		Eventually(ctx, func() *metav1.Condition { return overdue(ctx) }).WithTimeout(fw.Seconds(90)).WithPolling(time.Second).
			Should(And(Not(BeNil()), HaveField("Reason", hwv1alpha1.ReasonTransactionHanging), HaveField("Message", ContainSubstring(`(transactional id "pay\x1b")`))))
		found := p.run(ctx, "transactions", "hanging")
		fw.Logf("%s", found)
		Expect(found).To(And(HaveField("Code", session.ExitProblem), HaveField("Stdout", MatchRegexp(`payments/0 .* 4 +6 +TransactionHanging +pay\\x1b`))))
		Expect(p.run(ctx, "partition", "payments/0").Stdout).To(ContainSubstring("transactions abort payments/0"))
		Expect(p.run(ctx, "status")).To(And(HaveField("Code", session.ExitProblem), HaveField("Stdout", MatchRegexp(`payments/0\s+\(TransactionHanging\)`))))

		Expect(p.run(ctx, "transactions", "abort", "payments:0", "--dry-run").Stdout).To(ContainSubstring("can be aborted"))
		Expect(p.runWithInput(ctx, "no\n", "transactions", "abort", "payments/0")).To(fails("not confirmed"))
		Expect(p.runWithInput(ctx, "yes\n", "transactions", "abort", "payments/0")).To(HaveField("Stdout", ContainSubstring("Aborted the transaction")))
		eventuallyPrints(ctx, "committed\nlater\n", "consume", topic)
		Eventually(ctx, overdue).WithTimeout(fw.Seconds(30)).Should(HaveField("Status", metav1.ConditionFalse))
		Eventually(ctx, c.Events).WithArguments(hwv1alpha1.EventTransactionOverdue, hwv1alpha1.EventTransactionResolved).Should(HaveLen(2))
	})

	It("reports a deleted transaction that only followers have, and aborts it", fw.Limit(5*time.Minute), func(ctx SpecContext) {
		admin := kadm.NewClient(client())
		const trimmed = "trimmed"
		partition := func(ctx context.Context) kadm.PartitionDetail {
			return fw.Must(admin.ListTopics(ctx, trimmed))[trimmed].Partitions[0]
		}
		Expect(admin.CreateTopic(ctx, 1, 2, nil, trimmed)).To(HaveField("Err", Succeed()))
		lost := client(kgo.TransactionalID("lost"), kgo.TransactionTimeout(10*time.Minute))
		Expect(lost.BeginTransaction()).To(Succeed())
		Expect(lost.ProduceSync(ctx, &kgo.Record{Topic: trimmed}).FirstErr()).To(Succeed())
		Expect(p.run(ctx, "produce", trimmed, "--value", "kept").Code).To(BeZero())
		Expect(admin.DeleteRecords(ctx, kadm.Offsets{trimmed: {0: {At: 1}}})).To(WithTransform(kadm.DeleteRecordsResponses.Error, Succeed()))

		By("electing a replica that starts after the deletion")
		followers := slices.Sorted(slices.Values(partition(ctx).Replicas))
		late := 0 + 1 + 2 - followers[0] - followers[1]
		Expect(admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{trimmed: {0: append([]int32{late}, followers...)}})).
			To(WithTransform(kadm.AlterPartitionAssignmentsResponses.Error, Succeed()))
		Eventually(ctx, func() int32 {
			fw.Must(admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{trimmed: {0: {}}}))
			return partition(ctx).Leader
		}).WithTimeout(fw.Seconds(30)).Should(Equal(late))
		Expect(p.run(ctx, "transactions", "hanging")).To(Equal(result{Stdout: "No hanging or overdue transactions.\n"}))
		Expect(p.run(ctx, "transactions", "abort", "trimmed/0", "--yes")).To(fails("has no open transaction"))

		By("losing its coordinator")
		Expect(admin.DeleteTopic(ctx, coordinatortopic.Transactions)).To(HaveField("Err", Succeed()))
		Eventually(ctx, func() result { return p.run(ctx, "status") }).WithTimeout(fw.Seconds(150)).WithPolling(time.Second).Should(And(HaveField("Code", session.ExitProblem),
			HaveField("Stdout", MatchRegexp(`trimmed/0\s+\(TransactionHanging,\s+only\s+on\s+followers:\s+%d,%d\)`, followers[0], followers[1]))))
		Expect(p.run(ctx, "transactions", "abort", "trimmed/0", "--yes")).To(HaveField("Stdout", ContainSubstring("Aborted the transaction")))
		Expect(p.run(ctx, "transactions", "hanging")).To(Equal(result{Stdout: "No hanging or overdue transactions.\n"}))
	})
})
