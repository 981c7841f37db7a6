package zones

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/internal/testkit/storeproxy"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// warmup lets consumers find their followers, and the brokers check the store.
const warmup, maxWarmups = 4 * time.Second, 12

// counters are totals, or the differences between 2 readings.
type counters struct {
	// Bytes between zones. reported is the brokers' own count of them.
	produced, replicated, consumed, reported int64
	// Requests to the store, by their price. Deletions are free.
	writes, reads int64
	cpu           time.Duration
	isrShrinks    int64
}

func (c counters) crossed() int64 { return c.produced + c.replicated + c.consumed }

// sample is one measurement of a load.
type sample struct {
	counters
	timings
	elapsed time.Duration
}

func (b *bench) read(ctx context.Context, l *load) (c counters, _ error) {
	var errs [3]error
	c.produced, c.consumed, c.replicated = l.producerBytes.Load(), l.consumerBytes.Load(), l.cluster.ReplicationBytes()
	if l.cluster.System == report.Highwater {
		requests := b.store.Requests()
		c.writes, c.reads = requests[http.MethodPut]+requests[storeproxy.List], requests[http.MethodGet]
	}
	c.cpu, errs[0] = procs.CPUTime(l.cluster.Pids()...)
	c.reported, errs[1] = l.cluster.ReportedZoneBytes(ctx)
	c.isrShrinks, errs[2] = l.cluster.ISRShrinks(ctx)
	return c, errors.Join(errs[:]...)
}

// observe measures a running load for a duration.
func (b *bench) observe(ctx context.Context, l *load, duration time.Duration) (sample, error) {
	before, err := b.read(ctx, l)
	if err != nil {
		return sample{}, err
	}
	l.takeTimings()
	began := time.Now()
	pause(ctx, duration)
	s := sample{timings: l.takeTimings(), elapsed: time.Since(began)}
	after, err := b.read(ctx, l)
	s.counters = counters{
		after.produced - before.produced, after.replicated - before.replicated, after.consumed - before.consumed,
		after.reported - before.reported, after.writes - before.writes, after.reads - before.reads,
		after.cpu - before.cpu, after.isrShrinks - before.isrShrinks,
	}
	if len(s.acks) == 0 || len(s.endToEnd) == 0 {
		err = errors.Join(err, fmt.Errorf("no record was acknowledged and consumed in %v", duration))
	}
	return s, err
}

func (b *bench) measure(ctx context.Context, c *cluster.Cluster, relayed bool) (s sample, err error) {
	fmt.Printf("Measuring %s, relayed: %t\n", c.System, relayed)
	l, err := startLoad(ctx, c, b.rate, relayed)
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, l.stop(ctx)) }()
	pause(ctx, warmup)
	for range maxWarmups { // A cold JVM falls behind, and would then be charged for its backlog.
		if s, err = b.observe(ctx, l, warmup); err != nil {
			return s, err
		}
		if benchmark.Quantile(s.acks, 0.5) < time.Second {
			break
		}
	}
	return b.observe(ctx, l, b.duration)
}

// compareOtherTopic returns, for each round, the rate of another topic's producer while the load is relayed, divided by that
// while it is not. The load switches between them, because the machine's speed drifts.
func (b *bench) compareOtherTopic(ctx context.Context, c *cluster.Cluster) (_ []float64, err error) {
	const rounds, settling, turn = 7, 1500 * time.Millisecond, 2 * time.Second
	l, err := startLoad(ctx, c, b.rate, true)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, l.stop(ctx)) }()
	pause(ctx, warmup)
	rates, err := benchmark.InTurns(rounds, []string{"true", "false"}, func(_ int, relayed string) (float64, error) {
		if err := c.SetTopicConfig(ctx, l.topic, topicconfig.RelayEnable, relayed); err != nil {
			return 0, err
		}
		return otherTopicRate(ctx, c, settling, turn)
	})
	if err != nil {
		return nil, err
	}
	return benchmark.Ratios(rates[0], rates[1]), nil
}

// otherTopicRate returns the records per second of a producer that writes one at a time to a topic that is not relayed.
func otherTopicRate(ctx context.Context, c *cluster.Cluster, settling, duration time.Duration) (float64, error) {
	topic, err := c.CreateTopic(ctx, 1, 1, 2, 3)
	if err != nil {
		return 0, err
	}
	client, err := c.Client(kgo.DefaultProduceTopic(topic))
	if err != nil {
		return 0, err
	}
	defer client.Close()
	value := make([]byte, 1024)
	result, err := benchmark.RunLoad(ctx, benchmark.Load{Clients: 1, Warmup: settling, For: duration}, func(ctx context.Context, _, _ int) error {
		return client.ProduceSync(ctx, kgo.SliceRecord(value)).FirstErr()
	})
	return result.PerSecond(), errors.Join(err, c.DeleteTopic(ctx, topic))
}

// faultSample is the load during a fault of the store.
type faultSample struct {
	name string
	sample
}

// failStore runs a new relayed load through each fault.
func (b *bench) failStore(ctx context.Context, c *cluster.Cluster) (samples []faultSample, _ error) {
	slow := storeproxy.Delay{Median: 800 * time.Millisecond, P99: 1200 * time.Millisecond}
	behaviours := []storeproxy.Behaviour{
		{Write: slow, Read: slow}, {Fault: storeproxy.Hangs}, {Fault: storeproxy.HangsOnReads}, {Fault: storeproxy.LosesObjects}, {Fault: storeproxy.CorruptsReads},
	}
	for _, behaviour := range behaviours {
		name := string(behaviour.Fault)
		if behaviour.Fault == storeproxy.Healthy {
			name = "takes 0.8 s for each request"
		}
		fmt.Println("The store", name)
		s, err := b.duringFault(ctx, c, behaviour)
		if err != nil {
			return nil, fmt.Errorf("while the store %s: %w", name, err)
		}
		samples = append(samples, faultSample{name, s})
	}
	return samples, nil
}

func (b *bench) duringFault(ctx context.Context, c *cluster.Cluster, behaviour storeproxy.Behaviour) (_ sample, err error) {
	l, err := startLoad(ctx, c, b.rate, true)
	if err != nil {
		return sample{}, err
	}
	defer func() { err = errors.Join(err, l.stop(ctx)) }()
	if err := b.awaitRelay(ctx, l); err != nil {
		return sample{}, err
	}
	b.store.Set(behaviour)
	defer b.store.Set(storeproxy.S3)
	return b.observe(ctx, l, b.duration/2)
}

// awaitRelay waits until the brokers have resumed relaying after an earlier fault.
func (b *bench) awaitRelay(ctx context.Context, l *load) error {
	for range 40 {
		s, err := b.observe(ctx, l, 2*time.Second)
		if err != nil || s.replicated < int64(b.rate)/10 {
			return err
		}
	}
	return errors.New("the brokers do not use the relay")
}

func pause(ctx context.Context, duration time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
}
