package replication

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

const keys = 64

// countRecorder is Kafka's key partitioner. It records the partition counts that it is called with.
type countRecorder struct {
	kgo.TopicPartitioner
	producer *keyedProducer
}

func (r countRecorder) Partition(record *kgo.Record, n int) int {
	r.producer.mu.Lock()
	defer r.producer.mu.Unlock()
	r.producer.counts = slices.Compact(append(r.producer.counts, n))
	return r.TopicPartitioner.Partition(record, n)
}

// keyedProducer writes all keys repeatedly, and refreshes its metadata often enough to see a short-lived partition count.
type keyedProducer struct {
	stop func()

	mu     sync.Mutex
	counts []int
	acked  map[string]int32 // value to partition
}

func newClient(c *fw.Cluster, options ...kgo.Opt) *kgo.Client {
	GinkgoHelper()
	client := fw.Must(kgo.NewClient(append(options, kgo.SeedBrokers(fw.BootstrapService), kgo.Dialer(c.Local.Dial))...))
	DeferCleanup(client.Close)
	return client
}

// startKeyedProducer may be called before the topic exists.
func startKeyedProducer(c *fw.Cluster, topic string) *keyedProducer {
	p := &keyedProducer{acked: map[string]int32{}}
	client := newClient(c, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(p), kgo.UnknownTopicRetries(-1),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.MetadataMaxAge(20*time.Millisecond))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	p.stop = func() { cancel(); <-done }
	DeferCleanup(p.stop)
	go func() {
		defer close(done)
		for i := 0; ctx.Err() == nil; i++ {
			record := kgo.KeyStringRecord(fmt.Sprint("key-", i%keys), fmt.Sprint(i))
			if client.ProduceSync(ctx, record).FirstErr() == nil {
				p.mu.Lock()
				p.acked[string(record.Value)] = record.Partition
				p.mu.Unlock()
			}
		}
	}()
	return p
}

// ForTopic implements kgo.Partitioner.
func (p *keyedProducer) ForTopic(topic string) kgo.TopicPartitioner {
	return countRecorder{kgo.StickyKeyPartitioner(nil).ForTopic(topic), p}
}

// seenCounts returns the distinct partition counts by which keys were mapped.
func (p *keyedProducer) seenCounts() []int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Compact(slices.Sorted(slices.Values(p.counts)))
}

func (p *keyedProducer) ackedCount() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.acked)
}

// awaitRound waits until every key has been written once more.
func (p *keyedProducer) awaitRound(ctx context.Context) {
	GinkgoHelper()
	Eventually(ctx, p.ackedCount).Within(fw.Seconds(120)).Should(BeNumerically(">", p.ackedCount()+keys))
}

// verify stops the producer and reads every acknowledged record from the partition that acknowledged it.
func (p *keyedProducer) verify(ctx context.Context, c *fw.Cluster, topic string) {
	GinkgoHelper()
	p.stop()
	missing := maps.Clone(p.acked)
	Expect(missing).NotTo(BeEmpty())
	consumer := newClient(c, kgo.ConsumeTopics(topic))
	ctx, cancel := context.WithTimeout(ctx, fw.Seconds(60))
	defer cancel()
	for len(missing) > 0 && ctx.Err() == nil {
		for record := range consumer.PollFetches(ctx).RecordsAll() {
			if missing[string(record.Value)] == record.Partition {
				delete(missing, string(record.Value))
			}
		}
	}
	Expect(missing).To(BeEmpty(), "acknowledged records that cannot be read")
	fw.Logf("read all %d acknowledged records; keys were mapped by the partition counts %v", len(p.acked), p.seenCounts())
}
