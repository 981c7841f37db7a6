package coordinator

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// lagFixture has topic t, whose even partitions broker 0 leads and whose odd ones broker 1 leads. Each holds offsets 10 to 99.
// The record at offset n is 100 - n seconds old, except that 50 has no timestamp.
type lagFixture struct {
	*LagMonitor
	t        *testing.T
	image    *metadata.Image
	requests atomic.Int64
	// Broker 1 hangs, or responds with an error code.
	hangs bool
	code  int16
}

func newLagFixture(t *testing.T, partitions int32) *lagFixture {
	f := &lagFixture{t: t}
	f.createTopic(ident.UUID{1}, partitions)
	f.LagMonitor = NewLagMonitor(LagOptions{Clock: loop.NewClock(), Image: func() *metadata.Image { return f.image }, Request: f.respond})
	return f
}

func (f *lagFixture) createTopic(id ident.UUID, partitions int32) {
	records := nodetest.TopicRecords("t", id, partitions, func(p *metadata.PartitionRecord) {
		nodetest.WithNode1(p)
		p.Leader = ident.NodeID(p.PartitionID % 2)
	})
	for broker := range ident.NodeID(2) {
		records = append(records, &metadata.RegisterBrokerRecord{BrokerID: broker, EndPoints: []metadata.Endpoint{
			{Name: string(wire.External), Host: "external", Port: 1}, {Name: string(wire.Internal), Host: "broker", Port: uint16(broker)},
		}})
	}
	delta := metadata.NewDelta(metadata.Empty())
	for _, r := range records {
		if err := delta.Replay(r); err != nil {
			f.t.Fatal(err)
		}
	}
	f.image = delta.Image(1, 1)
}

func (f *lagFixture) respond(ctx context.Context, address string, request kmsg.Request) (kmsg.Response, error) {
	f.requests.Add(1)
	if f.hangs && address == "broker:1" {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	list := request.(*kmsg.ListOffsetsRequest)
	topic := kmsg.ListOffsetsResponseTopic{Topic: "t"}
	for _, p := range list.Topics[0].Partitions {
		if list.ReplicaID != -1 || address != fmt.Sprint("broker:", p.Partition%2) {
			f.t.Errorf("replica %d queried %s for partition %d, want a consumer to query the leader", list.ReplicaID, address, p.Partition)
		}
		result := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Offset: 100}
		if p.Timestamp == timestampEarliest {
			result.Offset = 10
		} else if address == "broker:1" {
			result.ErrorCode = f.code
		}
		var ages []nodeapi.OffsetAge
		for _, o := range nodeapi.AgesRequested(&p, nodeapi.MaxAgesPerRequest) {
			if offset := o.Offset; offset != 50 {
				ages = append(ages, nodeapi.OffsetAge{Offset: offset, Age: time.Duration(100-max(offset, 10)) * time.Second})
			}
		}
		nodeapi.SetAges(&result, ages)
		topic.Partitions = append(topic.Partitions, result)
	}
	return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{topic}}, nil
}

func (f *lagFixture) scrapeAfter(groups ...group.Summary) map[string]float64 {
	f.t.Helper()
	f.measure(f.t.Context(), groups)
	return scrape(f.t, f.LagMonitor)
}

// scrape returns each gauge by its name and label values.
func scrape(t *testing.T, collector prometheus.Collector) map[string]float64 {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(collector)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	series := map[string]float64{}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			name := strings.TrimPrefix(family.GetName(), "highwater_")
			for _, label := range m.GetLabel() {
				name += " " + label.GetValue()
			}
			series[name] = m.GetGauge().GetValue()
		}
	}
	return series
}

func TestLagSeriesAppearAndEndWithTheirGroup(t *testing.T) {
	f := newLagFixture(t, 2)
	idle := map[string]float64{"group_partitions_loading": 0, "group_metrics_omitted group": 0, "group_metrics_omitted topic": 0}
	want := map[string]float64{
		"group_lag_records g t": 120, "group_max_partition_lag_records g t": 90, "group_deleted_unread_records g t": 6,
		"group_lag_unknown_partitions g t": 0, "group_stalled_seconds g t": 0, "group_members g": 3, "group_state g Stable": 1, "groups Stable": 1,
		"group_lag_seconds g t": 90, "group_lag_age_unknown_partitions g t": 0,
	}
	maps.Copy(want, idle)
	if got := f.scrapeAfter(lagGroup("g", 3, 70, 4)); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	f.requests.Store(0)
	if got := f.scrapeAfter(); !maps.Equal(got, idle) || f.requests.Load() != 0 || len(f.cache.ranges) != 0 {
		t.Errorf("without groups: series %v, %d requests, %d cached ranges", got, f.requests.Load(), len(f.cache.ranges))
	}
}

func TestLagIsAbsentRatherThanZeroWhenALeaderFails(t *testing.T) {
	for name, fail := range map[string]func(*lagFixture){
		"no response": func(f *lagFixture) { f.hangs = true },
		"an error":    func(f *lagFixture) { f.code = kerr.OffsetNotAvailable.Code },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newLagFixture(t, 2)
				expect := func(when string, unknown float64) {
					t.Helper()
					got := f.scrapeAfter(lagGroup("g", 1, 100, 60))
					lag, present := got["group_lag_records g t"]
					if got["group_lag_unknown_partitions g t"] != unknown || present != (unknown == 0) || present && lag != 40 {
						t.Errorf("%s: got %v, want %v unknown partitions", when, got, unknown)
					}
				}
				expect("before the failure", 0)
				fail(f)
				expect("during a failover", 0)
				<-time.After(rangeMaxAge)
				expect("after a minute", 1)
				f.hangs, f.code = false, 0
				expect("after recovery", 0)
				fail(f)
				f.createTopic(ident.UUID{2}, 2)
				expect("in a new topic with the same name", 1)
			})
		})
	}
}

func TestLagInTimeIsZeroOnlyWithoutLag(t *testing.T) {
	f := newLagFixture(t, 2)
	expect := func(when string, g group.Summary, seconds, unknown float64) {
		t.Helper()
		got := f.scrapeAfter(g)
		age, present := got["group_lag_seconds g t"]
		if got["group_lag_age_unknown_partitions g t"] != unknown || present != (unknown == 0 || seconds > 0) || age != seconds {
			t.Errorf("%s: got %v, want %v s and %v unknown partitions", when, got, seconds, unknown)
		}
	}
	if expect("caught up", lagGroup("g", 1, 100, 100), 0, 0); f.requests.Load() != 4 {
		t.Errorf("%d requests, want none for ages", f.requests.Load())
	}
	expect("behind", lagGroup("g", 1, 70, 99), 30, 0)
	expect("without a timestamp", lagGroup("g", 1, 100, 50), 0, 1)
	expect("behind, and without a timestamp", lagGroup("g", 1, 70, 50), 30, 1)
	expect("behind, and with an unknown range", lagGroup("g", 1, 70, 100, 0), 30, 1)
	expect("with an unknown range", lagGroup("g", 1, 100, 100, 0), 0, 1)
	f.code = kerr.NotLeaderForPartition.Code
	expect("during a failover", lagGroup("g", 1, 70, 99), 30, 1)
}

func TestLagRequestsAreBatchedAndSharedByGroups(t *testing.T) {
	offsets := make([]int64, 2*rangesPerRequest+1)
	f := newLagFixture(t, int32(len(offsets)))
	got := f.scrapeAfter(lagGroup("g", 1, offsets...), lagGroup("not UTF-8: \xff", 1, offsets...))
	// Broker 0 leads 2 batches and broker 1 leads 1. Each takes a request for either end, and each broker 1 for the ages.
	if lag := got["group_lag_records g t"]; lag != float64(90*len(offsets)) || f.requests.Load() != 8 {
		t.Errorf("lag %v after %d requests, want %d after 8", lag, f.requests.Load(), 90*len(offsets))
	}
}
