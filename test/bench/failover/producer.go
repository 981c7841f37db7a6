package failover

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/workload"
)

// producer writes a record every 10 ms with a client as it comes: acks=all, idempotent, and no setting but where the
// cluster is. It notes when each was written and acknowledged.
type producer struct {
	running *workload.Producer
	topic   string

	mu     sync.Mutex
	acks   []ack
	failed error
}

type ack struct{ written, at time.Time }

const produceEvery = 10 * time.Millisecond

func startProducer(ctx context.Context, seeds []string, topic string) (*producer, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...))
	if err != nil {
		return nil, err
	}
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("first")}).FirstErr(); err != nil {
		client.Close()
		return nil, fmt.Errorf("the first record of %s: %w", topic, err)
	}
	p := &producer{topic: topic}
	p.running = workload.Run(client, workload.Config{Topic: topic, Interval: produceEvery, OnResult: p.record})
	return p, nil
}

func (p *producer) record(r workload.Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.Err != nil {
		p.failed = fmt.Errorf("produce to %s: %w", p.topic, r.Err)
		return
	}
	p.acks = append(p.acks, ack{r.Sent, r.Done})
}

// stop aborts the producer and returns the last failure before that.
func (p *producer) stop() error {
	defer p.running.Abort()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failed
}

// gap is the longest time without an acknowledgement that ends after from, and whether acknowledgements have come
// steadily for a while since. It counts from when there was something to acknowledge: where this process itself does not
// get to run, nothing is written, and the cluster owes nothing.
func (p *producer) gap(from time.Time, steady time.Duration) (longest time.Duration, over bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	ended := from
	for i := len(p.acks) - 1; i > 0 && p.acks[i].at.After(from); i-- {
		began := p.acks[i-1].at
		if w := p.acks[i].written; w.After(began) {
			began = w
		}
		if d := p.acks[i].at.Sub(began); d > longest {
			longest, ended = d, p.acks[i].at
		}
	}
	last := p.acks[len(p.acks)-1].at
	return longest, last.Sub(ended) >= steady && time.Since(last) < steady
}
