package cli

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/groups"
	"github.com/highwater-io/highwater/internal/cli/records"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/localkube"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

func topicManifest(name string, partitions, replicationFactor int, config string) string {
	return fmt.Sprintf("---\n{apiVersion: %s, kind: Topic, metadata: {name: %s}, spec: {replicaSetRef: {name: %s}, partitions: %d, replicationFactor: %d, config: {%s}}}\n",
		hwv1alpha1.GroupVersion, name, fw.ReplicaSetName, partitions, replicationFactor, config)
}

var _ = Describe("produce, consume and groups", Ordered, Label("cli", "cli-data"), func() {
	c := fw.NewCluster(fw.Setup{Manifests: fw.Samples})
	p := newPlugin(c)
	limit := fw.Limit(2 * time.Minute)

	succeed := func(ctx context.Context, input string, args ...string) string {
		GinkgoHelper()
		r := p.runWithInput(ctx, input, args...)
		Expect(r.Code).To(Equal(session.ExitOK), r.String())
		return r.Stdout
	}
	fail := func(ctx context.Context, input string, args ...string) string {
		GinkgoHelper()
		r := p.runWithInput(ctx, input, args...)
		Expect(r.Code).To(Equal(session.ExitError), r.String())
		fw.Logf("%s", r)
		return r.Stderr
	}
	// follow starts consume --follow, and returns its output and a function that interrupts it.
	follow := func(ctx context.Context, args ...string) (*gbytes.Buffer, func()) {
		GinkgoHelper()
		out, cmd := gbytes.NewBuffer(), p.command(ctx, append([]string{"consume", "--follow"}, args...)...)
		cmd.Stdout, cmd.Stderr = out, GinkgoWriter
		Expect(cmd.Start()).To(Succeed())
		return out, func() {
			GinkgoHelper()
			Expect(cmd.Process.Signal(os.Interrupt)).To(Succeed())
			Expect(cmd.Wait()).To(Succeed())
		}
	}

	BeforeAll(func(ctx SpecContext) {
		applyTopics(ctx, c, topicManifest("keyed", 3, 3, "")+topicManifest("bulk", 4, 3, "")+topicManifest("single", 1, 1, "")+
			topicManifest("compacted", 1, 3, "cleanup.policy: compact, max.message.bytes: 1000"))
	})

	It("reports no groups and no records in a new cluster", limit, func(ctx SpecContext) {
		Expect(succeed(ctx, "", "groups")).To(Equal("No consumer groups.\n"))
		Expect(fail(ctx, "", "groups", "billing")).To(ContainSubstring(`group "billing" does not exist`))
		Expect(succeed(ctx, "", "consume", "keyed")).To(BeEmpty())
	})

	It("does not create a topic for a typo, although the cluster would", limit, func(ctx SpecContext) {
		Expect(fail(ctx, "x\n", "produce", "keyde")).To(ContainSubstring("topic keyde does not exist"))
		Expect(fail(ctx, "", "consume", "keyde", "--follow", "--group", "typo")).To(ContainSubstring("topic keyde does not exist"))
		Expect(p.run(ctx, "consume", "keyde")).To(matchGolden("data-missing-topic"))
		Expect(fail(ctx, "x\n", "produce", "keyed", "--partition", "3")).To(ContainSubstring("its partitions are 0 to 2"))
	})

	It("writes keys and headers, and reads them from any position", limit, func(ctx SpecContext) {
		Expect(p.runWithInput(ctx, "a:1\r\nb:2\r\nd:3\r\na:4\r\na:NULL\r\n", "produce", "keyed", "-K", ":", "-H", "source=test", "--null-marker", "NULL")).
			To(matchGolden("data-produce"))
		Expect(strings.Fields(succeed(ctx, "", "consume", "keyed", "--from-beginning"))).To(ConsistOf("1", "2", "3", "4", "null"))
		Expect(strings.Fields(succeed(ctx, "", "consume", "keyed", "--count", "2"))).To(HaveLen(2))
		Expect(succeed(ctx, "", "consume", "keyed", "-p", "1", "--tail", "1", "--show", "partition,key,headers")).To(Equal("1\ta\tsource=test\tnull\n"))
		record := decode[records.Record](p.run(ctx, "consume", "keyed", "-p", "1", "--offset", "0", "--count", "1", "-o", "json"))
		Expect([]string{*record.Key, *record.Value}).To(Equal([]string{"a", "1"}))
		Expect(fail(ctx, "", "consume", "keyed", "-p", "1", "--offset", "99")).To(ContainSubstring("out of range"))
	})

	It("escapes control characters unless --raw is set", limit, func(ctx SpecContext) {
		succeed(ctx, "", "produce", "single", "--value", "\x1b[2J\xff")
		Expect(succeed(ctx, "", "consume", "single")).To(Equal(`\x1b[2J\xff` + "\n"))
		Expect(succeed(ctx, "", "consume", "single", "--raw")).To(Equal("\x1b[2J\xff\n"))
	})

	It("writes and reads every record of a large input", limit, func(ctx SpecContext) {
		var input strings.Builder
		for i := range 50_000 {
			fmt.Fprintf(&input, "%0100d\n", i)
		}
		produced := decode[records.Produced](p.runWithInput(ctx, input.String(), "produce", "bulk", "-o", "json"))
		Expect(produced.Records).To(BeEquivalentTo(50_000))
		Expect(produced.Partitions).To(HaveLen(4))
		consumed := slices.Sorted(strings.Lines(succeed(ctx, "", "consume", "bulk")))
		Expect(sha256.Sum256([]byte(strings.Join(consumed, "")))).To(Equal(sha256.Sum256([]byte(input.String()))), "consumed %d records", len(consumed))
	})

	It("stops at the first record that the topic rejects", limit, func(ctx SpecContext) {
		Expect(fail(ctx, "x\n", "produce", "compacted")).To(ContainSubstring("needs a key"))
		Expect(fail(ctx, "a:1\nb:"+strings.Repeat("x", 1000)+"\nc:3\n", "produce", "compacted", "-K", ":")).
			To(And(ContainSubstring("line 2 and the lines after it"), ContainSubstring("max.message.bytes is 1000")))
		Expect(succeed(ctx, "", "consume", "compacted")).To(Equal("1\n"))
	})

	It("finishes if compaction has removed the last records", limit, func(ctx SpecContext) {
		applyTopics(ctx, c, topicManifest("gap", 1, 3, ""))
		succeed(ctx, "a:kept\nNULL:removed\n", "produce", "gap", "-K", ":", "--null-marker", "NULL")
		applyTopics(ctx, c, topicManifest("gap", 1, 3, "cleanup.policy: compact, max.compaction.lag.ms: 1"))
		Eventually(ctx, p.run).WithArguments("consume", "gap").WithTimeout(fw.Seconds(90)).WithPolling(time.Second).Should(Equal(result{Stdout: "kept\n"}))
	})

	lagTime := mask{`\b(\d+[ms])+\b`, "<age>"}

	It("commits exactly what it prints", limit, func(ctx SpecContext) {
		Expect(succeed(ctx, "", "consume", "keyed", "-p", "1", "--group", "audit", "--count", "1")).To(Equal("1\n"))
		Expect(p.run(ctx, "groups", "audit")).To(matchGolden("data-group-empty", mask{`broker \d`, "broker <id>"}, lagTime))
		Expect(strings.Fields(succeed(ctx, "", "consume", "keyed", "--group", "audit"))).To(ConsistOf("2", "3", "4", "null"))
		Expect(succeed(ctx, "", "consume", "keyed", "--group", "audit")).To(BeEmpty())
	})

	DescribeTable("shows the members of a group", func(ctx SpecContext, protocol string) {
		out, interrupt := follow(ctx, "keyed", "--group", protocol, "--group-protocol", protocol)
		Eventually(ctx, func(g Gomega) {
			r := p.run(ctx, "groups", protocol, "-o", "json")
			g.Expect(r.Code).To(Equal(session.ExitOK), r.String())
			group := decode[groups.Report](r).Groups[0]
			g.Expect(group.State).To(Equal("Stable"))
			g.Expect(group.Partitions).To(HaveExactElements(HaveField("Partition", int32(0)), HaveField("Lag", Not(BeNil())), HaveField("Lag", Not(BeNil()))))
			g.Expect(group.Lag).To(HaveValue(BeZero()))
		}).WithTimeout(fw.Seconds(60)).WithPolling(time.Second).Should(Succeed())
		Expect(p.run(ctx, "groups", protocol)).To(matchGolden("data-group-"+protocol,
			mask{`broker \d`, "broker <id>"}, mask{`(?m)^\S+( +- +kubectl-highwater +)\S+`, "<member>$1<host>"}, mask{`(?m)\S{22,}$`, "<member>"}))
		Expect(fail(ctx, "", "consume", "keyed", "--group", protocol)).To(ContainSubstring("has members"))
		interrupt()
		Expect(strings.Fields(string(out.Contents()))).To(HaveLen(5))
	},
		Entry("with the classic protocol", limit, "classic"),
		Entry("with the consumer protocol", limit, "consumer"),
	)

	It("follows new records, which the groups lag behind", limit, func(ctx SpecContext) {
		out, interrupt := follow(ctx, "keyed", "-p", "1", "--tail", "1")
		Eventually(ctx, out).WithTimeout(fw.Seconds(30)).Should(gbytes.Say("^null\n"))
		succeed(ctx, "new\n", "produce", "keyed", "--key", "a")
		Eventually(ctx, out).WithTimeout(fw.Seconds(30)).Should(gbytes.Say("^new\n"))
		interrupt()
		Expect(p.run(ctx, "groups")).To(matchGolden("data-groups", lagTime))
	})

	It("explains a write that is rejected below min ISR", fw.NeedsLocal, limit, func(ctx SpecContext) {
		leader, followers := c.Leader(ctx, fw.Topic)
		for _, id := range followers {
			c.Local.CutReplication(ctx, id, fw.PodName(leader))
			DeferCleanup(func(ctx SpecContext) {
				c.Local.HealReplication(ctx, id, fw.PodName(leader))
			})
		}
		// The followers of an idle partition stay in sync, so this write is also what shrinks the ISR.
		Expect(p.run(ctx, "produce", fw.Topic, "--value", "x", "--timeout", "1h")).To(matchGolden("data-min-isr", mask{`\d,\d`, "<ids>"}))
	})

	It("reports a partition without a leader", fw.NeedsLocal, limit, func(ctx SpecContext) {
		Eventually(ctx, c.Healthy).WithTimeout(fw.Seconds(60)).Should(Succeed())
		succeed(ctx, "", "consume", "single", "--group", "offline")
		leader, _ := c.Leader(ctx, "single-0")
		// An isolated broker would still serve clients from its stale metadata.
		fw.Must(localkube.Signal(c.Local.Dir(), fw.PodName(leader), localkube.Pause))
		DeferCleanup(func() { fw.Must(localkube.Signal(c.Local.Dir(), fw.PodName(leader), localkube.Resume)) })
		Eventually(ctx, c.Partition).WithArguments("single-0").WithTimeout(fw.Seconds(60)).Should(fw.HaveFalse(hwv1alpha1.PartitionReady))
		Eventually(ctx, p.run).WithArguments("consume", "single").WithTimeout(fw.Seconds(60)).Should(HaveField("Stderr", ContainSubstring("single-0 has no leader")))
		Expect(fail(ctx, "x\n", "produce", "single", "--timeout", fw.Seconds(5).String())).To(ContainSubstring("single-0 has no leader"))
		r := p.run(ctx, "groups")
		Expect(r.Code).To(Equal(session.ExitProblem), r.String())
		Expect(r.Stderr).To(ContainSubstring("the lag of single:0 is unknown"))
		fw.Logf("%s", r)
	})
})
