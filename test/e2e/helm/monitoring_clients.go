package helm

import (
	"context"
	"fmt"
	"sync"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

const recordBytes = 1000

// clients are the Kafka clients of the specs.
type clients struct {
	local *fw.Local
	kafka *kgo.Client
	admin *kadm.Client
	// stopGroup is set by startLaggingGroup, whose member outlives the spec that starts it.
	stopGroup func()
	// serial makes each change of metadata differ from the last.
	serial int
}

func newClients(local *fw.Local) *clients {
	kafka := fw.Must(workload.NewClient([]string{fw.BootstrapService}, kgo.Dialer(local.Dial),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(50*recordBytes)))
	c := &clients{local: local, kafka: kafka, admin: kadm.NewClient(kafka), stopGroup: func() {}}
	DeferCleanup(func() {
		c.stopGroup()
		kafka.Close()
	})
	return c
}

// produce writes uncompressed records of recordBytes.
func (c *clients) produce(ctx context.Context, topic string, count int) {
	GinkgoHelper()
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Value: make([]byte, recordBytes)}
	}
	Expect(c.kafka.ProduceSync(ctx, records...).FirstErr()).To(Succeed())
}

// startLaggingGroup starts the only member of a group. It reads all of fw.Topic but commits only the first records.
func (c *clients) startLaggingGroup(group string, committed int64) {
	member := fw.Must(kgo.NewClient(kgo.SeedBrokers(fw.BootstrapService), kgo.Dialer(c.local.Dial), kgo.AlwaysRetryEOF(),
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(fw.Topic), kgo.DisableAutoCommit()))
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		defer GinkgoRecover()
		for ctx.Err() == nil {
			member.PollFetches(ctx).EachRecord(func(record *kgo.Record) {
				if record.Offset == committed-1 {
					Expect(member.CommitRecords(ctx, record)).To(Succeed())
				}
			})
		}
	})
	c.stopGroup = func() {
		cancel()
		running.Wait()
		member.Close()
	}
}

// countPartitions counts the partitions in a Metadata response, including internal ones, that match.
func (c *clients) countPartitions(ctx context.Context, match func(kadm.PartitionDetail) bool) (count int) {
	GinkgoHelper()
	fw.Must(c.admin.Metadata(ctx)).Topics.EachPartition(func(p kadm.PartitionDetail) {
		if match(p) {
			count++
		}
	})
	return count
}

// growMetadataLog appends 30 kB to the metadata log, as a number with leading zeros in the config of the topic ballast.
func (c *clients) growMetadataLog(ctx context.Context) {
	GinkgoHelper()
	if c.serial++; c.serial == 1 {
		fw.Must(c.admin.CreateTopic(ctx, 1, 3, nil, "ballast"))
	}
	change := kadm.AlterConfig{Op: kadm.SetConfig, Name: "retention.ms", Value: new(fmt.Sprintf("%030000d", 1<<30+c.serial))}
	Eventually(ctx, c.admin.AlterTopicConfigs).WithArguments([]kadm.AlterConfig{change}, "ballast").Should(HaveEach(HaveField("Err", BeNil())))
}
