package security

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/activity"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	"github.com/highwater-io/highwater/test/devcluster"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// steadyLoad writes to its own topic as its own User, and reads it back in its own group. All of them have its name.
type steadyLoad struct {
	tenant                 tenant
	name                   string
	recordsPerSecond, size int
	// written and read are the client's own counts of records.
	written, read atomic.Int64
}

// run lasts until ctx ends. It paces itself by the clock, so it catches up after a delay.
func (l *steadyLoad) run(ctx context.Context, login userLogin, running *sync.WaitGroup) {
	kafka := login.client(ctx, kgo.ClientID(l.name), kgo.ConsumeTopics(l.name), kgo.ConsumerGroup(l.name), kgo.ProducerBatchCompression(kgo.NoCompression()))
	running.Go(func() {
		for ctx.Err() == nil {
			l.read.Add(int64(kafka.PollFetches(ctx).NumRecords()))
		}
	})
	running.Go(func() {
		defer kafka.Close()
		start, sent := time.Now(), 0
		for ticks := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-ticks {
			for ; float64(sent) < time.Since(start).Seconds()*float64(l.recordsPerSecond); sent++ {
				kafka.Produce(ctx, &kgo.Record{Topic: l.name, Value: make([]byte, l.size)}, func(_ *kgo.Record, err error) {
					if err == nil {
						l.written.Add(1)
					}
				})
			}
		}
	})
}

// near allows 5% for timing and for the batches' overhead.
func near(want int) OmegaMatcher { return BeNumerically("~", want, float64(want)*0.05) }

// sumOf adds up a series in the concatenated scrapes of several brokers.
func sumOf(scraped, series string) (sum float64) {
	for line := range strings.Lines(scraped) {
		if value, found := strings.CutPrefix(line, series); found {
			sum += fw.Must(strconv.ParseFloat(strings.TrimSpace(value), 64))
		}
	}
	return sum
}

func (l *steadyLoad) matchRow(field string, written bool) OmegaMatcher {
	row := And(HaveField(field, HaveSuffix(l.name)), HaveField("RecordsOut", near(l.recordsPerSecond)), HaveField("BytesOut", near(l.recordsPerSecond*l.size)))
	if written {
		return And(row, HaveField("RecordsIn", near(l.recordsPerSecond)), HaveField("BytesIn", near(l.recordsPerSecond*l.size)))
	}
	return row
}

var _ = Describe("top and clients", Ordered, label, Label("tenants", "activity"), fw.NeedsLocal, func() {
	c := newUserCluster(&hwv1alpha1.AuthorizationSpec{})
	t := fw.NewTerminal(c.Cluster)
	limit := fw.Limit(3 * time.Minute)
	var loads []*steadyLoad
	plugin := func(ctx context.Context, args string) string {
		GinkgoHelper()
		if !strings.Contains(args, "--user") {
			args += " --user admin"
		}
		out, err := t.Command(ctx, t.Plugin(), append(strings.Fields(args), "-n", c.Namespace)...).CombinedOutput()
		Expect(err).NotTo(HaveOccurred(), string(out))
		return string(out)
	}
	top := func(ctx context.Context, args string) []activity.Row {
		GinkgoHelper()
		var report activity.Top
		Expect(json.Unmarshal([]byte(plugin(ctx, "top -o json "+args)), &report)).To(Succeed())
		return report.Rows
	}
	var background context.Context
	var running sync.WaitGroup
	start := func(ctx context.Context, l *steadyLoad) {
		GinkgoHelper()
		topic := highwatertest.NewTopic(l.tenant.rs, l.name, 2, 3)
		topic.Namespace, topic.Spec.ReplicaSetRef.Namespace = l.tenant.Namespace, c.Namespace
		l.tenant.create(ctx, topic)
		u := l.tenant.newUser(l.name, hwv1alpha1.UserPassword, hwv1alpha1.OperationRead, hwv1alpha1.OperationWrite)
		l.tenant.create(ctx, u)
		login := loginFrom(ctx, l.tenant.Cluster, u.Status.SecretName)
		Eventually(ctx, login.connects).Should(Succeed())
		l.run(background, login, &running)
	}

	BeforeAll(func(ctx SpecContext) {
		var stop context.CancelFunc
		background, stop = context.WithCancel(context.WithoutCancel(ctx))
		DeferCleanup(func() { stop(); running.Wait() })
		shop, bank := newTenant(ctx, c.Cluster, "top-shop", "shop."), newTenant(ctx, c.Cluster, "top-bank", "bank.")
		grantTo(ctx, c.Cluster, shop, bank)
		admin := highwatertest.NewUser(shop.rs, "admin")
		admin.Spec.ACLs = []hwv1alpha1.ACLRule{
			allow(hwv1alpha1.ResourceCluster, "", hwv1alpha1.OperationDescribe),
			allow(hwv1alpha1.ResourceTopic, "*", hwv1alpha1.OperationDescribe),
			allow(hwv1alpha1.ResourceGroup, "*", hwv1alpha1.OperationDescribe),
		}
		tenant{Cluster: c.Cluster}.create(ctx, admin)
		loads = []*steadyLoad{
			{tenant: shop, name: "shop.orders", recordsPerSecond: 100, size: 4000},
			{tenant: shop, name: "shop.clicks", recordsPerSecond: 500, size: 2000},
			{tenant: bank, name: "bank.payments", recordsPerSecond: 50, size: 10000},
		}
		for _, l := range loads {
			start(ctx, l)
		}
	})

	It("report 3 known loads within 5%", limit, func(ctx SpecContext) {
		for by, field := range map[string]string{"topic": "Topic", "user": "Principal", "client": "ID", "group": "Group"} {
			var rows []any
			for _, l := range loads {
				rows = append(rows, l.matchRow(field, by != "group"))
			}
			Eventually(ctx, top).WithArguments(by).Within(fw.Seconds(40)).WithPolling(time.Second).Should(ContainElements(rows...))
			fw.Logf("%s", plugin(ctx, "top "+by))
		}
		Expect(top(ctx, "broker")).To(HaveLen(3))
	})

	It("agree with the metrics, which are within 5% of the clients' counts", limit, func(ctx SpecContext) {
		Eventually(ctx, func(g Gomega) {
			var scraped string
			for id := range int32(3) {
				scraped += fw.Must(c.Local.Pods.Metrics(ctx, devcluster.SamplePod(id)))
			}
			for _, l := range loads {
				for direction, records := range map[string]int{"in": int(l.written.Load()), "out": int(l.read.Load())} {
					for label, name := range map[string]string{"topic": l.name, "principal": "User:" + l.name} {
						labels := fmt.Sprintf("{direction=%q,%s=%q}", direction, label, name)
						g.Expect(sumOf(scraped, "highwater_"+label+"_records_total"+labels)).To(near(records), labels)
						g.Expect(sumOf(scraped, "highwater_"+label+"_bytes_total"+labels)).To(near(records*l.size), labels)
					}
				}
			}
		}).WithPolling(time.Second).Should(Succeed())
	})

	It("show a tenant only its own", limit, func(ctx SpecContext) {
		for _, command := range []string{"top topic", "top user", "top client", "top group", "top topic --zones", "top client --zones", "clients --closed"} {
			out := plugin(ctx, command+" --user top-shop/shop.orders")
			Expect(out).To(And(ContainSubstring("shop.orders"), ContainSubstring("shop.clicks")), command)
			Expect(out).NotTo(Or(ContainSubstring("bank."), ContainSubstring("admin")), command)
		}
		denied := t.Command(ctx, t.Plugin(), "clients", "--topic", "bank.payments", "--user", "top-shop/shop.orders", "-n", c.Namespace)
		Expect(fw.Transcript(denied)).To(fw.ExitWith(1, "is not allowed to Describe"))
	})

	It("list who uses a topic or a listener", limit, func(ctx SpecContext) {
		out := plugin(ctx, "clients --topic bank.payments --on-listener sasl")
		fw.Logf("%s", out)
		Expect(out).To(And(MatchRegexp(`User:bank.payments +bank.payments +kgo .* sasl .* bank.payments\n`), Not(ContainSubstring("shop."))))
		Expect(plugin(ctx, "clients --on-listener mutual")).To(HavePrefix("No connection"))
		mistyped := t.Command(ctx, t.Plugin(), "clients", "--topic", "bank.paymnets", "--user", "admin", "-n", c.Namespace)
		Expect(fw.Transcript(mistyped)).To(fw.ExitWith(1, "does not exist"))
	})

	It("put a client that causes a spike first within 10 s", limit, func(ctx SpecContext) {
		spike := &steadyLoad{tenant: loads[2].tenant, name: "bank.spike", recordsPerSecond: 200, size: 20000}
		start(ctx, spike)
		Eventually(ctx, top).WithArguments("--limit=1").Within(fw.Seconds(10)).WithPolling(time.Second).Should(ConsistOf(HaveField("ID", spike.name)))
	})
})
