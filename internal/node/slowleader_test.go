package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/delayproxy"
	"github.com/highwater-io/highwater/internal/testkit/testaddr"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// slowDisk has one kind of operation on a partition's log or the flush journal take so long.
func slowDisk(slow string, took time.Duration) func(op, path string) error {
	return func(op, path string) error {
		if op == slow && (strings.HasSuffix(path, ".log") || strings.Contains(path, "flush-journal")) {
			<-time.After(took)
		}
		return nil
	}
}

// A disk that is slow but alive costs its node the leadership while all are still in sync; one that is as slow as the
// others' does not.
func TestLeadershipLeavesASlowDiskBeforeTheISRShrinks(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	c.shared.LeaderBalance.Interval = Duration(time.Second) // nothing gives it back meanwhile
	disks := c.onMemory(false, 3)
	always := "1"
	c.createTopic("orders", 1, 3, map[string]*string{"flush.messages": &always})
	client := c.client(kgo.ProducerLinger(0))
	c.produce(client, "orders", 0, 20)
	before := c.inSync("orders", 3)
	old := ident.NodeID(before.Leader)

	ctx, cancel := context.WithCancel(t.Context())
	var producing sync.WaitGroup
	producing.Go(func() {
		for ctx.Err() == nil {
			_ = client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("more")}).FirstErr()
			pace()
		}
	})
	defer producing.Wait()
	defer cancel()

	disks.breaks(old, slowDisk(vfs.OpSync, 800*time.Millisecond))
	began := time.Now()
	moved := before
	c.eventually("another leader", func() error {
		now, err := c.partition("orders")
		switch {
		case err != nil:
			return err
		case len(now.ISR) != 3:
			t.Fatalf("the ISR is %v, led by %d", now.ISR, now.Leader)
		case now.Leader == before.Leader:
			return errors.New("the same leader")
		}
		moved = now
		return nil
	})
	took := time.Since(began)
	t.Logf("leadership moved from %d to %d after %s, with ISR %v", old, moved.Leader, took.Round(time.Millisecond), moved.ISR)
	if took < replication.SlowLeaderAfter {
		t.Errorf("it took %s, want at least %s", took, replication.SlowLeaderAfter)
	}
	c.eventually("the metrics tell of it", func() error {
		for name, want := range map[string]float64{"highwater_slow_leader": 1, "highwater_slow_leader_moves_total": 1} {
			if got, err := c.metric(old, name); err != nil || got != want {
				return fmt.Errorf("%s is %v: %w", name, got, err)
			}
		}
		return nil
	})
	if code, facts := c.probe(old, "/facts"); !strings.Contains(facts, `"kind":"LeaderSlow"`) {
		t.Errorf("facts: %d %s", code, facts)
	}
	rounds := time.Now()
	c.eventually("three rounds of the balancer", func() error {
		now, err := c.partition("orders")
		if err == nil && now.LeaderEpoch != moved.LeaderEpoch {
			t.Fatalf("leader %d in epoch %d, was %d in %d", now.Leader, now.LeaderEpoch, moved.Leader, moved.LeaderEpoch)
		}
		if passed := time.Since(rounds); passed < 3*time.Second {
			return fmt.Errorf("%s passed", passed)
		}
		return err
	})
}

// A write holds its replica's mutex, which a flush does not: a fetch for many partitions meets one after the other.
// The follower connects only once the writes are slow, so its first request has all partitions.
func TestSlowWritesToManyPartitionsAreNoticed(t *testing.T) {
	t.Parallel()
	const partitions = 24
	c := emptyCluster(t)
	address := testaddr.Free(t)
	connect := func(listener string) *delayproxy.Proxy {
		proxy, err := delayproxy.Start(address, listener, 0)
		c.must(err)
		t.Cleanup(proxy.Close)
		return proxy
	}
	var proxy *delayproxy.Proxy
	disks := c.onMemory(false, 2, func(config *Config) {
		if config.NodeID == 0 {
			proxy, config.AdvertisedInternal = connect(config.InternalListener), address
		}
	})
	ctx, cancel := context.WithCancel(t.Context())
	var producing sync.WaitGroup
	defer producing.Wait()
	defer cancel()
	var topics []string
	for i := range partitions {
		topics = append(topics, fmt.Sprint("orders-", i))
		c.createOn(topics[i], 0, 1)
	}
	for _, topic := range topics {
		c.moved(topic, 0, 1)
	}
	proxy.Close()
	var writes atomic.Uint64
	disks.breaks(0, func(op, path string) error { // not all in step
		millis := 600 + rand.New(rand.NewPCG(1, writes.Add(1))).IntN(400)
		return slowDisk(vfs.OpWrite, time.Duration(millis)*time.Millisecond)(op, path)
	})
	for _, topic := range topics {
		client := c.client(kgo.ProducerLinger(0), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		producing.Go(func() {
			for ctx.Err() == nil {
				_ = client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("more")}).FirstErr()
				pace()
			}
		})
	}
	c.eventually("slow writes", func() error {
		if n := writes.Load(); n < 2*partitions {
			return fmt.Errorf("%d writes", n)
		}
		return nil
	})
	connect(c.nodes[0].config.InternalListener)
	c.eventually("node 0 asks to lead nothing", func() error {
		if got, err := c.metric(0, "highwater_slow_leader"); err != nil || got != 1 {
			return errors.Join(fmt.Errorf("highwater_slow_leader is %v", got), err)
		}
		return nil
	})
	cancel()
	for _, topic := range topics {
		c.eventually("node 1 leads "+topic, func() error {
			p, err := c.partition(topic)
			if err == nil && p.Leader != 1 {
				err = fmt.Errorf("leader %d, ISR %v", p.Leader, p.ISR)
			}
			return err
		})
	}
	disks.breaks(0, nil)
}
