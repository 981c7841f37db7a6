package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/devcluster"
)

const (
	admin  = "logs-admin"
	tenant = "shop/shop.checkout"
	// markup is a client id that must stay text.
	markup = "<img src=x>\u202e"
)

// application writes records of 500 bytes to a topic, and has a group that reads them.
type application struct {
	user, topic, clientID, group string
	recordsPerTick               int
	// stalled makes the group commit offset 0 and read nothing.
	stalled bool
}

var applications = []application{
	{user: admin, topic: "clicks", clientID: "web-tracker", group: "analytics", recordsPerTick: 60},
	{user: admin, topic: "payments", clientID: "payment-gateway", group: "billing", recordsPerTick: 20, stalled: true},
	{user: admin, topic: "orders", clientID: "order-service", group: "shipping", recordsPerTick: 10},
	{user: tenant, topic: "shop.carts", clientID: "storefront", group: "shop.reminders", recordsPerTick: 4},
}

const tick = 200 * time.Millisecond

// load is the running applications.
type load struct {
	cluster *devcluster.Cluster
	clients []*kgo.Client
	running sync.WaitGroup
}

func startLoad(ctx context.Context, c *devcluster.Cluster, applications ...application) (stop func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	l := &load{cluster: c}
	stop = func() {
		cancel()
		l.running.Wait()
		for _, client := range l.clients {
			client.Close()
		}
	}
	for _, app := range applications {
		if err := l.start(ctx, app); err != nil {
			stop()
			return nil, fmt.Errorf("start the clients of %s: %w", app.topic, err)
		}
	}
	return stop, nil
}

func (l *load) start(ctx context.Context, app application) error {
	producer, err := l.connect(ctx, app.user, kgo.ClientID(app.clientID), kgo.DefaultProduceTopic(app.topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.StickyPartitioner()))
	if err != nil {
		return err
	}
	l.running.Go(func() {
		for ticks := time.Tick(tick); ctx.Err() == nil; <-ticks {
			for range app.recordsPerTick {
				producer.TryProduce(ctx, &kgo.Record{Value: make([]byte, 500)}, nil)
			}
		}
	})
	switch {
	case app.group == "":
		return nil
	case app.stalled:
		return l.cluster.Eventually(ctx, time.Minute, func(ctx context.Context) error {
			var offsets kadm.Offsets
			for partition := range int32(6) {
				offsets.AddOffset(app.topic, partition, 0, -1)
			}
			return kadm.NewClient(producer).CommitAllOffsets(ctx, app.group, offsets)
		})
	}
	consumer, err := l.connect(ctx, app.user, kgo.ClientID(app.group+"-1"), kgo.ConsumerGroup(app.group), kgo.ConsumeTopics(app.topic),
		kgo.AutoCommitInterval(time.Second), kgo.FetchMinBytes(1<<20), kgo.FetchMaxWait(time.Second))
	if err != nil {
		return err
	}
	l.running.Go(func() {
		for ctx.Err() == nil {
			consumer.PollFetches(ctx)
		}
	})
	return nil
}

func (l *load) connect(ctx context.Context, user string, options ...kgo.Opt) (*kgo.Client, error) {
	rs, err := l.cluster.ReplicaSet(ctx, devcluster.SampleReplicaSet)
	if err != nil {
		return nil, err
	}
	login, err := l.cluster.Login(ctx, rs, user)
	if err != nil {
		return nil, err
	}
	seeds, err := l.cluster.Bootstrap(ctx, rs.Name)
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append(append(login, kgo.SeedBrokers(seeds...)), options...)...)
	if err == nil {
		l.clients = append(l.clients, client)
	}
	return client, err
}
