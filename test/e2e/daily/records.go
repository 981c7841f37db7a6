package daily

import (
	"context"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

var _ = Describe("Records", Ordered, ContinueOnFailure, Label("daily", "daily-records"), fw.NeedsLocal, func() {
	c := fw.NewTenancy(func(spec *hwv1alpha1.ReplicaSetSpec) { (*spec.Tenants)[0].Topics.MaxPartitions = 20 })
	limit := fw.Limit(3 * time.Minute)
	teams := []TableEntry{Entry("as an administrator", limit, c.Admin), Entry("as a tenant", limit, c.Shop)}

	createTopic := func(ctx context.Context, team *fw.Team, name string, partitions int32) string {
		GinkgoHelper()
		topic := team.NewTopic(team.Prefix+name, partitions)
		topic.Spec.ReplicationFactor = new(int32(1))
		team.Create(ctx, topic)
		Eventually(ctx, team.Plugin).WithArguments("consume " + topic.Name).Should(fw.ExitWith(0))
		return topic.Name
	}
	login := func(ctx context.Context) []kgo.Opt {
		GinkgoHelper()
		rs := c.ReplicaSet(ctx)
		return append(fw.Must(c.Local.Pods.Login(ctx, rs, rs.AdminUserName())), kgo.SeedBrokers(fw.Must(c.Local.Seeds(ctx))...))
	}
	write := func(ctx context.Context, topic string, records ...*kgo.Record) {
		GinkgoHelper()
		producer := fw.Must(kgo.NewClient(append(login(ctx), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))...))
		defer producer.Close()
		Expect(producer.ProduceSync(ctx, records...).FirstErr()).To(Succeed())
	}
	// fill writes several fetches of distinct keys to each partition, and then a value with the key "wanted".
	fill := func(ctx context.Context, team *fw.Team, arguments, value string) {
		GinkgoHelper()
		Expect(team.Script(ctx, fmt.Sprintf(`{ seq -f "%%g:$(printf %%01000d 0)" 20000; echo wanted:%s; } | kubectl-highwater produce -K : %s`, value, arguments))).
			To(fw.ExitWith(0))
	}

	DescribeTable("are found between 2 times, also behind newer ones", func(ctx SpecContext, team *fw.Team) {
		topic, start := createTopic(ctx, team, "timed", 2), time.Now().Add(-24*time.Hour).Truncate(time.Hour).UTC()
		var records []*kgo.Record
		for _, minute := range []int{0, 10, 5, 19, 20, 60, 15} {
			records = append(records, &kgo.Record{
				Timestamp: start.Add(time.Duration(minute) * time.Minute), Value: fmt.Append(nil, "minute-", minute),
				Headers: []kgo.RecordHeader{{Key: "odd", Value: fmt.Append(nil, minute%2 == 1)}},
			})
		}
		write(ctx, topic, records...)
		between := fmt.Sprintf("consume %s --from-timestamp %s --to-timestamp %d", topic, start.Add(10*time.Minute).Format(time.RFC3339), start.Add(20*time.Minute).UnixMilli())
		Expect(team.Plugin(ctx, between)).To(fw.ExitWith(0, "minute-10\n", "minute-19\n", "minute-15\n", "Found 3 of 6 records"))
		Expect(team.Plugin(ctx, between+" --header odd=true")).To(fw.ExitWith(0, "minute-19\n", "minute-15\n", "Found 2 of 6 records"))
		Expect(team.Plugin(ctx, between+" --max-lateness 5m")).To(fw.ExitWith(0, "Skipping the last 2 offsets", "Found 2 of 4 records"))
		Expect(team.Plugin(ctx, "consume --from-timestamp 1h "+topic)).To(fw.ExitWith(0, "Found 0 of 0 records"))
	}, teams)

	It("are found in only the partition of their key, if the partitioner is named and fits", limit, func(ctx SpecContext) {
		shop := c.Shop
		topic := createTopic(ctx, shop, "keyed", 4)
		fill(ctx, shop, topic+" --partitioner crc32", "first")
		find := "consume " + topic + " --key wanted"
		Expect(shop.Plugin(ctx, find)).To(fw.ExitWith(0, "first\n", "Found 1 of 20001 records"))
		Expect(shop.Plugin(ctx, find+" --partitioner crc32")).To(fw.ExitWith(0, "first\n", "Skipped "))
		Expect(shop.Plugin(ctx, find+" --partitioner murmur2")).To(fw.ExitWith(0, "Found 1 of 20001 records", "Searched all partitions"))

		By("returning to the skipped partitions when the keys of a second partitioner appear")
		fill(ctx, shop, topic, "second")
		Expect(shop.Plugin(ctx, find+" --partitioner crc32")).To(fw.ExitWith(0, "first\n", "second\n", "Found 2 of 40002 records"))
	})

	It("are found by a key from before partitions were added", limit, func(ctx SpecContext) {
		admin := c.Admin
		fill(ctx, admin, createTopic(ctx, admin, "grown", 2), "before")
		Expect(admin.Script(ctx, `kubectl patch topic grown --type merge -p '{"spec": {"partitions": 5}}'`)).To(fw.ExitWith(0))
		Eventually(ctx, admin.Plugin).WithArguments("consume grown --partition 4").Should(fw.ExitWith(0))
		fill(ctx, admin, "grown", "after")
		Eventually(ctx, admin.Plugin).WithArguments("consume grown --key wanted --partitioner murmur2").
			Should(fw.ExitWith(0, "before\n", "after\n", "partitions were added"))
	})

	DescribeTable("are copied with keys, headers, nulls and binary values intact", func(ctx SpecContext, team *fw.Team) {
		original, target := createTopic(ctx, team, "original", 2), createTopic(ctx, team, "copy", 2)
		var records []*kgo.Record
		for i, data := range [][]byte{nil, {}, {0, 0xff, '\n'}, []byte("grüß\r\n\x00")} {
			records = append(records, &kgo.Record{
				Partition: 1, Timestamp: time.Now().Add(-time.Duration(i) * time.Hour), Key: data, Value: data,
				Headers: []kgo.RecordHeader{{Key: "twice", Value: data}, {Key: "twice"}},
			})
		}
		write(ctx, original, records...)
		Expect(team.Plugin(ctx, "consume --key-base64 AP8K -o json "+original)).To(fw.ExitWith(0, `"valueBase64":"AP8K"`, "Found 1 of 4 records"))

		produce := "produce --input-format json --keep partition,timestamp " + target
		pipe := "consume -o json " + original + " | kubectl-highwater " + produce
		Expect(team.Plugin(ctx, pipe+" --dry-run")).To(fw.ExitWith(0, "Would write 4 records"))
		Expect(team.Plugin(ctx, produce+` --value '{"value": "", "partition": 2, "timestamp": "2026-01-31T12:00:00Z"}'`)).To(fw.ExitWith(1, "has no partition 2"))
		Expect(team.Plugin(ctx, pipe)).To(fw.ExitWith(0, "Wrote 4 records"))
		copies := fw.Must(workload.ReadPartition(ctx, target, 1, login(ctx)...))
		Expect(copies).To(HaveLen(len(records)))
		for i, want := range records {
			Expect([]any{copies[i].Key, copies[i].Value, copies[i].Headers, copies[i].Timestamp.UnixMilli()}).
				To(Equal([]any{want.Key, want.Value, want.Headers, want.Timestamp.UnixMilli()}))
		}
	}, teams)

	It("of another tenant are neither searched nor written", limit, func(ctx SpecContext) {
		topic := createTopic(ctx, c.Bank, "accounts", 1)
		Expect(c.Bank.Plugin(ctx, "produce --key alice --value balance "+topic)).To(fw.ExitWith(0))
		for _, search := range []string{"--key alice", "--key alice --partitioner murmur2", "--from-timestamp 1h"} {
			Expect(c.Shop.Plugin(ctx, "consume "+topic+" "+search)).To(And(fw.ExitWith(1, "is not allowed to Read"), Not(ContainSubstring("balance"))))
		}
		Expect(c.Shop.Plugin(ctx, "produce "+topic+` --input-format json <<< '{"key": "alice", "value": null}'`)).To(fw.ExitWith(1, "is not allowed to Write"))
		Expect(c.Bank.Plugin(ctx, "consume --key alice "+topic)).To(fw.ExitWith(0, "balance\n", "Found 1 of 1 record"))
	})
})
