package kafkaapi

import (
	"maps"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/clientzone"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// zonedBroker returns a broker in zone a, with brokers 1, 2, ... registered in the given racks.
func zonedBroker(t *testing.T, racks ...*string) *testBroker {
	t.Helper()
	b := newTestBroker(t, func(o *BrokerOptions) { o.Config.Rack = "a" })
	for i, rack := range racks {
		record := b.Registrations(ident.NodeID(i + 1))[1].(*metadata.RegisterBrokerRecord)
		record.Rack = rack
		b.Apply(record)
	}
	return b
}

// expectZoneSeries compares all series, each named "kind source>destination".
func (b *testBroker) expectZoneSeries(want map[string]float64) {
	b.T.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(b.zones)
	families, err := registry.Gather()
	if err != nil {
		b.T.Fatal(err)
	}
	got := map[string]float64{}
	for _, m := range families[0].GetMetric() {
		l := m.GetLabel() // sorted by name
		got[l[1].GetValue()+" "+l[2].GetValue()+">"+l[0].GetValue()] = m.GetCounter().GetValue()
	}
	if !maps.Equal(got, want) {
		b.T.Errorf("series are %v, want %v", got, want)
	}
}

func TestZoneSeriesAreLimitedToRegisteredRacks(t *testing.T) {
	b := zonedBroker(t, new("b"), new("b"), nil, new("c\xff"), new(clientzone.Other), new(clientzone.Unknown))
	for id, bytes := range map[ident.NodeID]int{1: 1, 2: 2, 3: 4, 4: 8, 99: 16} {
		b.zones.countReplicated(id, nil, bytes, false)
	}
	for rack, bytes := range map[string]int{"b": 1, "": 2, "elsewhere": 4, "\xff": 8} {
		b.zones.countConsumed(&wire.Request{}, b.Committed, rack, []*partitionFetchResult{{bytes: bytes}})
	}
	b.expectZoneSeries(map[string]float64{
		"produce unknown>a": 0,
		"replication a>b":   3, "replication a>c\uFFFD": 8, "replication a>unknown": 20, "replication a>other": 0,
		"consume a>b": 1, "consume a>c\uFFFD": 0, "consume a>unknown": 2, "consume a>other": 12,
	})

	// A rack keeps its counts while it has a broker, and the fixed values outlive racks of the same name.
	for _, id := range []ident.NodeID{1, 4, 5, 6} {
		b.Apply(&metadata.UnregisterBrokerRecord{BrokerID: id, BrokerEpoch: 100 + int64(id)})
	}
	b.expectZoneSeries(map[string]float64{
		"produce unknown>a": 0,
		"replication a>b":   3, "replication a>unknown": 20,
		"consume a>b": 1, "consume a>unknown": 2, "consume a>other": 12,
	})
}

func TestZoneTrafficCountsAllPartitionsAndNoRejectedBatch(t *testing.T) {
	b := zonedBroker(t)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil)...)
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	b.MustWrite("orders", 1, nodetest.OrdersID, "v")
	b.WriteBatch("orders", 0, nodetest.OrdersID, []byte("not a batch"))

	var bytes float64
	for _, p := range nodetest.FetchedPartitions(t, <-b.Send(t.Context(), nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0, 0))) {
		if len(p.RecordBatches) == 0 {
			t.Fatalf("partition %d has no records", p.Partition)
		}
		bytes += float64(len(p.RecordBatches))
	}
	b.expectZoneSeries(map[string]float64{"produce unknown>a": bytes, "replication a>unknown": 0, "consume a>unknown": bytes, "consume a>other": 0})
}

// setClientZones commits a map of addresses. An empty one removes the config.
func (b *testBroker) setClientZones(text string) {
	record := &metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: metadata.ClusterDefault, Name: brokerconfig.ClientZones}
	if text != "" {
		record.Value = &text
	}
	b.Apply(record)
}

func TestZoneSeriesFollowTheMapOfAddresses(t *testing.T) {
	b := zonedBroker(t)
	without := map[string]float64{"produce unknown>a": 0, "replication a>unknown": 0, "consume a>unknown": 0, "consume a>other": 0}
	with := map[string]float64{"produce d>a": 0, "consume a>d": 0}
	maps.Copy(with, without)
	b.setClientZones("10.0.0.0/8=d,11.0.0.0/8=d")
	b.expectZoneSeries(with)
	b.setClientZones("")
	b.expectZoneSeries(without)
}

func TestCrossingReadsAreClassifiedByWhatWouldAvoidThem(t *testing.T) {
	zones := zonedBroker(t, new("b")).zones
	b, elsewhere := zones.table.Load().named["b"], &zone{name: "d"}
	for _, c := range []struct {
		peer     *zone
		required bool
		want     activity.Paths
	}{
		{&zone{name: "a"}, true, activity.Paths{Local: 1}},
		{b, false, activity.Paths{Avoidable: 1}},
		{b, true, activity.Paths{Required: 1}},
		{elsewhere, false, activity.Paths{NoBroker: 1}},
		{zones.table.Load().other, true, activity.Paths{}},
	} {
		if got := zones.paths(c.peer, 1, c.required); got != c.want {
			t.Errorf("zone %q, required %t: got %+v, want %+v", c.peer.name, c.required, got, c.want)
		}
	}
}

func TestCountingZoneTrafficDoesNotAllocate(t *testing.T) {
	b := zonedBroker(t, new("b"))
	b.zones.now = func() ident.Instant { return b.zones.started } // A new window allocates its tables.
	req, listed := &wire.Request{}, []*partitionFetchResult{{topic: "orders", bytes: 1}}
	if n := testing.AllocsPerRun(100, func() {
		b.zones.countReplicated(1, listed, 1, false)
		b.zones.countReplicated(99, listed, 1, false)
		b.zones.countProduced(req, activity.TopicUse{Bytes: 1})
		for _, rack := range []string{"", "b", "elsewhere"} {
			b.zones.countConsumed(req, b.Committed, rack, listed)
		}
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
