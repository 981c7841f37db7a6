package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/localkube/fault"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// cuttableCluster has brokers 0 to 2 in their own racks, whose connections to other nodes can be cut. Broker 0 leads orders-0.
type cuttableCluster struct {
	*tieredCluster
	network *fault.Table
	// stuck is closed to block the writes to broker 1's logs.
	stuck chan struct{}
}

func newCuttableCluster(t *testing.T) *cuttableCluster {
	t.Helper()
	c := &cuttableCluster{prepareTiered(t, 3, nil), fault.NewTable("127.0.0.1"), make(chan struct{})}
	t.Cleanup(c.network.Close)
	addresses := map[string]string{"1000": c.nodes[1000].config.AdvertisedController}
	for id := range ident.NodeID(3) {
		addresses[fmt.Sprint(id)] = c.nodes[id].config.AdvertisedInternal
	}
	for name, address := range addresses {
		c.network.SetTargets(name, map[string]string{"peers": address})
	}
	for id := range ident.NodeID(3) {
		var hosts []byte
		for name, address := range addresses {
			proxy, err := c.network.Address(fmt.Sprint(id), name, "peers")
			c.must(err)
			hosts = fmt.Appendln(hosts, address, proxy)
		}
		cfg := &c.nodes[id].config
		cfg.Rack, cfg.HostsFile = fmt.Sprintf("rack-%d", id), filepath.Join(c.dir, fmt.Sprint("hosts-", id))
		cfg.Timing.ShutdownTimeout = time.Second
		c.must(os.WriteFile(cfg.HostsFile, hosts, 0o644))
	}
	c.nodes[1].disk = vfs.Inject(c.nodes[1].disk, func(op, path string) error {
		select {
		case <-c.stuck:
			if op == vfs.OpWrite && strings.Contains(path, "orders") {
				<-t.Context().Done()
			}
		default:
		}
		return nil
	})
	c.run()
	c.createWithConfigs("orders", []int32{0, 1, 2})
	c.wholeISR(3)
	c.setClientZones(loopbackZones)
	return c
}

// watchedConsumer reads orders-0 in the background.
type watchedConsumer struct {
	name string
	from *fetchedFrom
	// offsets has that of each record.
	offsets chan int64
}

func (c *cuttableCluster) watchConsumer(name string, opts []kgo.Opt) watchedConsumer {
	w := watchedConsumer{name, &fetchedFrom{bytes: map[int32]int{}}, make(chan int64, 1<<16)}
	// franz-go's default interval between refreshes. With this seed, its retries cannot miss the healthy broker.
	common := []kgo.Opt{kgo.MetadataMinAge(5 * time.Second), kgo.SeedBrokers(c.nodes[2].config.AdvertisedExternal), kgo.ConsumeTopics("orders")}
	client := c.client(slices.Concat(common, opts, []kgo.Opt{kgo.WithHooks(w.from)})...)
	go func() {
		for ctx := c.t.Context(); ctx.Err() == nil; {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { w.offsets <- r.Offset })
		}
	}()
	return w
}

// consumersAtFollower returns consumers of each kind that read from broker 1.
func (c *cuttableCluster) consumersAtFollower() (consumers []watchedConsumer) {
	for name, opts := range map[string][]kgo.Opt{
		"client.rack":       {kgo.Rack("rack-1"), kgo.FetchMaxWait(time.Minute)},
		"without a session": {kgo.Rack("rack-1"), kgo.FetchMaxWait(500 * time.Millisecond), kgo.DisableFetchSessions()},
		"clientZones": {
			kgo.Dialer(dialerIn(c.t, 1).DialContext), kgo.SoftwareNameAndVersion("kgo", redirectableKgo), kgo.FetchMaxWait(time.Second),
		},
	} {
		consumers = append(consumers, c.watchConsumer(name, opts))
	}
	producer := c.client()
	c.eventually("the consumers read from the follower", func() error {
		c.awaitRecord(consumers, c.writeRecord(producer), time.Now().Add(time.Minute))
		return readOnlyFrom(consumers, 1)
	})
	return consumers
}

func (c *cuttableCluster) writeRecord(producer *kgo.Client) (offset int64) {
	c.t.Helper()
	record, err := producer.ProduceSync(c.deadline(), &kgo.Record{Topic: "orders", Value: []byte("v")}).First()
	c.must(err)
	return record.Offset
}

func (c *cuttableCluster) awaitRecord(consumers []watchedConsumer, offset int64, deadline time.Time) {
	c.t.Helper()
	ctx, cancel := context.WithDeadline(c.t.Context(), deadline)
	defer cancel()
	for _, w := range consumers {
		for got := int64(-1); got < offset; {
			select {
			case got = <-w.offsets:
			case <-ctx.Done():
				c.t.Fatalf("consumer %q lacks offset %d; bytes by broker: %v", w.name, offset, w.from.take())
			}
		}
	}
}

// readOnlyFrom checks the Fetch responses since its last call.
func readOnlyFrom(consumers []watchedConsumer, broker int32) (err error) {
	for _, w := range consumers {
		bytes := w.from.take()
		delete(bytes, broker)
		if len(bytes) > 0 {
			err = fmt.Errorf("consumer %q has read bytes from other brokers than %d: %v", w.name, broker, bytes)
		}
	}
	return err
}

// awaitDeparture waits until the consumers send their Fetch requests to the leader.
func (c *cuttableCluster) awaitDeparture(consumers []watchedConsumer) {
	c.t.Helper()
	for _, w := range consumers {
		c.eventually(w.name+" is redirected", func() error {
			if to := w.from.lastRequested.Load(); to != 0 {
				return fmt.Errorf("it fetches from broker %d", to)
			}
			return nil
		})
	}
}

func TestConsumersLeaveAFollowerThatIsCutOff(t *testing.T) {
	t.Parallel()
	isolate := func(c *cuttableCluster) { c.network.Cut("1", fault.Any, fault.Any, false) }
	for name, test := range map[string]struct {
		cut func(*cuttableCluster)
		// idle partitions get no record after the cut. fenced followers leave the ISR in time for new records to be committed.
		idle, fenced, relayed bool
	}{
		"from all nodes":       {cut: isolate, fenced: true},
		"from all nodes, idle": {cut: isolate, fenced: true, idle: true},
		"from the leader":      {cut: func(c *cuttableCluster) { c.network.Cut("1", "0", fault.Any, false) }},
		"from responses, idle": {cut: func(c *cuttableCluster) { c.network.Cut("0", "1", fault.Any, true) }, idle: true},
		"from the quorum":      {cut: func(c *cuttableCluster) { c.network.Cut("1", "1000", fault.Any, false) }, fenced: true},
		"by refusal":           {cut: func(c *cuttableCluster) { c.network.Remove("1") }, fenced: true},
		"by a stuck disk":      {cut: func(c *cuttableCluster) { close(c.stuck) }},
		"with the relay":       {cut: isolate, fenced: true, relayed: true},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && name != "from all nodes" {
				t.Skip("takes 20 s")
			}
			t.Parallel()
			c := newCuttableCluster(t)
			if test.relayed {
				c.finalizeUpgrade()
				c.configure("orders", topicconfig.RelayEnable, "true")
				c.relayTo(1)
			}
			consumers := c.consumersAtFollower()
			producer := c.client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
			c.awaitRecord(consumers, c.writeRecord(producer), time.Now().Add(time.Minute))

			test.cut(c)
			began, limit := time.Now(), wait.Scaled(10*time.Second)
			switch {
			case name == "from the quorum": // The follower still fetches, so it may keep its consumers.
				c.wholeISR(2)
				c.awaitRecord(consumers, c.writeRecord(producer), began.Add(limit))
				return
			case test.idle:
			case test.fenced:
				c.awaitRecord(consumers, c.writeRecord(producer), began.Add(limit))
			default:
				c.writeRecord(producer)
			}
			c.awaitDeparture(consumers)
			t.Logf("took %v", time.Since(began).Round(100*time.Millisecond))
			if time.Since(began) > limit {
				t.Errorf("the consumers needed more than %v", limit)
			}
			_ = readOnlyFrom(consumers, 0)
			c.holds(replication.ReadLeaseDuration, func() error { return readOnlyFrom(consumers, 0) })
		})
	}
}

// holds checks a condition repeatedly for some time.
func (c *testCluster) holds(duration time.Duration, check func() error) {
	c.t.Helper()
	for began := time.Now(); time.Since(began) < duration; pace() {
		c.must(check())
	}
}

func TestAnIdleFollowerKeepsItsConsumers(t *testing.T) {
	if testing.Short() {
		t.Skip("takes 20 s")
	}
	t.Parallel()
	c := newCuttableCluster(t)
	consumers := c.consumersAtFollower()
	c.holds(replication.ReadLeaseDuration*3/2, func() error { return readOnlyFrom(consumers, 1) })
	c.finalizeUpgrade()
	c.configure("orders", topicconfig.RelayEnable, "true") // The replica moves to another session.
	c.holds(replication.ReadLeaseDuration*3/2, func() error { return readOnlyFrom(consumers, 1) })
	c.awaitRecord(consumers, c.writeRecord(c.client()), time.Now().Add(time.Minute))
	c.must(readOnlyFrom(consumers, 1))
}

// A client that stayed connected would keep requesting its metadata from the isolated broker.
func TestIsolatedFollowerReportsNoLogEndAndDisconnects(t *testing.T) {
	if testing.Short() {
		t.Skip("takes 10 s")
	}
	t.Parallel()
	c := newCuttableCluster(t)
	consumer := c.plainConsumer(3, 1, "app", 12)
	fetch := func(epoch int32) kmsg.FetchResponseTopicPartition {
		request := nodetest.FetchRequest(ident.UUID{}, 0, 1, 0)
		request.Version, request.Rack, request.Topics[0].Topic = 12, "rack-1", "orders"
		request.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch
		return consumer.send(request).(*kmsg.FetchResponse).Topics[0].Partitions[0]
	}
	c.network.Cut("1", fault.Any, fault.Any, false)
	// Java stays with a follower that responds with UNKNOWN_LEADER_EPOCH.
	c.eventually("a consumer that knows a later leader is rejected", func() error {
		if code := fetch(100).ErrorCode; code != kerr.NotLeaderForPartition.Code {
			return fmt.Errorf("error code %d", code)
		}
		return nil
	})
	if p := fetch(-1); p.ErrorCode != 0 || p.PreferredReadReplica != 0 || p.HighWatermark != -1 {
		t.Errorf("got %+v, want a redirect without a high watermark", p)
	}
	c.must(consumer.conn.SetReadDeadline(time.Now().Add(time.Minute)))
	if _, err := consumer.conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want the end of the connection", err)
	}
}

// The follower redirects its consumers to a broker that has stopped, and its metadata still names that as the leader.
func TestConsumersOfAnIsolatedFollowerFindANewLeader(t *testing.T) {
	if testing.Short() {
		t.Skip("takes 15 s")
	}
	t.Parallel()
	c := newCuttableCluster(t)
	consumers := c.consumersAtFollower()
	producer := c.client(kgo.SeedBrokers(c.nodes[2].config.AdvertisedExternal))
	c.network.Cut("1", fault.Any, fault.Any, false)
	began := time.Now()
	c.writeRecord(producer) // It is committed once the follower is fenced.
	c.mustStop(0)
	c.awaitRecord(consumers, c.writeRecord(producer), began.Add(wait.Scaled(10*time.Second)))
	t.Logf("took %v", time.Since(began).Round(100*time.Millisecond))
}

func TestConsumersOfAnIsolatedLeaderFindItsSuccessor(t *testing.T) {
	t.Parallel()
	c := newCuttableCluster(t)
	healthy := kgo.SeedBrokers(c.nodes[2].config.AdvertisedExternal)
	var consumers []watchedConsumer
	for name, opts := range map[string][]kgo.Opt{"in a session": nil, "without a session": {kgo.DisableFetchSessions()}} {
		consumers = append(consumers, c.watchConsumer(name, append(opts, kgo.Rack("rack-0"), kgo.FetchMaxWait(500*time.Millisecond))))
	}
	c.awaitRecord(consumers, c.writeRecord(c.client()), time.Now().Add(time.Minute))
	c.network.Cut("0", fault.Any, fault.Any, false)
	began := time.Now()
	c.eventually("another broker leads", func() error {
		response, err := kmsg.NewPtrMetadataRequest().RequestWith(c.deadline(), c.client(healthy).SeedBrokers()[0])
		if err == nil && response.Topics[0].Partitions[0].Leader <= 0 {
			err = errors.New("there is no new leader")
		}
		return err
	})
	c.awaitRecord(consumers, c.writeRecord(c.client(healthy)), began.Add(wait.Scaled(20*time.Second)))
	t.Logf("took %v", time.Since(began).Round(100*time.Millisecond))
}
