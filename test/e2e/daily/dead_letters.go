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
	"github.com/highwater-io/highwater/internal/cli/deadletters"
	"github.com/highwater-io/highwater/internal/cli/groups"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/share"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// failingQueue is a team's share group, whose topic has the same name and 1 partition.
type failingQueue struct {
	*fw.Team
	name, deadLetterTopic string
	admin                 *kgo.Client
}

func newFailingQueue(ctx context.Context, c *fw.Tenancy, team *fw.Team, name string, copies bool) failingQueue {
	GinkgoHelper()
	q := failingQueue{team, team.Prefix + name, team.Prefix + name + ".dlq", adminClient(ctx, c)}
	letters := team.NewTopic(q.deadLetterTopic, 1)
	letters.Spec.Config = map[string]hwv1alpha1.ConfigValue{topicconfig.DeadLetterQueueEnable: "true"}
	team.Create(ctx, letters)
	Expect(workload.ConfigureGroup(ctx, q.admin, q.name, brokerconfig.DeadLetterTopic+"="+q.deadLetterTopic,
		"share.delivery.count.limit=2", fmt.Sprint("errors.deadletterqueue.copy.record.enable=", copies))).To(Succeed())
	q.subscribe(ctx, q.name)
	return q
}

// subscribe creates a topic, and starts the queue there.
func (q failingQueue) subscribe(ctx context.Context, topic string) {
	GinkgoHelper()
	q.Create(ctx, q.NewTopic(topic, 1))
	Eventually(ctx, q.Plugin).WithArguments(fmt.Sprintf("queues reset %s --to start -t %s --allow-new-topics --yes", q.name, topic)).Should(fw.ExitWith(0))
}

// reject writes records with a key and a header, and has the queue reject them.
func (q failingQueue) reject(ctx context.Context, values ...string) {
	GinkgoHelper()
	before := len(q.letters(ctx))
	for _, value := range values {
		record := &kgo.Record{Topic: q.name, Key: []byte("\xffkey"), Value: []byte(value), Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte(value)}}}
		Expect(q.admin.ProduceSync(ctx, record).FirstErr()).To(Succeed())
	}
	Expect(q.Plugin(ctx, fmt.Sprintf("consume %[1]s --queue %[1]s --ack reject --count %d", q.name, len(values)))).To(fw.ExitWith(0))
	Eventually(ctx, q.letters).Should(HaveLen(before + len(values)))
}

func (q failingQueue) letters(ctx context.Context) []deadletters.Letter {
	GinkgoHelper()
	return fw.PluginJSON[deadletters.List](ctx, q.Team, "queues dead-letters "+q.name).Letters
}

func (q failingQueue) redrive(ctx context.Context, flags string) string {
	GinkgoHelper()
	return q.Plugin(ctx, "queues redrive "+q.name+" "+flags)
}

func (q failingQueue) end(ctx context.Context, topic string) int64 {
	GinkgoHelper()
	return fw.Must(kadm.NewClient(q.admin).ListEndOffsets(ctx, topic))[topic][0].Offset
}

// forge writes dead letters with distinct copies, whose origin is in a topic.
func (q failingQueue) forge(ctx context.Context, topic string, count int) {
	GinkgoHelper()
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = &kgo.Record{Topic: q.deadLetterTopic, Value: fmt.Append(nil, i)}
		for _, h := range (share.Origin{Group: q.name, Topic: topic}).Headers(share.Letter{Deliveries: 1}) {
			records[i].Headers = append(records[i].Headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
		}
	}
	Expect(q.admin.ProduceSync(ctx, records...).FirstErr()).To(Succeed())
}

// throttlePlugin limits the rate at which the plugin produces as a user, until the spec ends.
func throttlePlugin(ctx context.Context, c *fw.Tenancy, user string, bytesPerSecond float64) {
	GinkgoHelper()
	admin := kadm.NewClient(adminClient(ctx, c))
	alter := func(ctx context.Context, remove bool) {
		Expect(admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}, {Type: "client-id", Name: new("kubectl-highwater")}},
			Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: bytesPerSecond, Remove: remove}},
		}})).To(ConsistOf(HaveField("Err", BeNil())))
	}
	alter(ctx, false)
	DeferCleanup(func(ctx SpecContext) { alter(ctx, true) })
}

var _ = Describe("Dead letters", Ordered, ContinueOnFailure, Label("daily", "daily-groups", "daily-redrive"), fw.NeedsLocal, func() {
	c := fw.NewTenancy(func(spec *hwv1alpha1.ReplicaSetSpec) {
		spec.Config = &map[string]hwv1alpha1.ConfigValue{brokerconfig.DeadLetterTopic + ".prefix": ""}
	})
	limit := fw.Limit(4 * time.Minute)
	// read returns the records of a topic from an offset on, with another client.
	read := func(ctx context.Context, q failingQueue, topic string, from int64) (records []*kgo.Record) {
		GinkgoHelper()
		consumer := adminClient(ctx, c, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(from)}}))
		for end := q.end(ctx, topic); from+int64(len(records)) < end && ctx.Err() == nil; {
			records = append(records, consumer.PollFetches(ctx).Records()...)
		}
		return records
	}

	DescribeTable("are listed, and redriven once", func(ctx SpecContext, team *fw.Team, principal string, copies bool) {
		q := newFailingQueue(ctx, c, team, "jobs", copies)
		q.reject(ctx, "a", "b", "c")
		Expect(q.Plugin(ctx, "produce "+q.name+" <<< d")).To(fw.ExitWith(0))
		for range 2 {
			Expect(q.Plugin(ctx, fmt.Sprintf("consume %[1]s --queue %[1]s --ack release --count 1", q.name))).To(fw.ExitWith(0, "\nd\n"))
		}
		Eventually(ctx, q.letters).Should(HaveLen(4))
		Expect(q.letters(ctx)).To(HaveEach(HaveField("Copy", copies)))
		Eventually(ctx, q.Plugin).WithArguments("queues " + q.name).Should(And(fw.ExitWith(0), Not(ContainSubstring("unknown"))))
		Expect(q.Plugin(ctx, "queues dead-letters "+q.name)).To(MatchRegexp(`(?s)0/0 .* %[1]s/0/0 +rejected +1 .*0/3 .* %[1]s/0/3 +exhausted +2 `, q.name))

		Expect(q.redrive(ctx, "--dry-run")).To(fw.ExitWith(0, "gets 4 records", "none gets a duplicate"))
		Expect(q.redrive(ctx, "<<< no")).To(fw.ExitWith(1, "not confirmed"))
		Expect(q.redrive(ctx, "--id 0/9 --yes")).To(fw.ExitWith(1, "no dead letter 0/9"))
		Expect(q.end(ctx, q.name)).To(BeEquivalentTo(4))

		Expect(q.redrive(ctx, "--id 0/1 <<< yes")).To(fw.ExitWith(0, "Redrove 1 of 1"))
		Expect(q.redrive(ctx, "--id 0/1 --yes")).To(fw.ExitWith(0, "No dead letters"))
		Expect(q.redrive(ctx, "--cause exhausted --yes")).To(fw.ExitWith(0, "Redrove 1 of 1"))
		Expect(q.letters(ctx)).To(HaveExactElements(HaveField("Origin.Offset", int64(0)), HaveField("Origin.Offset", int64(2))))
		Expect(fw.PluginJSON[deadletters.Redrive](ctx, team, "queues redrive "+q.name+" --yes").Sent).To(Equal(2))
		Expect(q.letters(ctx)).To(BeEmpty())
		Expect(fw.PluginJSON[deadletters.List](ctx, team, "queues dead-letters --include-redriven "+q.name).Letters).To(And(HaveLen(4), HaveEach(HaveField("Redriven", true))))

		Expect(q.Plugin(ctx, fmt.Sprintf("consume %[1]s --queue %[1]s --count 4", q.name))).To(fw.ExitWith(0, "\nb\nd\na\nc\n"))
		records := read(ctx, q, q.name, 4)
		Expect(records).To(HaveLen(4))
		Expect(records[0]).To(And(HaveField("Key", []byte("\xffkey")), HaveField("Headers", []kgo.RecordHeader{
			{Key: "trace", Value: []byte("b")}, {Key: "__dlq.redrive.group", Value: []byte(q.name)}, {Key: "__dlq.redrive.origin", Value: []byte(q.name + "/0/1")},
		})))
		expectAudited(ctx, c, principal, "OffsetCommit", q.name+".redrive")
	},
		Entry("from their copies, by an administrator", limit, c.Admin, "logs-admin", true),
		Entry("from their origins, by a tenant", limit, c.Shop, "shop.app", false),
	)

	It("are archived without a dead-letter topic, and closed to another tenant", limit, func(ctx SpecContext) {
		q := failingQueue{Team: c.Bank, name: "bank.plain", admin: adminClient(ctx, c)}
		archived := func(ctx context.Context) *int64 {
			return fw.PluginJSON[groups.QueueReport](ctx, q.Team, "queues "+q.name).Queues[0].Archived
		}
		q.subscribe(ctx, q.name)
		q.reject(ctx, "a", "b")
		Expect(q.Plugin(ctx, "produce bank.plain <<< c")).To(fw.ExitWith(0))
		Expect(q.Plugin(ctx, "consume bank.plain --queue bank.plain")).To(fw.ExitWith(2, "needs --count or --ack accept"))
		for range share.DefaultConfig.DeliveryLimit {
			Expect(q.Plugin(ctx, "consume bank.plain --queue bank.plain --ack release --count 1")).To(fw.ExitWith(0, "\nc\n"))
		}
		Eventually(ctx, archived).Should(HaveValue(BeEquivalentTo(3)))
		Expect(q.Plugin(ctx, "queues dead-letters bank.plain")).To(MatchRegexp(`(?s)bank.plain/0/0 .* rejected +1 .*bank.plain/0/2 .* exhausted +5 `))

		Expect(c.Shop.Plugin(ctx, "queues dead-letters bank.plain")).To(fw.ExitWith(1, "User:shop.app is not allowed to"))
		Expect(q.redrive(ctx, "--id bank.plain/0/1 --yes")).To(fw.ExitWith(0, "Redrove 1 of 1"))
		Expect(q.redrive(ctx, "--yes")).To(fw.ExitWith(0, "Redrove 2 of 2"))
		Expect(q.letters(ctx)).To(BeEmpty())
		Expect(archived(ctx)).To(HaveValue(BeZero()))
		Expect(q.Plugin(ctx, "consume bank.plain --queue bank.plain --ack accept")).To(fw.ExitWith(0, "\nb\na\nc\n"))
		expectAudited(ctx, c, "bank.app", "AlterShareGroupOffsets", q.name)
	})

	It("reach another group only on request, even one that the tenant cannot see", limit, func(ctx SpecContext) {
		q := newFailingQueue(ctx, c, c.Shop, "shared", true)
		q.reject(ctx, "a", "b")
		Expect(c.Admin.Plugin(ctx, "consume shop.shared --group secret-audit")).To(fw.ExitWith(0))
		Expect(q.redrive(ctx, "--yes")).To(And(fw.ExitWith(1, "1 other group", "--to-topic", "--allow-duplicates"), Not(ContainSubstring("secret"))))
		Expect(c.Admin.Plugin(ctx, "queues redrive shop.shared --yes")).To(fw.ExitWith(1, `"secret-audit"`))
		Expect(q.redrive(ctx, "--yes --to-topic shop.retry")).To(fw.ExitWith(1, "has no offsets in topic shop.retry"))

		q.subscribe(ctx, "shop.retry")
		Expect(q.redrive(ctx, "--yes --to-topic shop.retry --count 1")).To(fw.ExitWith(0, "none gets a duplicate"))
		Expect(q.Plugin(ctx, "consume shop.retry --queue shop.shared --count 1")).To(fw.ExitWith(0, "\na\n"))
		Expect(q.end(ctx, q.name)).To(BeEquivalentTo(2))
		Expect(q.redrive(ctx, "--yes --allow-duplicates")).To(fw.ExitWith(0, "DUPLICATES"))
		Expect(read(ctx, q, q.name, 2)).To(ConsistOf(HaveField("Value", []byte("b"))))
	})

	It("stay listed if their records are gone", limit, func(ctx SpecContext) {
		q := newFailingQueue(ctx, c, c.Admin, "expired", false)
		q.reject(ctx, "a", "b")
		var deleted kadm.Offsets
		deleted.AddOffset(q.name, 0, 1, -1)
		Expect(fw.Must(kadm.NewClient(q.admin).DeleteRecords(ctx, deleted)).Error()).To(Succeed())
		Expect(q.redrive(ctx, "--yes")).To(fw.ExitWith(4, "Redrove 1 of 2", "no longer has the record"))
		Expect(q.letters(ctx)).To(ConsistOf(HaveField("Origin.Offset", int64(0))))
	})

	It("all arrive although the redrive is killed", limit, func(ctx SpecContext) {
		const count, batch = 20_000, 256
		// The first redrive would take minutes. The quota precedes the topic in the metadata log, so its leader enforces it.
		throttlePlugin(ctx, c, "bank.app", 1024)
		q := newFailingQueue(ctx, c, c.Bank, "many", true)
		q.forge(ctx, q.name, count)
		const arguments = "queues redrive bank.many --yes --to-topic bank.many --timeout 5m" // The copies have no originals.
		killed := q.Command(ctx, "exec kubectl-highwater "+arguments)
		Expect(killed.Start()).To(Succeed())
		Eventually(ctx, q.end).WithArguments(q.name).Within(fw.Seconds(90)).Should(BeNumerically(">", 2*batch))
		Expect(killed.Process.Kill()).To(Succeed())
		Expect(killed.Wait()).To(MatchError("signal: killed"))
		Expect(q.end(ctx, q.name)).To(BeNumerically("<", count))

		rest := fw.PluginJSON[deadletters.Redrive](ctx, c.Admin, arguments)
		Expect(rest.Sent).To(And(BeNumerically(">", 0), BeNumerically("<=", count-2*batch)))
		records, values := read(ctx, q, q.name, 0), map[string]bool{}
		for _, record := range records {
			values[string(record.Value)] = true
		}
		Expect(len(values)).To(Equal(count)) //nolint:ginkgolinter // A failure must not print the map.
		Expect(len(records)).To(BeNumerically("<=", count+batch))
	})

	It("of one tenant are closed to another", limit, func(ctx SpecContext) {
		theirs, own := newFailingQueue(ctx, c, c.Bank, "payments", true), newFailingQueue(ctx, c, c.Shop, "forger", true)
		theirs.reject(ctx, "secret")
		own.forge(ctx, theirs.name, 1)
		for _, arguments := range []string{
			"dead-letters bank.payments", "dead-letters shop.forger --from-topic bank.payments.dlq",
			"redrive bank.payments --yes", "redrive bank.payments --yes --from-topic bank.payments.dlq",
		} {
			Expect(c.Shop.Plugin(ctx, "queues "+arguments)).To(fw.ExitWith(1, "User:shop.app is not allowed to"))
		}
		Expect(own.redrive(ctx, "--yes --allow-duplicates --to-topic bank.payments")).To(fw.ExitWith(1))
		By("not lending the administrator's permissions to a forged origin")
		Expect(c.Admin.Plugin(ctx, "queues redrive shop.forger --yes --allow-duplicates")).To(fw.ExitWith(4, "no offset in bank.payments/0"))
		Expect(theirs.end(ctx, theirs.name)).To(BeEquivalentTo(1))
		Expect(theirs.letters(ctx)).To(HaveLen(1))
	})
})
