package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/nodes"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	interval = 20 * time.Millisecond
	keys     = 30
)

// producers write to every topic until they are stopped.
type producers struct {
	seeds  []string
	steady []*workload.Producer
	cancel context.CancelFunc
	done   chan struct{}
}

// numbered returns a record whose timestamp is not the time of its write. Some are tombstones.
func numbered(n uint64) *kgo.Record {
	r := &kgo.Record{
		Partition: int32(n % partitions), Key: fmt.Appendf(nil, "key-%d", n%keys), Timestamp: time.Now().Add(-time.Duration(n%7) * time.Millisecond),
		Headers: []kgo.RecordHeader{{Key: "number", Value: fmt.Append(nil, n)}},
	}
	if n%11 != 0 {
		r.Value = fmt.Appendf(nil, "%0200d", n)
	}
	return r
}

func startProducers(ctx context.Context, seeds []string) (*producers, error) {
	p := &producers{seeds: seeds, done: make(chan struct{})}
	ctx, p.cancel = context.WithCancel(ctx)
	go p.transact(ctx)
	for topic, codec := range map[string]kgo.CompressionCodec{plain: kgo.ZstdCompression(), compacted: kgo.Lz4Compression()} {
		client, err := workload.NewClient(seeds, kgo.ProducerBatchCompression(codec), kgo.ProducerLinger(5*interval))
		if err != nil {
			return p, err
		}
		p.steady = append(p.steady, workload.Run(client, workload.Config{Topic: topic, Interval: interval, Record: numbered}))
	}
	return p, nil
}

// initTransactions aborts the transaction of an earlier client.
func (p *producers) initTransactions() (*kgo.Client, error) {
	return workload.NewClient(p.seeds, kgo.TransactionalID("till"), kgo.DefaultProduceTopic(transactional), kgo.ProducerBatchCompression(kgo.GzipCompression()))
}

// transact writes transactions to all partitions, aborts every third, and starts a new client after any error.
func (p *producers) transact(ctx context.Context) {
	defer close(p.done)
	pace := time.NewTicker(interval)
	defer pace.Stop()
	for n := uint64(0); ctx.Err() == nil; {
		client, err := p.initTransactions()
		for ; err == nil && ctx.Err() == nil; n++ {
			err = client.BeginTransaction()
			for i := uint64(0); err == nil && i < 2*partitions; i++ {
				err = client.ProduceSync(ctx, numbered(2*partitions*n+i)).FirstErr()
				<-pace.C
			}
			if err == nil {
				err = client.EndTransaction(ctx, n%3 != 0)
			}
		}
		if client != nil {
			client.Close()
		}
		<-pace.C
	}
}

// stop flushes the records, and leaves no transaction open.
func (p *producers) stop(ctx context.Context) (err error) {
	p.cancel()
	<-p.done
	for _, producer := range p.steady {
		err = errors.Join(err, producer.Stop(ctx))
	}
	return errors.Join(err, nodes.WaitFor(ctx, patience, func(context.Context) error {
		client, err := p.initTransactions()
		if err == nil {
			client.Close()
		}
		return err
	}))
}

// abort may be called on nil.
func (p *producers) abort() {
	if p != nil {
		p.cancel()
		for _, producer := range p.steady {
			producer.Abort()
		}
	}
}
