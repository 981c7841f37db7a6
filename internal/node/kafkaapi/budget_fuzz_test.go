package kafkaapi

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/admission"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
	"github.com/highwater-io/highwater/pkg/txn"
)

const (
	fuzzPartitions      = 8
	fuzzTransactionalID = "t"
	fuzzProducerID      = 1
	// unchargedBytes allows for a connection, free buffers, and the runtime's own allocations.
	unchargedBytes = 256 << 10
)

// fuzzedRoutes returns every listener and API of the route table.
func fuzzedRoutes() (routes []routeKey) {
	for _, entry := range new(Router).table() {
		listeners := entry.listeners()
		if entry.forwarded != nil {
			listeners = slices.Concat(listeners, external)
		}
		for _, listener := range listeners {
			if listener != wire.Internal || entry.key == kmsg.Fetch {
				routes = append(routes, routeKey{listener, entry.key})
			}
		}
	}
	return routes
}

// requestGenerator fills requests with values that mostly refer to existing objects, so that handlers do their work.
type requestGenerator struct {
	random *rand.Rand
	// inflate counts down to the array, string or byte field that gets entries elements.
	inflate, entries int
	// transactional makes the request come from the producer that initFuzzedProducer registers.
	transactional bool
}

func oneOf[T any](g *requestGenerator, values ...T) T { return values[g.random.IntN(len(values))] }

func (g *requestGenerator) length(usual int) int {
	if g.inflate--; g.inflate == -1 {
		return g.entries
	}
	return usual
}

func (g *requestGenerator) fill(v reflect.Value, name string) {
	switch value := v.Addr().Interface().(type) {
	case *kmsg.Tags:
	case *[16]byte:
		*value = oneOf(g, nodetest.OrdersID, nodetest.OrdersID, ident.UUID{}, ident.UUID{1: byte(g.random.Int())})
	case *string:
		*value = oneOf(g, "orders", "orders", "orders", "0", fmt.Sprint(g.random.Int()), strings.Repeat("x", 249))
		if name == "ServerAssignor" {
			*value = "uniform"
		} else if g.transactional && isTransactionalID(name) {
			*value = fuzzTransactionalID
		}
	case *[]byte:
		*value = make([]byte, g.length(1)*16)
		if name == "Records" {
			*value = g.records()
		}
	case *bool:
		*value = g.random.IntN(2) == 0
	default:
		g.fillByKind(v, name)
	}
}

func isTransactionalID(field string) bool {
	return field == "TransactionID" || strings.HasPrefix(field, "TransactionalID")
}

func (g *requestGenerator) records() []byte {
	builder := batch.NewBuilder(0, -1, 1000)
	if g.transactional {
		builder = builder.Producer(fuzzProducerID, 0, 0).Transactional()
	}
	return builder.Append(nil, nil).Build()
}

func (g *requestGenerator) fillByKind(v reflect.Value, name string) {
	switch {
	case v.CanInt():
		v.SetInt(g.number(name))
	case v.Kind() == reflect.Pointer && name != "SubscribedTopicRegex" && (g.transactional || !isTransactionalID(name)):
		v.Set(reflect.New(v.Type().Elem()))
		g.fill(v.Elem(), name)
	case v.Kind() == reflect.Slice:
		if n := g.length(min(g.random.IntN(8), 1)); n > 0 {
			v.Set(reflect.MakeSlice(v.Type(), n, n))
		}
		for i := range v.Len() {
			g.fill(v.Index(i), name)
		}
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			g.fill(v.Field(i), v.Type().Field(i).Name)
		}
	}
}

func (g *requestGenerator) number(field string) int64 {
	switch field {
	case "Partition", "Partitions":
		return oneOf(g, g.random.Int64N(fuzzPartitions), g.random.Int64N(1<<20))
	case "ReplicaID", "ID", "CurrentLeaderEpoch", "LastFetchedEpoch", "Generation":
		return -1
	case "SessionID", "SessionEpoch", "FetchOffset", "MemberEpoch":
		return 0
	case "ProducerID":
		if g.transactional {
			return fuzzProducerID
		}
	case "ProducerEpoch":
		if g.transactional {
			return 0
		}
	case "Acks":
		return oneOf[int64](g, 1, -1)
	case "ResourceType":
		return oneOf[int64](g, 2, 2, 4)
	case "TimeoutMillis", "MaxWaitMillis", "MinBytes", "MaxBytes", "PartitionMaxBytes", "ResponsePartitionLimit",
		"SessionTimeoutMillis", "RebalanceTimeoutMillis", "TransactionTimeoutMillis":
		return 10_000
	}
	return g.random.Int64N(4) - 1
}

// busyVoter is a quorum member and controller that keeps every request queued.
type busyVoter struct {
	mu     sync.Mutex
	queued []any
}

func (v *busyVoter) keep(state ...any) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.queued = append(v.queued, state...)
}

func (v *busyVoter) HandleRaft(request kmsg.Request, reply func(kmsg.Response), _ func(error)) {
	v.keep(request, reply)
}

func (v *busyVoter) HandleController(_ context.Context, request kmsg.Request, send exec.Send) {
	v.keep(request, send)
}

func (*busyVoter) DescribeQuorum(r *kmsg.DescribeQuorumRequest) kmsg.Response {
	return r.ResponseKind()
}
func (*busyVoter) Leader() ident.NodeID          { return 1000 }
func (*busyVoter) Voters() raft.VoterSet         { return nil }
func (*busyVoter) ControllerActive() bool        { return true }
func (*busyVoter) DecidedImage() *metadata.Image { return metadata.Empty() }

func liveHeapBytes() int64 {
	runtime.GC()
	runtime.GC() // empties sync.Pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func chargedBytes(budget *membudget.Budget) int64 {
	total := budget.Decompression.Used() + budget.ProducerState.Used() + budget.Groups.Used() + budget.Transactions.Used()
	for _, t := range []membudget.Traffic{budget.Clients, budget.Peers} {
		total += t.Bodies.Used() + t.Decoded.Used() + t.Fetches.Used() + t.Responses.Used() + t.Unsent.Used() + t.SendBuffers.Used() + t.Sessions.Used()
	}
	return total
}

// FuzzHandlersRetainOnlyWhatIsCharged sends a request with one very large field and never reads the response. It compares
// the live heap with the pools while the request or its response is pending, and again after the client has gone.
// Package group fuzzes sequences of group requests.
func FuzzHandlersRetainOnlyWhatIsCharged(f *testing.F) {
	routes := fuzzedRoutes()
	for i, route := range routes {
		for inflate := range uint8(2) {
			f.Add(uint8(i), uint8(0), inflate, uint16(3000), uint64(1), false)
			if _, ok := transactionVersions[route.key]; ok {
				f.Add(uint8(i), uint8(0), inflate, uint16(3000), uint64(1), true)
			}
		}
	}
	f.Fuzz(func(t *testing.T, route, versionsBack, inflate uint8, entries uint16, seed uint64, transactional bool) {
		key := routes[int(route)%len(routes)]
		row, _ := wire.TableFor(key.listener).Lookup(key.key.Int16())
		request := key.key.Request()
		generator := &requestGenerator{rand.New(rand.NewPCG(seed, 0)), int(inflate % 8), int(entries), transactional}
		generator.fill(reflect.ValueOf(request).Elem(), "")
		switch r := request.(type) { // only new members can join
		case *kmsg.JoinGroupRequest:
			r.MemberID = ""
		case *kmsg.ConsumerGroupHeartbeatRequest:
			r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		}
		request.SetVersion(row.Max - int16(versionsBack)%(row.Max-row.Min+1))
		frame := kmsg.NewRequestFormatter().AppendRequest(nil, request, 1)
		name := fmt.Sprintf("%s v%d of %d bytes", key, request.GetVersion(), len(frame))
		synctest.Test(t, func(t *testing.T) { expectHeapCharged(t, name, key.listener, frame) })
	})
}

// initFuzzedProducer enables transactions and registers a producer, so that its requests are not rejected early.
func initFuzzedProducer(t *testing.T, b *testBroker) {
	b.Apply(&metadata.FeatureLevelRecord{Name: metadata.FeatureTransaction, FeatureLevel: 2}, &metadata.ProducerIDsRecord{NextProducerID: 1000})
	var producer *txn.Producer
	b.options.Transactions.Each(func(s *txn.Shard, now txn.Time) {
		request := txn.InitRequest{ID: fuzzTransactionalID, TimeoutMillis: 10_000, Current: txn.NoProducer}
		s.Init(now, request, func(p *txn.Producer, _ *kerr.Error) { producer = p })
	})
	if producer == nil || *producer != (txn.Producer{ID: fuzzProducerID}) {
		t.Fatalf("the coordinator assigned producer %+v, want %d at epoch 0", producer, fuzzProducerID)
	}
}

func expectHeapCharged(t *testing.T, name string, listener wire.Listener, frame []byte) {
	b, voter := newTestBroker(t), &busyVoter{}
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, fuzzPartitions, nil)...)
	initFuzzedProducer(t, b)
	shard := group.NewShard(group.Config{Timing: group.DefaultTiming(), Memory: b.memory.Groups, NewID: func() ident.UUID { return ident.UUID{1} }})
	shard.Activate(group.Time{}, group.TopicsOf(b.Committed))
	b.groupCoordinator.shard = shard
	router, err := NewRouter(Backends{Broker: b.Broker, Quorum: voter, Controller: voter, Authorizer: wire.AllowAll{}})
	if err != nil {
		t.Fatal(err)
	}
	server, err := wire.NewServer(wire.ServerConfig{Listener: listener, Handler: router, Gate: admission.NewGate(b.memory.Clients), Log: b.logger})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	// The test's file system is in memory, so appended records count as heap.
	stored := func() (bytes int64) {
		for _, log := range b.replicas.Usage(func(string, int32) bool { return true }).Logs {
			bytes += 4 * log.Bytes
		}
		return bytes
	}
	before := liveHeapBytes()
	compare := func(when string) {
		synctest.Wait()
		b.produce.sequences = newSequenceGuard() // sequence.Remembered bounds it instead of a pool
		var retained, charged int64
		for range 100 { // large free buffers are dropped in the background, after several collections
			if retained, charged = liveHeapBytes()-before-stored(), chargedBytes(b.memory); retained <= charged+unchargedBytes {
				return
			}
		}
		t.Errorf("%s, %s: %d bytes are retained and %d are charged", name, when, retained, charged)
	}
	client, accepted := net.Pipe()
	server.ServeConn(accepted)
	go func() { _, _ = client.Write(frame) }() // the server may reject it halfway
	compare("pending")
	client.Close()
	virtualtime.Sleep(time.Minute)
	compare("after the client has gone")
	runtime.KeepAlive(frame)
	runtime.KeepAlive(router)
}
