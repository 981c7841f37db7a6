package node

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/testkit/delayproxy"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/txn"
)

// These benchmarks produce the section "Round trips" of docs/benchmarks.md. Run them with -benchtime=1x.

const benchRoundTrip = 70 * time.Millisecond

// delayed returns the address of a proxy that puts another benchRoundTrip away.
func (c *testCluster) delayed(address string) string {
	proxy, err := delayproxy.Start("127.0.0.1:0", address, benchRoundTrip)
	c.must(err)
	c.t.Cleanup(proxy.Close)
	return proxy.Addr()
}

// advertiseVoter makes a prepared voter advertise another address.
func (c *testCluster) advertiseVoter(i int, address string) {
	host, port, err := config.SplitAddress(address)
	c.must(err)
	voter := &c.shared.Voters[i]
	c.nodes[voter.ID].config.AdvertisedController, voter.Host, voter.Port = address, host, int(port)
}

// requestCounter counts the requests of one API on each connection. If each waits for the previous response, the
// highest count is a number of round trips that does not depend on the machine's load.
type requestCounter struct {
	key     kmsg.Key
	address string

	mu     sync.Mutex
	counts map[net.Conn]int
}

func (c *testCluster) countRequests(key kmsg.Key, target string) *requestCounter {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	c.must(err)
	c.t.Cleanup(func() { listener.Close() })
	r := &requestCounter{key: key, address: listener.Addr().String(), counts: map[net.Conn]int{}}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go r.forward(client, target)
		}
	}()
	return r
}

func (r *requestCounter) forward(client net.Conn, target string) {
	defer client.Close()
	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		_, _ = io.Copy(client, server) // Either side's end closes the other.
		client.Close()
	}()
	for requests := io.TeeReader(client, server); err == nil; {
		var head struct {
			Size int32
			Key  kmsg.Key
		}
		if err = binary.Read(requests, binary.BigEndian, &head); err != nil {
			return
		}
		if head.Key == r.key {
			r.mu.Lock()
			r.counts[client]++
			r.mu.Unlock()
		}
		_, err = io.CopyN(io.Discard, requests, int64(head.Size)-2)
	}
}

// report publishes the counts since its last call.
func (r *requestCounter) report(b *testing.B) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(len(r.counts))/float64(b.N), "connections")
	b.ReportMetric(float64(slices.Max(slices.Collect(maps.Values(r.counts)))), "trips")
	clear(r.counts)
}

// dialController connects to a voter without a delay.
func (c *testCluster) dialController(id ident.NodeID) *wire.Conn {
	conn, err := new(wire.Dialer).Dial(c.t.Context(), c.nodes[id].config.ControllerListener)
	c.must(err)
	c.t.Cleanup(conn.Close)
	return conn
}

// pauses returns a function that waits for a random time below limit.
func pauses(seed int, limit time.Duration) func() {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	return func() { <-time.After(time.Duration(random.Float64() * float64(limit))) }
}

// tripSamples collects durations by name.
type tripSamples struct {
	mu     sync.Mutex
	byName map[string][]time.Duration
}

func (s *tripSamples) since(name string, start time.Time) {
	took := time.Since(start)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byName[name] = append(s.byName[name], took)
}

// sampleTrips runs clients concurrently, and reports the mean of each name in round trips. It omits the first quarter
// of the samples, which include connecting.
func sampleTrips(b *testing.B, clients int, run func(client int, samples *tripSamples) error) {
	samples := &tripSamples{byName: map[string][]time.Duration{}}
	for b.Loop() {
		var running sync.WaitGroup
		for client := range clients {
			running.Go(func() {
				if err := run(client, samples); err != nil {
					b.Error(err)
				}
			})
		}
		running.Wait()
	}
	b.ReportMetric(0, "ns/op")
	for name, all := range samples.byName {
		var sum time.Duration
		warm := all[len(all)/4:]
		for _, took := range warm {
			sum += took
		}
		b.ReportMetric(sum.Seconds()/float64(len(warm))/benchRoundTrip.Seconds(), "trips/"+name)
	}
}

func BenchmarkRoundTripsQuorum(b *testing.B) {
	c := emptyCluster(b)
	c.prepare(3, 0)
	for i, voter := range c.shared.Voters {
		c.advertiseVoter(i, c.delayed(c.nodes[voter.ID].config.ControllerListener))
	}
	c.startAll()
	c.waitReady(1000, 1001, 1002)
	leader := c.quorumLeader(1000)
	for _, load := range []struct {
		name    string
		clients int
		pause   time.Duration
	}{{"isolated", 1, 12 * benchRoundTrip}, {"consecutive", 1, 0}, {"concurrent", 16, benchRoundTrip}} {
		b.Run(load.name, func(b *testing.B) {
			var conns []*wire.Conn
			for range load.clients {
				conns = append(conns, c.dialController(leader))
			}
			sampleTrips(b, load.clients, func(client int, samples *tripSamples) error {
				pause := pauses(client, load.pause)
				for range 40 {
					pause()
					start := time.Now()
					if err := createACLs(b.Context(), conns[client], fmt.Sprint(client, start), 1); err != nil {
						return err
					}
					samples.since("commit", start)
				}
				return nil
			})
		})
	}
}

// createACLs commits so many records of slightly more than the size of prefix.
func createACLs(ctx context.Context, conn *wire.Conn, prefix string, count int) error {
	request := kmsg.NewPtrCreateACLsRequest()
	for i := range count {
		request.Creations = append(request.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceTypeGroup, ResourceName: fmt.Sprint(prefix, i),
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:bench", Host: "*",
			Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
		})
	}
	response, err := conn.Request(ctx, request)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.(*kmsg.CreateACLsResponse).Results[0].ErrorCode)
}

// BenchmarkRoundTripsSnapshot has a new broker install a snapshot of 13 MB.
func BenchmarkRoundTripsSnapshot(b *testing.B) {
	c := emptyCluster(b)
	c.shared.Snapshots = Snapshots{MaxNewBytes: 12 << 20}
	c.prepare(1, 0)
	counter := c.countRequests(kmsg.FetchSnapshot, c.nodes[1000].config.ControllerListener)
	c.advertiseVoter(0, c.delayed(counter.address))
	c.startAll()
	c.waitReady(1000)
	conn := c.dialController(1000)
	for i := range 26 {
		c.must(createACLs(b.Context(), conn, fmt.Sprint(i, strings.Repeat("x", 950)), 500))
	}
	c.waitMetric(1000, "highwater_metadata_snapshot_bytes", atLeast(12<<20))
	for b.Loop() {
		id := ident.NodeID(len(c.nodes))
		cfg := c.baseConfig(id)
		c.holdData(&cfg)
		cfg.Shared = c.shared
		c.add(cfg)
		c.start(id)
		c.waitReady(id)
	}
	counter.report(b)
}

// BenchmarkRoundTripsTransaction writes 1 record in each transaction, to a partition whose leader is not the
// coordinator. All producers share 1 partition of the state topic.
func BenchmarkRoundTripsTransaction(b *testing.B) {
	c := emptyCluster(b)
	c.prepare(1, 3)
	for id := range ident.NodeID(3) {
		cfg := &c.nodes[id].config
		cfg.AdvertisedInternal = c.delayed(cfg.InternalListener)
	}
	c.startAll()
	c.waitReady(0, 1, 2)
	c.createOn(txn.Topic, 0, 1, 2)
	c.createOn("orders", 1, 2, 0)
	c.inSync("orders", 3)
	for _, load := range []struct {
		name      string
		versions  *kversion.Versions
		producers int
	}{{"TV2", kversion.Stable(), 1}, {"old", kversion.V3_7_0(), 1}, {"TV2-concurrent", kversion.Stable(), 16}} {
		b.Run(load.name, func(b *testing.B) {
			var producers []*kgo.Client
			for i := range load.producers {
				id := kgo.TransactionalID(fmt.Sprint(load.name, i))
				producers = append(producers, c.client(id, kgo.MaxVersions(load.versions), kgo.ProducerLinger(0)))
			}
			sampleTrips(b, load.producers, func(client int, samples *tripSamples) error {
				pauses(client, 8*benchRoundTrip)()
				return runTransactions(b.Context(), producers[client], samples)
			})
		})
	}
}

func runTransactions(ctx context.Context, producer *kgo.Client, samples *tripSamples) error {
	for range 16 {
		began := time.Now()
		if err := producer.BeginTransaction(); err != nil {
			return err
		}
		if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
			return err
		}
		written := time.Now()
		if err := producer.EndTransaction(ctx, kgo.TryCommit); err != nil {
			return err
		}
		samples.since("commit", written)
		samples.since("transaction", began)
	}
	return nil
}

// BenchmarkRoundTripsMirror copies a backlog from 1 source broker to 1 broker with a memory limit of 512 MiB.
func BenchmarkRoundTripsMirror(b *testing.B) {
	const backlog = 240e6
	source := emptyCluster(b)
	source.prepare(1, 1)
	direct := source.nodes[0].config.ExternalListener
	counter := source.countRequests(kmsg.Fetch, direct)
	distant := source.delayed(counter.address)
	source.nodes[0].config.AdvertisedExternal = distant
	source.startAll()
	source.waitReady(0)
	producer := source.client(
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(64<<10), kgo.ProducerLinger(0),
		kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, direct)
		}))

	for _, partitions := range []int32{1, 16} {
		topic, value := fmt.Sprint("partitions-", partitions), make([]byte, 10_000)
		source.createTopic(topic, partitions, 1, nil)
		records := make([]*kgo.Record, int(backlog)/len(value))
		for i := range records {
			records[i] = &kgo.Record{Topic: topic, Partition: int32(i) % partitions, Value: value}
		}
		source.must(producer.ProduceSync(b.Context(), records...).FirstErr())
		b.Run(topic, func(b *testing.B) {
			for b.Loop() {
				copied := startMirror(b, distant, topic, partitions)
				copied.waitMetric(0, `highwater_mirror_received_bytes_total{mirror="m"}`, atLeast(backlog))
				copied.stopAll()
			}
			counter.report(b)
		})
	}

	b.Run("lag", func(b *testing.B) {
		source.createTopic("live", 1, 1, nil)
		consumer := startMirror(b, distant, "live", 1).client(kgo.ConsumeTopics("live"))
		sampleTrips(b, 1, func(_ int, samples *tripSamples) error {
			pause := pauses(0, 4*benchRoundTrip)
			for range 40 {
				pause()
				start := time.Now()
				err := producer.ProduceSync(b.Context(), &kgo.Record{Topic: "live"}).FirstErr()
				if err := errors.Join(err, consumer.PollFetches(b.Context()).Err()); err != nil {
					return err
				}
				samples.since("record", start)
			}
			return nil
		})
	})
}

// startMirror returns a new cluster that copies a topic.
func startMirror(b *testing.B, bootstrap, topic string, partitions int32) *mirroredCluster {
	c := &mirroredCluster{testCluster: emptyCluster(b)}
	content, err := json.Marshal([]nodeapi.MirrorConfig{{Name: "m", Bootstrap: []string{bootstrap}}})
	file := filepath.Join(c.dir, "mirrors.json")
	c.must(errors.Join(err, os.WriteFile(file, content, 0o600)))
	c.shared.ClusterID[0]++
	c.prepare(1, 1)
	c.nodes[0].config.MirrorsFile, c.nodes[0].config.MemoryLimitBytes = file, 512<<20
	c.startAll()
	c.waitReady(0)
	c.createTopic(topic, partitions, 1, nil)
	now := time.Now().UnixMilli()
	c.setLink(topic, mirrorlink.Link{Serial: 1, Mirror: "m", State: mirrorlink.Copying, SeededAtMs: now})
	return c
}
