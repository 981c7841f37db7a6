package cli

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/groups"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

var _ = Describe("queues and consume --queue", Ordered, Label("cli", "cli-queues"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{Manifests: fw.Samples})
	p := newPlugin(c)
	limit := fw.Limit(3 * time.Minute)
	const topic, group = "jobs", "work ers&"

	client := func(options ...kgo.Opt) *kgo.Client {
		kafka := fw.Must(kgo.NewClient(append(options, kgo.SeedBrokers(fw.BootstrapService), kgo.Dialer(c.Local.Dial))...))
		DeferCleanup(kafka.Close)
		return kafka
	}
	exits := func(code int, stderr string) OmegaMatcher {
		return And(HaveField("Code", code), HaveField("Stderr", ContainSubstring(stderr)))
	}
	// setQueues waits until the operator has applied spec.queues.enabled.
	setQueues := func(ctx context.Context, enabled bool) {
		GinkgoHelper()
		patch := fmt.Sprintf(`{"spec":{"queues":{"enabled":%t}}}`, enabled)
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "patch", "hwrs", fw.ReplicaSetName, "--type=merge", "-p", patch))
		Eventually(ctx, c.ReplicaSet).Should(HaveField("Status.Queues.Enabled", enabled))
	}
	// produce writes records to a partition.
	produce := func(ctx context.Context, partition int, values ...string) {
		GinkgoHelper()
		r := p.runWithInput(ctx, strings.Join(values, "\n"), "produce", topic, "-p", fmt.Sprint(partition))
		Expect(r.Code).To(Equal(session.ExitOK), r.String())
	}
	consume := func(ctx context.Context, args ...string) []string {
		GinkgoHelper()
		r := p.run(ctx, append([]string{"consume", topic, "--queue", group}, args...)...)
		Expect(r.Code).To(Equal(session.ExitOK), r.String())
		fw.Logf("%s", r)
		return strings.Fields(r.Stdout)
	}
	backlog := func(ctx context.Context) groups.Backlog {
		return decode[groups.QueueReport](p.run(ctx, "queues", group, "-o", "json")).Queues[0].Backlog
	}
	awaitBacklog := func(ctx context.Context, lag, locked, pending int64) {
		GinkgoHelper()
		Eventually(ctx, backlog).WithTimeout(fw.Seconds(20)).WithPolling(time.Second).
			Should(Equal(groups.Backlog{Lag: &lag, Locked: &locked, PendingDeadLetters: &pending}))
	}

	BeforeAll(func(ctx SpecContext) { applyTopics(ctx, c, topicManifest(topic, 3, 3, "")) })

	It("gives the remedy until queues are enabled", limit, func(ctx SpecContext) {
		Eventually(ctx, c.ReplicaSet).Should(HaveField("Status.Queues.Enabled", true)) // the default of a new cluster
		setQueues(ctx, false)
		Eventually(ctx, p.run).WithArguments("queues").WithTimeout(fw.Seconds(60)).WithPolling(time.Second).
			Should(exits(session.ExitError, "spec.queues.enabled"))
		Expect(p.run(ctx, "consume", topic, "--queue", group, "--ack=accept")).To(exits(session.ExitError, "spec.queues.enabled"))
		setQueues(ctx, true)
		Eventually(ctx, p.run).WithArguments("queues").WithTimeout(fw.Seconds(60)).WithPolling(time.Second).
			Should(Equal(result{Stdout: "No share groups.\n"}))

		Expect(workload.ConfigureGroup(ctx, client(), group,
			"share.auto.offset.reset=earliest", brokerconfig.DeadLetterTopic+"=dlq.missing")).To(Succeed())
	})

	It("uses no delivery attempt of a record that it does not print", limit, func(ctx SpecContext) {
		for partition := range 3 {
			produce(ctx, partition, "a", "b", "c")
		}
		Expect(consume(ctx, "--count", "4")).To(HaveLen(4))
		Expect(consume(ctx, "--count", "1", "--ack", "release")).To(HaveLen(1))

		member := client(kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.ShareMaxRecordsStrict())
		var attempts []int32
		for len(attempts) < 5 && ctx.Err() == nil {
			member.PollFetches(ctx).EachRecord(func(r *kgo.Record) { attempts = append(attempts, r.DeliveryCount()) })
		}
		Expect(attempts).To(ConsistOf(int32(1), int32(1), int32(1), int32(1), int32(2)))
		member.MarkAcks(kgo.AckAccept)
		member.Close()
		awaitBacklog(ctx, 0, 0, 0)
	})

	It("shows a member's locks, and takes the records once it has left", limit, func(ctx SpecContext) {
		produce(ctx, 0, "held")
		member := client(kgo.ShareGroup(group), kgo.ConsumeTopics(topic))
		Expect(member.PollFetches(ctx).Records()).To(HaveLen(1))
		awaitBacklog(ctx, 1, 1, 0)
		fw.Logf("%s", p.run(ctx, "queues", group))
		Expect(p.run(ctx, "consume", topic, "--queue", group, "--ack=accept")).
			To(And(HaveField("Stdout", ""), exits(session.ExitOK, "a lag of 1")))
		member.Close()
		Expect(consume(ctx, "--ack=accept")).To(ConsistOf("held"))
		Expect(backlog(ctx).Lag).To(HaveValue(BeZero()))
	})

	It("acknowledges what it has printed when it is interrupted", limit, func(ctx SpecContext) {
		out, cmd := gbytes.NewBuffer(), p.command(ctx, "consume", topic, "--queue", group, "--ack=accept", "--follow")
		cmd.Stdout, cmd.Stderr = out, GinkgoWriter
		Expect(cmd.Start()).To(Succeed())
		produce(ctx, 1, "new")
		Eventually(ctx, out).WithTimeout(fw.Seconds(30)).Should(gbytes.Say("^new\n"))
		Expect(cmd.Process.Signal(os.Interrupt)).To(Succeed())
		Expect(cmd.Wait()).To(Succeed())
		queue := decode[groups.QueueReport](p.run(ctx, "queues", "-o", "json")).Queues[0]
		Expect(queue).To(And(HaveField("State", "Empty"), HaveField("Backlog.Lag", HaveValue(BeZero()))))
	})

	It("keeps share groups and consumer groups apart", limit, func(ctx SpecContext) {
		Expect(p.run(ctx, "groups")).
			To(And(HaveField("Stdout", "No consumer groups.\n"), exits(session.ExitOK, "For 1 share group")))
		Expect(p.run(ctx, "groups", group)).To(exits(session.ExitError, "queues 'work ers&'"))
		Expect(p.run(ctx, "consume", topic, "--group", group)).To(exits(session.ExitError, "use --queue"))
		Expect(p.run(ctx, "consume", topic, "--group", group, "--follow")).To(exits(session.ExitError, "use --queue"))
		Expect(p.run(ctx, "consume", topic, "--group", "billing").Code).To(Equal(session.ExitOK))
		Expect(p.run(ctx, "consume", topic, "--queue", "billing", "--ack=accept")).To(exits(session.ExitError, "use --group"))
		Expect(p.run(ctx, "queues", "billing")).To(exits(session.ExitError, "groups billing"))
		Expect(p.run(ctx, "queues").Stdout).NotTo(ContainSubstring("billing"))
		Expect(p.run(ctx, "consume", topic, "--queue", strings.Repeat("x", 2000), "--ack=accept")).To(exits(session.ExitError, "join "))
	})

	It("names the record whose dead letter cannot be stored", limit, func(ctx SpecContext) {
		produce(ctx, 2, "poison")
		Expect(consume(ctx, "--count", "1", "--ack", "reject")).To(ConsistOf("poison"))
		Eventually(ctx, p.run).WithArguments("queues").WithTimeout(fw.Seconds(60)).WithPolling(2 * time.Second).
			Should(exits(session.ExitProblem, "For the cause"))
		r := p.run(ctx, "queues", group)
		Expect(r.Stdout).To(MatchRegexp(`(?s) 1 +DeadLetterFailing.*jobs/2 at offset 3: .*dlq\.missing`))
		fw.Logf("%s", r)
	})
})
