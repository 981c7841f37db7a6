package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The topics of test/chaos/cluster.
const (
	ordersTopic      = "orders"
	ordersPartitions = 4
	smallTopic       = "small"
)

// clients are all clients of the cluster and what they recorded.
type clients struct {
	seeds []string
	// resolve, if set, maps the address of a seed to the one that is dialed.
	resolve func(ctx context.Context, address string) (string, error)
	record  *recorder
	seen    *leaders
	random  *rand.Rand

	admin     *kgo.Client // asks for metadata, latest offsets and topics, each time once
	producers []*producer
	cancel    context.CancelFunc
	running   sync.WaitGroup

	mu    sync.Mutex
	conns map[net.Conn]struct{}
	tails map[string]map[int32]int64 // their next offsets, by name and partition
}

// options of every client: a lost connection is noticed and made anew soon.
//
// A broker that is killed before its first response on a connection produces an EOF. Without AlwaysRetryEOF, franz-go
// can take that for missing SASL credentials and fail its buffered records.
func (c *clients) options() []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(c.seeds...), kgo.Dialer(c.dial), kgo.MetadataMinAge(100 * time.Millisecond), kgo.MetadataMaxAge(2 * time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }), kgo.RequestTimeoutOverhead(2 * time.Second),
		kgo.AlwaysRetryEOF(),
	}
}

// tracked is a connection that resets may end.
type tracked struct {
	net.Conn
	forget func()
}

func (t *tracked) Close() error {
	t.forget()
	return t.Conn.Close()
}

func (c *clients) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if c.resolve != nil && slices.Contains(c.seeds, address) {
		var err error
		if address, err = c.resolve(ctx, address); err != nil {
			return nil, &net.OpError{Op: "dial", Net: network, Err: err}
		}
	}
	conn, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.conns[conn] = struct{}{}
	return &tracked{conn, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.conns, conn)
	}}, nil
}

// reset resets all connections of the clients, so that neither side knows what the other got.
func (c *clients) reset() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for conn := range c.conns {
		if tcp, ok := conn.(*net.TCPConn); ok {
			_ = tcp.SetLinger(0)
		}
		conn.Close()
		n++
	}
	return n
}

func newClients(seeds []string, seed uint64, record *recorder) (c *clients, err error) {
	c = &clients{seeds: seeds, record: record, seen: newLeaders(), random: rand.New(rand.NewPCG(seed, 2)), conns: map[net.Conn]struct{}{}, tails: map[string]map[int32]int64{}}
	c.admin, err = kgo.NewClient(append(c.options(), kgo.RequestRetries(0), kgo.RetryTimeout(10*time.Second))...)
	return c, err
}

func startClients(ctx context.Context, seeds []string, seed uint64, withGroups bool, record *recorder) (*clients, error) {
	c, err := newClients(seeds, seed, record)
	if err != nil {
		return nil, err
	}
	for i, m := range []manner{idempotent, idempotent, once, weak} {
		p, err := c.newProducer([]string{"idempotent 1", "idempotent 2", "once", "weak"}[i], uint64(i+1), m)
		if err != nil {
			return nil, err
		}
		c.producers = append(c.producers, p)
	}
	running, cancel := context.WithCancel(ctx)
	c.cancel = cancel
	for _, p := range c.producers {
		random := rand.New(rand.NewPCG(c.random.Uint64(), 0))
		c.running.Go(func() { p.run(running, 20*time.Millisecond, random) })
	}
	c.running.Go(func() { c.tail(running, "tail 1") })
	c.running.Go(func() { c.tail(running, "tail 2") })
	c.running.Go(func() { c.again(running, 20*time.Second) })
	c.running.Go(func() { c.probe(running, 200*time.Millisecond) })
	for i := range smallClients {
		random := rand.New(rand.NewPCG(c.random.Uint64(), 0))
		p, err := c.newProducer(fmt.Sprintf("small %d", i+1), uint64(100+i), once)
		if err != nil {
			cancel()
			return nil, err
		}
		c.producers = append(c.producers, p)
		c.running.Go(func() { c.useSmall(running, p, random) })
	}
	book := &ledger{}
	for range topicClients {
		random := rand.New(rand.NewPCG(c.random.Uint64(), 0))
		c.running.Go(func() { c.useTopics(running, book, random) })
	}
	if withGroups {
		c.startGroups(running)
	}
	return c, nil
}

// rest lets time pass; false when the clients are to end.
func rest(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// stop ends all clients; records that were begun are waited for.
func (c *clients) stop(ctx context.Context) error {
	c.cancel()
	c.running.Wait()
	var errs []error
	for _, p := range c.producers {
		errs = append(errs, p.finish(ctx))
	}
	return errors.Join(errs...)
}

// drainAll reads everything that there is in the end.
func (c *clients) drainAll(ctx context.Context) error {
	for p := range int32(ordersPartitions) {
		op, err := c.drain(ctx, ordersTopic, p)
		if err != nil {
			return err
		}
		c.record.add(ordersTopic, op)
	}
	op, err := c.drain(ctx, smallTopic, 0)
	if err == nil {
		c.record.add(smallTopic, op)
	}
	return err
}

// electPreferred asks for the preferred leaders everywhere.
func (c *clients) electPreferred(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	_, err := kadm.NewClient(c.admin).ElectLeaders(ctx, kadm.ElectPreferredReplica, nil)
	return err
}
