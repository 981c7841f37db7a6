package daily

import (
	"context"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/groups"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// adminClient returns a Kafka client of the admin User, which writes to the partitions that its records name.
func adminClient(ctx context.Context, c *fw.Tenancy, options ...kgo.Opt) *kgo.Client {
	GinkgoHelper()
	rs := c.ReplicaSet(ctx)
	options = append(options, kgo.SeedBrokers(fw.Must(c.Local.Address(ctx, 0, "client-9096"))),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))
	client := fw.Must(kgo.NewClient(append(options, fw.Must(c.Local.Pods.Login(ctx, rs, rs.AdminUserName()))...)...))
	DeferCleanup(client.Close)
	return client
}

// expectAudited waits for a change in the audit trail. It reads the log files, because envtest cannot serve kubectl logs.
func expectAudited(ctx context.Context, c *fw.Tenancy, principal, api, group string) {
	GinkgoHelper()
	Eventually(ctx, c.Admin.Script).WithArguments(fmt.Sprintf("grep -rh --include='*.log' 'msg=audit.* api=%s ' '%s/pods'", api, c.Local.Dir())).
		Should(MatchRegexp(`outcome=applied principal=User:%s .*resource="?%s`, principal, group))
}

var _ = Describe("Resetting and deleting groups", Ordered, ContinueOnFailure, Label("daily", "daily-groups", "daily-reset"), fw.NeedsLocal, func() {
	c := fw.NewTenancy()
	limit := fw.Limit(4 * time.Minute)
	noon := time.Now().Add(-24 * time.Hour).Truncate(time.Hour).UTC()

	// stored reads the offsets of partitions 0 and 1 with another client.
	stored := func(ctx context.Context, command, group, topic string) [2]int64 {
		GinkgoHelper()
		client, offsets := adminClient(ctx, c), map[int32]int64{}
		if command == "queues" {
			offsets = fw.Must(workload.StartOffsets(ctx, client, group, topic))
		} else {
			for partition, o := range fw.Must(kadm.NewClient(client).FetchOffsets(ctx, group))[topic] {
				offsets[partition] = o.At
			}
		}
		result := [2]int64{-1, -1}
		for partition, offset := range offsets {
			result[partition] = offset
		}
		return result
	}

	// Each team has 2 partitions with 10 records, 1 minute apart.
	BeforeAll(func(ctx SpecContext) {
		for _, team := range []*fw.Team{c.Admin, c.Shop, c.Bank} {
			team.Create(ctx, team.NewTopic(team.Prefix+"orders", 2))
			var records []*kgo.Record
			for i := range 20 {
				records = append(records, &kgo.Record{
					Topic: team.Prefix + "orders", Partition: int32(i / 10), Value: fmt.Append(nil, "v", i), Timestamp: noon.Add(time.Duration(i%10) * time.Minute),
				})
			}
			Expect(adminClient(ctx, c).ProduceSync(ctx, records...).FirstErr()).To(Succeed())
		}
	})

	DescribeTable("moves, restores and deletes offsets", func(ctx SpecContext, team *fw.Team, principal, command, join, api string) {
		topic, group := team.Prefix+"orders", team.Prefix+"my "+command
		reset, remove := fmt.Sprintf("%s reset '%s' ", command, group), fmt.Sprintf("%s delete '%s' ", command, group)
		expect := func(first, second int64) {
			GinkgoHelper()
			Expect(stored(ctx, command, group, topic)).To(Equal([2]int64{first, second}))
		}
		// undone applies a change, and then runs the command that it has printed.
		undone := func(arguments string, first, second int64) {
			GinkgoHelper()
			before := stored(ctx, command, group, topic)
			change := fw.PluginJSON[groups.Change](ctx, team, arguments+" --yes")
			Expect(change.Applied).To(BeTrue())
			expect(first, second)
			Expect(team.Script(ctx, change.Undo+" <<< yes")).To(fw.ExitWith(0))
			expect(before[0], before[1])
		}

		By("creating the group only on request")
		Expect(team.Plugin(ctx, reset+"--to end --yes -t "+topic)).To(fw.ExitWith(1, "does not exist", "--allow-new-topics"))
		Expect(team.Plugin(ctx, reset+"--to-offset 4 --yes --allow-new-topics -t "+topic+":0")).To(fw.ExitWith(0, "creates it"))
		expect(4, -1)
		expectAudited(ctx, c, principal, api, group)
		undone(reset+"--to start", 0, 0)
		Expect(team.Plugin(ctx, reset+"--yes --to-offset "+topic+":1=6")).To(fw.ExitWith(0))

		By("changing nothing without a confirmation")
		Expect(team.Plugin(ctx, reset+"--to start --dry-run")).To(fw.ExitWith(0, "replays 4", "--to-offset "+topic+":0=4,1=6"))
		Expect(team.Plugin(ctx, reset+"--to end <<< no")).To(fw.ExitWith(1, "skips 6", "not confirmed"))
		Expect(team.Plugin(ctx, remove+"--dry-run")).To(fw.ExitWith(0))
		Expect(team.Plugin(ctx, reset+"--to-offset 11 --yes")).To(fw.ExitWith(1, "beyond the end"))
		expect(4, 6)

		undone(reset+"--to end", 10, 10)
		undone(reset+"--to "+noon.Add(150*time.Second).Format(time.RFC3339), 3, 3)
		undone(reset+"--to 1s -t "+topic+":1", 4, 10)
		undone(reset+"--shift-by -5", 0, 1)
		undone(remove+"-t "+topic, -1, -1)
		undone(remove, -1, -1)
		expectAudited(ctx, c, principal, "DeleteGroups", group)
		Expect(team.Plugin(ctx, "__complete "+command+" reset ''")).To(ContainSubstring(group))
		Expect(team.Plugin(ctx, "__complete "+reset+"--topic ''")).To(ContainSubstring(topic))

		By("resuming at the new offsets")
		Expect(team.Plugin(ctx, reset+"--yes --to-offset "+topic+":0=9,1=10")).To(fw.ExitWith(0))
		Expect(team.Plugin(ctx, fmt.Sprintf("consume %s %s '%s' --count 1", topic, join, group))).To(fw.ExitWith(0, "\nv9\n"))
	},
		Entry("of a group, as an administrator", limit, c.Admin, "logs-admin", "groups", "--group", "OffsetCommit"),
		Entry("of a queue, as an administrator", limit, c.Admin, "logs-admin", "queues", "--queue", "AlterShareGroupOffsets"),
		Entry("of a group, as a tenant", limit, c.Shop, "shop.app", "groups", "--group", "OffsetCommit"),
		Entry("of a queue, as a tenant", limit, c.Shop, "shop.app", "queues", "--queue", "AlterShareGroupOffsets"),
	)

	DescribeTable("names the members that prevent a change", func(ctx SpecContext, command, group string, options ...kgo.Opt) {
		adminClient(ctx, c, append(options, kgo.ConsumeTopics("shop.orders"), kgo.ClientID("checkout-7"))...).PollFetches(nil) //nolint:staticcheck // It starts a share member.
		for _, change := range []string{"reset " + group + " --to start", "delete " + group, "delete " + group + " -t shop.orders"} {
			Eventually(ctx, c.Shop.Plugin).WithArguments(command + " " + change + " --dry-run").Within(fw.Seconds(30)).
				Should(fw.ExitWith(1, "has 1 member", `client "checkout-7"`))
		}
	},
		Entry("in a classic group", limit, "groups", "shop.classic", kgo.ConsumerGroup("shop.classic")),
		Entry("in a consumer group", limit, "groups", "shop.new", kgo.ConsumerGroup("shop.new"), kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer())),
		Entry("in a queue", limit, "queues", "shop.queue", kgo.ShareGroup("shop.queue")),
	)

	It("lets no tenant change another's groups", limit, func(ctx SpecContext) {
		for _, command := range []string{"groups", "queues"} {
			group := "bank." + command
			Expect(c.Bank.Plugin(ctx, command+" reset "+group+" --yes --to-offset bank.orders:0=5,1=5")).To(fw.ExitWith(0))
			for _, change := range []string{
				"reset " + group + " --to start", "reset " + group + " --to-offset bank.orders:0=0", "reset " + group + " --to-offset shop.orders:0=0",
				"reset shop.spy --to start -t bank.orders --allow-new-topics", "delete " + group, "delete " + group + " -t bank.orders",
			} {
				Expect(c.Shop.Plugin(ctx, command+" "+change+" --yes")).To(fw.ExitWith(1, "User:shop.app is not allowed to"))
			}
			Expect(stored(ctx, command, group, "bank.orders")).To(Equal([2]int64{5, 5}))
		}
	})

	It("names the ACL that a consumer's User lacks, and keeps that User in the undo command", limit, func(ctx SpecContext) {
		reader := c.Bank.NewUser("bank.reader")
		reader.Spec.ACLs[1].Operations = []hwv1alpha1.ACLOperation{hwv1alpha1.OperationRead}
		c.Bank.Create(ctx, reader)
		Eventually(ctx, c.Bank.Plugin).WithArguments("groups reset bank.groups --to end --yes --user bank.reader").Should(fw.ExitWith(0, "1=5 --user bank.reader"))
		Expect(c.Bank.Plugin(ctx, "groups delete bank.groups --yes --user bank.reader")).To(fw.ExitWith(1, "operations: [Delete]"))
		Expect(c.Bank.Plugin(ctx, "groups delete bank.queues --yes --user bank.app")).To(fw.ExitWith(1, "is a share group"))
	})
})
