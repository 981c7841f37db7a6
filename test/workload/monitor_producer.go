package workload

import (
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
)

const (
	produceInterval = 25 * time.Millisecond
	// clientBackoff is the lowest that franz-go allows, so that a gap measures the cluster and not the client.
	clientBackoff = 10 * time.Millisecond
	// deliveryTimeout is the default of the Java producer.
	deliveryTimeout = 2 * time.Minute
)

// Gap is a period in which a partition had an outstanding record and acknowledged none.
type Gap struct {
	Partition string
	Start     time.Time
	Length    time.Duration
}

// producer writes to one partition. It has its own client, so that other partitions do not delay its requests.
type producer struct {
	*Producer
	name string

	mu      sync.Mutex
	acked   int
	lastAck time.Time
	gap     Gap
	failure error // the first
}

func startProducer(partition MonitoredPartition, options []kgo.Opt) (*producer, error) {
	client, err := NewClient(nil, append(options,
		kgo.MetadataMinAge(clientBackoff), kgo.RetryBackoffFn(func(int) time.Duration { return clientBackoff }),
		kgo.RecordDeliveryTimeout(wait.Scaled(deliveryTimeout)))...)
	if err != nil {
		return nil, fmt.Errorf("start the producer of %s: %w", partition.Name(), err)
	}
	p := &producer{name: partition.Name()}
	p.Producer = Run(client, Config{
		Topic: partition.Topic, Partition: partition.Index, Interval: produceInterval, OnResult: p.record,
	})
	return p, nil
}

func (p *producer) record(r Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.Err != nil {
		if p.failure == nil {
			p.failure = fmt.Errorf("produce record %d to %s: %w", r.Number, p.name, r.Err)
		}
		return
	}
	start := p.lastAck
	if r.Sent.After(start) {
		start = r.Sent
	}
	if length := r.Done.Sub(start); length > p.gap.Length {
		p.gap = Gap{Partition: p.name, Start: start, Length: length}
	}
	p.acked, p.lastAck = p.acked+1, r.Done
}

func (p *producer) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gap, p.lastAck = Gap{}, time.Now()
}

func (p *producer) report(r *MonitorReport) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r.Acked[p.name] = p.acked
	if p.gap.Length > r.Gap.Length {
		r.Gap = p.gap
	}
	if p.failure != nil {
		r.Failures = append(r.Failures, p.failure.Error())
	}
}
