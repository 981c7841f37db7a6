package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/topicconfig"
	"github.com/highwater-io/highwater/test/history"
	"github.com/highwater-io/highwater/test/workload"
)

// All pipelines share their topics, so that the transactions of both protocols interleave.
const (
	inputTopic, logTopic, tableTopic = "pipeline-input", "pipeline-log", "pipeline-table"

	pipelinePartitions = 2
	inputInterval      = 100 * time.Millisecond // of each partition
	pipelineInstances  = 2
)

var pipelineTopics = []string{inputTopic, logTopic, tableTopic}

// pipelines runs a consume-transform-produce application with each transaction protocol; see history.Pipeline.
type pipelines struct {
	*chaos
	all            []*pipeline
	random         *rand.Rand
	feeder, reader *kgo.Client
	// fed and read are the next offsets of the input's producer and of the log's consumer.
	fed, read [pipelinePartitions]atomic.Int64
	// fellBehind counts the times that the log's consumer had to continue in the bucket.
	fellBehind atomic.Int64

	// The log's consumer outlives the rest of the load.
	load, reading *tasks
}

// tasks are goroutines that end together.
type tasks struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func newTasks(ctx context.Context) *tasks {
	t := &tasks{}
	t.ctx, t.cancel = context.WithCancel(ctx)
	return t
}

func (t *tasks) run(f func(context.Context)) { t.running.Go(func() { f(t.ctx) }) }

func (t *tasks) stop() {
	t.cancel()
	t.running.Wait()
}

func newPipelines(ctx context.Context, c *chaos) (*pipelines, error) {
	p := &pipelines{chaos: c, random: rand.New(rand.NewPCG(c.seed, 4)), all: []*pipeline{
		{clients: c.clients, name: "tv2", groupProtocol: workload.ConsumerProtocol},
		{clients: c.clients, name: "tv1", groupProtocol: workload.ClassicProtocol, old: true},
	}}
	p.load, p.reading = newTasks(ctx), newTasks(ctx)
	for _, topic := range pipelineTopics {
		if err := c.Eventually(ctx, time.Minute, func(ctx context.Context) error { return p.createTopic(ctx, topic) }); err != nil {
			return nil, fmt.Errorf("create topic %s: %w", topic, err)
		}
		c.background.movable = slices.Concat(c.background.movable, partitionsOf(topic, pipelinePartitions))
	}
	var err error
	p.feeder, err = kgo.NewClient(append(c.clients.options(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1),
		kgo.ProducerLinger(2*inputInterval), kgo.ProduceRequestTimeout(4*time.Second))...)
	if err != nil {
		return nil, err
	}
	p.reader, err = kgo.NewClient(append(c.clients.options(), kgo.ConsumeTopics(logTopic), kgo.ConsumeResetOffset(kgo.NoResetOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(500*time.Millisecond))...)
	return p, err
}

func (p *pipelines) createTopic(ctx context.Context, topic string) error {
	configs := map[string]*string{topicconfig.SegmentMs: new("5000")}
	switch topic {
	case logTopic:
		configs[topicconfig.RemoteStorageEnable], configs[topicconfig.LocalRetentionMs] = new("true"), new("1000")
	case tableTopic:
		configs[topicconfig.CleanupPolicy], configs[topicconfig.MinCleanableDirtyRatio] = new("compact"), new("0.1")
		configs[topicconfig.DeleteRetentionMs] = new("3000")
	}
	_, err := kadm.NewClient(p.clients.admin).CreateTopic(ctx, pipelinePartitions, 3, configs, topic)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	return err
}

func (p *pipelines) start() {
	for _, one := range p.all {
		for i := range pipelineInstances {
			random := rand.New(rand.NewPCG(p.random.Uint64(), 0))
			p.load.run(func(ctx context.Context) { one.runInstances(ctx, fmt.Sprint(one.name, "-", i), random) })
		}
		p.load.run(func(ctx context.Context) {
			for rest(ctx, time.Second) {
				_ = one.readOffsets(ctx) // it fails while offsets are pending, or the group has no coordinator
			}
		})
	}
	p.load.run(p.feed)
	p.load.run(p.trim)
	p.load.run(p.readTables)
	p.load.run(p.fallBehind)
	p.reading.run(p.readLog)
}

func (p *pipelines) stop() {
	p.load.stop()
	p.reading.stop()
}

func (p *pipelines) feed(ctx context.Context) {
	defer p.feeder.Close()
	for rest(ctx, inputInterval) {
		for index := range int32(pipelinePartitions) {
			p.feeder.TryProduce(context.Background(), &kgo.Record{Topic: inputTopic, Partition: index}, func(r *kgo.Record, err error) {
				if err == nil {
					p.fed[index].Store(r.Offset + 1)
				}
			})
		}
	}
}

// trim deletes what has been checked from the input and the log. Unlike retention, that excuses no missing record. The
// margin lets a pipeline that goes back produce duplicates, and often puts the log start inside a transaction.
func (p *pipelines) trim(ctx context.Context) {
	const margin = 50
	for rest(ctx, 3*time.Second) {
		var before kadm.Offsets
		for index := range int32(pipelinePartitions) {
			before.AddOffset(inputTopic, index, max(0, p.processed(index)-margin), -1)
			before.AddOffset(logTopic, index, max(0, p.read[index].Load()-margin), -1)
		}
		limited, cancel := context.WithTimeout(ctx, 3*time.Second)
		_, _ = kadm.NewClient(p.clients.admin).DeleteRecords(limited, before) // the next round retries
		cancel()
	}
}

// processed returns the number of a partition's inputs that the slowest pipeline has in the log.
func (p *pipelines) processed(index int32) int64 {
	var counts []int64
	for _, one := range p.all {
		counts = append(counts, p.clients.record.processed(one.name, index))
	}
	return slices.Min(counts)
}

// catchUp waits until every pipeline has processed the input that exists now. A hanging transaction prevents that. The
// timeout lets a lost member's session of 45 s expire.
func (p *pipelines) catchUp(ctx context.Context) error {
	var ends [pipelinePartitions]int64
	for index := range ends {
		ends[index] = max(1, p.fed[index].Load())
	}
	return p.Eventually(ctx, 2*time.Minute, func(context.Context) error {
		for index, end := range ends {
			if done := p.processed(int32(index)); done < end {
				return fmt.Errorf("a pipeline has processed %d of %d inputs of partition %d\n  %s", done, end, index, p)
			}
		}
		return nil
	})
}

// settle stops the pipelines once they have caught up. The coordinator must then abort what they have left open, and the
// log, the offsets and every replica of the table must agree.
func (p *pipelines) settle(ctx context.Context) error {
	p.Say("the pipelines must catch up, and the last stable offsets must reach the end")
	if err := p.catchUp(ctx); err != nil {
		return err
	}
	if err := p.abandon(ctx); err != nil {
		return err
	}
	// A request of a closed client can still be in flight.
	if err := p.Wait(ctx, wait.Scaled(time.Second)); err != nil {
		return err
	}
	if err := p.Eventually(ctx, transactionTimeout+30*time.Second, p.drained); err != nil {
		return err
	}
	for _, one := range p.all {
		one.add(history.PipelineOp{Kind: history.Drained})
		if err := p.Eventually(ctx, 30*time.Second, one.readOffsets); err != nil {
			return fmt.Errorf("the offsets of pipeline %s: %w", one.name, err)
		}
	}
	return p.Eventually(ctx, time.Minute, p.readFinalTables)
}

// abandon stops the load once each pipeline has left a transaction open, which only its timeout can end.
func (p *pipelines) abandon(ctx context.Context) error {
	defer p.load.stop()
	before := map[*pipeline]int64{}
	for _, one := range p.all {
		before[one] = one.abandoned.Load()
		one.abandonAll.Store(true)
	}
	return p.Eventually(ctx, time.Minute, func(context.Context) error {
		for _, one := range p.all {
			if one.abandoned.Load() == before[one] {
				return fmt.Errorf("pipeline %s has not written another transaction\n  %s", one.name, p)
			}
		}
		return nil
	})
}

func (p *pipelines) String() string {
	text := fmt.Sprintf("pipelines: the log's consumer continued in the bucket %d times", p.fellBehind.Load())
	for _, one := range p.all {
		text += fmt.Sprintf("\n    %s: %d deliberate aborts, %d fenced and %d abandoned instances, %d replaced after an error (the last: %v)",
			one.name, one.aborts.Load(), one.fenced.Load(), one.abandoned.Load(), one.failures.Load(), one.lastFailure.Load())
	}
	return text
}

// exercised returns an error unless each pipeline has used its protocol, aborted, and fenced an instance, and the log has been
// read from the bucket.
func (p *pipelines) exercised() (err error) {
	if p.fellBehind.Load() == 0 {
		err = fmt.Errorf("the consumer of %s never had to read from the bucket", logTopic)
	}
	for _, one := range p.all {
		if added := one.addedPartitions.Load(); added != one.old {
			err = errors.Join(err, fmt.Errorf("pipeline %s used the wrong protocol: sent AddPartitionsToTxn is %t", one.name, added))
		}
		if one.aborts.Load() == 0 || one.fenced.Load() == 0 {
			err = errors.Join(err, fmt.Errorf("pipeline %s never aborted or never fenced an instance", one.name))
		}
	}
	return err
}
