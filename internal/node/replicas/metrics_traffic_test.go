package replicas

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

func (b *testBroker) expectMetric(name, label string, want int) {
	b.T.Helper()
	if got := b.counter(name, label); got != float64(want) {
		b.T.Errorf("%s{%s} = %v, want %d", name, label, got, want)
	}
}

func threeRecords() []byte {
	return batch.NewBuilder(0, -1, 1000).Append(nil, []byte("a")).Append(nil, []byte("b")).Append(nil, []byte("c")).Build()
}

func TestProduceMetricsCountOnlyAppendedBatches(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	b.Apply(&metadata.ProducerIDsRecord{BrokerID: 0, BrokerEpoch: 100, NextProducerID: 1000})
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	idempotent, corrupt := nodetest.FirstBatchOf(7).Build(), threeRecords()
	corrupt[len(corrupt)-1]++

	for i, records := range [][]byte{threeRecords(), idempotent, nodetest.FirstBatchOf(7).Build()} {
		if p := b.WriteBatch("orders", 0, nodetest.OrdersID, records); p.ErrorCode != 0 {
			t.Fatalf("batch %d: code %d", i, p.ErrorCode)
		}
	}
	b.WriteBatch("orders", 0, nodetest.OrdersID, corrupt)
	b.WriteBatch("orders", 5, nodetest.OrdersID, threeRecords())

	b.expectMetric("highwater_produce_appended_records_total", "", 4)
	b.expectMetric("highwater_produce_appended_bytes_total", "", len(threeRecords())+len(idempotent))
	b.expectMetric("highwater_produce_errors_total", kerr.CorruptMessage.Message, 1)
	b.expectMetric("highwater_produce_errors_total", kerr.UnknownTopicOrPartition.Message, 1)
	b.expectMetric("highwater_produce_errors_total", kerr.NotEnoughReplicas.Message, 0)
}

func TestSentBytesAreCountedByKindOfReader(t *testing.T) {
	const consumer, outOfSync, adding = -1, 1, 2
	b := newTestBroker(t, vfs.NewMem())
	b.Register(outOfSync, adding)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, func(p *metadata.PartitionRecord) {
		p.Replicas, p.AddingReplicas = []ident.NodeID{0, outOfSync, adding}, []ident.NodeID{adding}
		p.Directories = []ident.UUID{nodetest.UUID(9, 0), nodetest.UUID(9, outOfSync), nodetest.UUID(9, adding)}
	})...)
	write := func() { b.WriteBatch("orders", 0, nodetest.OrdersID, threeRecords()) }
	size := len(threeRecords())
	fetch := func(replica int32, offset int64, toConsumers, toFollowers, toNewReplicas int) {
		t.Helper()
		req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, offset)
		if replica != consumer {
			wire.SetFetchReplica(req, replica, 100+int64(replica))
		}
		nodetest.FetchedPartitions(t, <-b.Send(t.Context(), req))
		b.expectMetric("highwater_consumer_sent_bytes_total", "", toConsumers*size)
		b.expectMetric("highwater_replication_sent_bytes_total", "", toFollowers*size)
		b.expectMetric("highwater_reassignment_bytes_out_total", "", toNewReplicas*size)
	}

	write()
	fetch(consumer, 0, 1, 0, 0)
	fetch(outOfSync, 0, 1, 1, 0)
	fetch(adding, 0, 1, 2, 1)

	// The new replica catches up, and the high watermark waits for it from then on.
	fetch(adding, 3, 1, 2, 1)
	write()
	fetch(adding, 3, 1, 3, 1)
}

func TestFollowerMaxLagIsThatOfTheWorstPartition(t *testing.T) {
	const name = "highwater_follower_max_lag_records"
	b := newTestBroker(t, vfs.NewMem())
	b.Register(1)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, func(p *metadata.PartitionRecord) {
		nodetest.WithNode1(p)
		p.Leader = 1
	})...)
	respond := func(index int32, highWatermark ident.Offset, records []byte) {
		b.hostedReplica(nodetest.OrdersID, index).do(func(now ident.Instant, p *exec.Partition) {
			asked, _ := p.NextFetch()
			p.HandleFetchResponse(now, exec.FetchResponse{Asked: asked, HighWatermark: highWatermark, Diverging: replication.NoEpochEnd, Records: records})
		})
	}
	b.expectMetric(name, "", 0)

	respond(0, 100, batch.NewBuilder(0, 0, 1000).Append(nil, []byte("v")).Build())
	respond(1, 40, nil)
	b.expectMetric(name, "", 99)

	b.Apply(&metadata.PartitionChangeRecord{TopicID: nodetest.OrdersID, PartitionID: 0, Leader: 0})
	b.expectMetric(name, "", 40)

	// A follower can be ahead of the high watermark.
	respond(1, 0, batch.NewBuilder(0, 0, 1000).Append(nil, []byte("v")).Build())
	b.expectMetric(name, "", 0)
}
