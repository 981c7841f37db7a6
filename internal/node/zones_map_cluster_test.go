package node

import (
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/clientzone"
)

// loopbackZones places 127.0.1.x in rack-0, 127.0.2.x in rack-1 and 127.0.3.x in rack-2.
const loopbackZones = "127.0.1.0/24=rack-0,127.0.2.0/24=rack-1,127.0.3.0/24=rack-2"

// redirectableKgo is a version of franz-go that brokers redirect.
const redirectableKgo = "v1.22.4"

// dialerIn connects from an address in the zone of a broker.
func dialerIn(t testing.TB, broker ident.NodeID) *net.Dialer {
	t.Helper()
	address := &net.TCPAddr{IP: net.IPv4(127, 0, byte(broker+1), 1)}
	listener, err := net.ListenTCP("tcp", address)
	if err != nil {
		t.Skipf("the loopback interface lacks %s: %v", address.IP, err)
	}
	listener.Close()
	return &net.Dialer{LocalAddr: address}
}

// setClientZones returns once every broker has the map. An empty one removes it.
func (c *testCluster) setClientZones(text string) {
	c.t.Helper()
	change := kadm.AlterConfig{Name: brokerconfig.ClientZones, Value: &text}
	if text == "" {
		change.Op = kadm.DeleteConfig
	}
	altered, err := kadm.NewClient(c.client()).AlterBrokerConfigs(c.t.Context(), []kadm.AlterConfig{change})
	if err != nil || altered[0].Err != nil {
		c.t.Fatal(altered, err)
	}
	for id := range ident.NodeID(3) {
		c.eventually("the map", func() error {
			_, err := c.metric(id, "highwater_zone_traffic_bytes_total"+zoneSeries("produce", "rack-0", c.nodes[id].config.Rack))
			if (err == nil) != (text != "") {
				return fmt.Errorf("broker %d has the old one", id)
			}
			return nil
		})
	}
}

// zoneProxies stand in front of the brokers' listeners, and count all bytes between zones in both directions.
type zoneProxies struct {
	t  *testing.T
	mu sync.Mutex
	// crossed has the transfers to and from each broker.
	crossed map[ident.NodeID][]transfer
}

type transfer struct {
	at    time.Time
	kind  string
	bytes int
}

type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) {
	f(p)
	return len(p), nil
}

// listen returns the address of a proxy that keeps its clients' source addresses.
func (p *zoneProxies) listen(broker ident.NodeID, target string, internal bool) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		p.t.Fatal(err)
	}
	var running sync.WaitGroup
	p.t.Cleanup(func() { listener.Close(); running.Wait() })
	running.Go(func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			source := client.RemoteAddr().(*net.TCPAddr).IP.To4()
			server, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: source}}).Dial("tcp", target)
			if err != nil {
				client.Close()
				continue
			}
			forward := func(to, from net.Conn, kind string) {
				defer to.Close()
				if internal { // Each broker has a zone to itself.
					kind = "replication"
				} else if source[2] == 0 || source[2] == byte(broker+1) {
					kind = "uncounted"
				}
				_, _ = io.Copy(to, io.TeeReader(from, writerFunc(func(b []byte) {
					p.mu.Lock()
					defer p.mu.Unlock()
					p.crossed[broker] = append(p.crossed[broker], transfer{time.Now(), kind, len(b)})
				})))
			}
			running.Go(func() { forward(server, client, "produce") })
			running.Go(func() { forward(client, server, "consume") })
		}
	})
	return listener.Addr().String()
}

// addSince adds a broker's bytes from a time on to sums by kind.
func (p *zoneProxies) addSince(sums map[string]float64, broker ident.NodeID, since time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.crossed[broker] {
		if !t.at.Before(since) {
			sums[t.kind] += float64(t.bytes)
		}
	}
}

func (c *testCluster) load(client *kgo.Client, broker ident.NodeID, by activity.Dimension) activity.Load {
	c.t.Helper()
	request, err := activity.LoadQuery.Request(by)
	if err != nil {
		c.t.Fatal(err)
	}
	response, err := request.RequestWith(c.t.Context(), client.Broker(int(broker)))
	if err != nil {
		c.t.Fatal(err)
	}
	load, err := activity.LoadQuery.Result(response)
	if err != nil {
		c.t.Fatal(err)
	}
	return load
}

func withinFivePercent(reported, counted map[string]float64) error {
	for _, kind := range []string{"produce", "replication", "consume"} {
		if counted[kind] < 1e6 || math.Abs(reported[kind]-counted[kind]) > 0.05*counted[kind] {
			return fmt.Errorf("%s: reported %.0f bytes, and the proxies counted %.0f", kind, reported[kind], counted[kind])
		}
	}
	return nil
}

func TestReportedBytesAcrossZonesAreWithinFivePercentOfAProxysCount(t *testing.T) {
	t.Parallel()
	proxies := &zoneProxies{t: t, crossed: map[ident.NodeID][]transfer{}}
	c := rackedCluster(t, func(cfg *Config) {
		cfg.AdvertisedInternal = proxies.listen(cfg.NodeID, cfg.InternalListener, true)
		cfg.AdvertisedExternal = proxies.listen(cfg.NodeID, cfg.ExternalListener, false)
	})
	c.setClientZones(loopbackZones)
	// A third of the partitions have no replica in a consumer's zone, so some reads keep crossing.
	c.createTopic("events", 6, 2, nil)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	for zone := range ident.NodeID(3) {
		client := c.client(kgo.Dialer(dialerIn(t, zone).DialContext), kgo.ClientID(fmt.Sprint("rack-", zone)), kgo.ConsumeTopics("events"),
			kgo.SoftwareNameAndVersion("kgo", redirectableKgo),
			kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
		running.Go(func() {
			for ctx.Err() == nil {
				client.PollFetches(ctx)
			}
		})
		running.Go(func() {
			for ; ctx.Err() == nil; pace() {
				client.ProduceSync(ctx, &kgo.Record{Topic: "events", Value: make([]byte, 32<<10)})
			}
		})
	}

	admin := c.client()
	for _, by := range []activity.Dimension{activity.ByClient, activity.ByTopic} {
		c.eventually("the load by "+string(by), func() error {
			reported, counted := map[string]float64{}, map[string]float64{}
			var avoidable, noReplica int64
			for id := range ident.NodeID(3) {
				for _, e := range c.load(admin, id, activity.ByReplicatedTopic).Entries {
					reported["replication"] += float64(e.PathsOut.Crossed())
				}
				load := c.load(admin, id, by)
				proxies.addSince(counted, id, time.Now().Add(-load.Duration))
				for _, e := range load.Entries {
					reported["produce"] += float64(e.PathsIn.Crossed())
					reported["consume"] += float64(e.PathsOut.Crossed())
					avoidable, noReplica = avoidable+e.PathsOut.Avoidable, noReplica+e.PathsOut.NoReplica
					if e.BytesIn > 0 && e.Zone != e.ID {
						t.Fatalf("client %q is in zone %q", e.ID, e.Zone)
					}
				}
			}
			if avoidable > 0 || noReplica == 0 {
				return fmt.Errorf("consumers read %d bytes across zones that have a replica in theirs, and %d that have none", avoidable, noReplica)
			}
			t.Log("by", by, "reported", reported, "counted", counted)
			return withinFivePercent(reported, counted)
		})
	}

	c.eventually("the metric", func() error {
		reported, counted := map[string]float64{}, map[string]float64{}
		for id := range ident.NodeID(3) {
			proxies.addSince(counted, id, time.Time{})
			own := c.nodes[id].config.Rack
			for _, other := range []string{c.nodes[(id+1)%3].config.Rack, c.nodes[(id+2)%3].config.Rack} {
				for _, series := range [][3]string{{"produce", other, own}, {"replication", own, other}, {"consume", own, other}} {
					bytes, err := c.metric(id, "highwater_zone_traffic_bytes_total"+zoneSeries(series[0], series[1], series[2]))
					if err != nil {
						return err
					}
					reported[series[0]] += bytes
				}
			}
		}
		return withinFivePercent(reported, counted)
	})
}

// plainConsumer fetches offset 0 of orders-0 from one broker, and follows no redirect.
type plainConsumer struct {
	c       *testCluster
	conn    net.Conn
	id      string
	version int16
}

func (c *testCluster) plainConsumer(zone, broker ident.NodeID, id string, version int16) plainConsumer {
	c.t.Helper()
	conn, err := dialerIn(c.t, zone).Dial("tcp", c.nodes[broker].config.AdvertisedExternal)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { conn.Close() })
	p := plainConsumer{c, conn, id, version}
	return p.claiming(redirectableKgo)
}

// claiming reports a version of franz-go as the consumer's software.
func (p plainConsumer) claiming(version string) plainConsumer {
	p.send(&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "kgo", ClientSoftwareVersion: version})
	return p
}

func (p plainConsumer) send(request kmsg.Request) kmsg.Response {
	p.c.t.Helper()
	if _, err := p.conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(p.id)).AppendRequest(nil, request, 1)); err != nil {
		p.c.t.Fatal(err)
	}
	frame, err := nodetest.ReadFrame(p.conn)
	response := request.ResponseKind()
	if err == nil {
		_, err = wire.ParseResponse(frame[4:], response)
	}
	if err != nil {
		p.c.t.Fatal(err)
	}
	return response
}

// fetch returns "records", "to N" for a redirect, or the name of an error.
func (p plainConsumer) fetch() string {
	p.c.t.Helper()
	request := nodetest.FetchRequest(ident.UUID{}, 0, 1, 0)
	request.Version, request.Topics[0].Topic = p.version, "orders"
	switch result := p.send(request).(*kmsg.FetchResponse).Topics[0].Partitions[0]; {
	case result.ErrorCode != 0:
		return kerr.TypedErrorForCode(result.ErrorCode).Message
	case result.PreferredReadReplica >= 0:
		return fmt.Sprint("to ", result.PreferredReadReplica)
	case len(result.RecordBatches) > 0:
		return "records"
	}
	return "nothing"
}

func (p plainConsumer) expect(who string, want ...string) {
	p.c.t.Helper()
	var got []string
	for range want {
		got = append(got, p.fetch())
	}
	if strings.Join(got, ", ") != strings.Join(want, ", ") {
		p.c.t.Errorf("%s got %q, want %q", who, got, want)
	}
}

func (p plainConsumer) await(want string) {
	p.c.t.Helper()
	p.c.eventually(want, func() error {
		if got := p.fetch(); got != want {
			return fmt.Errorf("got %s", got)
		}
		return nil
	})
}

func TestConsumerThatIgnoresRedirectsKeepsReceivingRecords(t *testing.T) {
	t.Parallel()
	c := rackedCluster(t, func(*Config) {})
	leader := ident.NodeID(c.wholeISR(3).Leader)
	near, far := (leader+1)%3, (leader+2)%3
	toNear, toLeader, rejected := fmt.Sprint("to ", near), fmt.Sprint("to ", leader), kerr.NotLeaderForPartition.Message
	c.writeNumbered(c.client(), 0, 1)
	c.plainConsumer(near, near, "app", 12).expect("without a map, a consumer at a follower", rejected, rejected)
	c.setClientZones(loopbackZones)

	exempt := map[string]plainConsumer{
		"a consumer with Fetch v10":       c.plainConsumer(near, leader, "app", 10),
		"an old franz-go":                 c.plainConsumer(near, leader, "app", 12).claiming("v1.22.3"),
		"a Mirror":                        c.plainConsumer(near, leader, clientzone.MirrorClientIDPrefix+"standby", 12),
		"the plugin":                      c.plainConsumer(near, leader, clientzone.PluginClientID, 12),
		"a consumer in the leader's zone": c.plainConsumer(leader, leader, "app", 12),
		"a consumer outside the map":      c.plainConsumer(3, leader, "app", 12),
	}
	for who, consumer := range exempt {
		consumer.expect(who, "records")
	}
	ignoring := c.plainConsumer(near, leader, "app", 12)
	ignoring.expect("a new connection", "records")
	ignoring.await(toNear)
	ignoring.expect("a consumer that returns", "records")
	c.plainConsumer(near, leader, "app", 12).expect("a consumer that reconnects", "records")
	for who, consumer := range exempt { // Their connections are older than the one that was redirected.
		consumer.expect(who, "records")
	}

	// A consumer arrives at a follower in another zone if its metadata is stale, or if the leader has another map.
	c.plainConsumer(near, far, "app", 12).expect("a consumer in another zone than the follower", rejected, toLeader, rejected)
	c.plainConsumer(near, near, clientzone.MirrorClientIDPrefix+"standby", 12).expect("a Mirror at a follower", rejected, rejected)
	following := c.plainConsumer(near, near, "app", 12)
	following.await("records")
	c.setClientZones("")
	following.expect("after the map is removed, a consumer at a follower", toLeader, rejected, toLeader)
}
