package kafkaapi

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// locatingReads is enough reads of the disk to locate a batch of oldBatchBytes, and too few to verify it.
const (
	oldBatchBytes = 1_000_000
	locatingReads = 10
)

// withOldBatch returns a broker whose only partition has one large batch that is not recent.
func withOldBatch(t *testing.T, onRead func()) *testBroker {
	b := newTestBrokerOn(t, vfs.Inject(vfs.NewMem(), func(op, _ string) error {
		if op == vfs.OpRead {
			onRead()
		}
		return nil
	}))
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	b.MustWrite("orders", 0, nodetest.OrdersID, strings.Repeat("v", oldBatchBytes))
	virtualtime.Sleep(5 * time.Second)
	return b
}

func TestProduceDoesNotVerifyTheRecordsOfTheFetchThatItWakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int64
		b := withOldBatch(t, func() {
			if reads.Add(1) > locatingReads {
				virtualtime.Sleep(time.Millisecond)
			}
		})
		old := batch.NewBuilder(0, -1, 1000).Append(nil, make([]byte, oldBatchBytes)).Build()
		reads.Store(0)
		fetched := b.Send(t.Context(), nodetest.FetchRequest(nodetest.OrdersID, time.Hour, int32(len(old)+1), 0))
		reads.Store(0)
		began := time.Now()
		<-b.Send(t.Context(), produceTo(nodetest.OrdersID, 1))
		produce := time.Since(began)
		if size, fetch := partitionBytes(<-fetched)[0], time.Since(began); size <= len(old) || fetch == 0 || produce > 0 {
			t.Errorf("the fetch of %d bytes waited %v for the disk, and the produce %v; want only the fetch to wait", size, fetch, produce)
		}
	})
}

func TestWithheldRecordsAreNotVerified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int64
		b := withOldBatch(t, func() { reads.Add(1) })
		b.setQuota(access.ConsumerByteRate, 1000)
		for _, sent := range []bool{true, false} {
			reads.Store(0)
			resp := b.connect()(nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0)).(*kmsg.FetchResponse)
			if len(resp.Topics) > 0 != sent || reads.Load() > locatingReads != sent {
				t.Errorf("%d topics after %d reads of the disk; want records: %t", len(resp.Topics), reads.Load(), sent)
			}
		}
	})
}
