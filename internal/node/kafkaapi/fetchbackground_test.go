package kafkaapi

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

func TestOnlyConsumersOfOldRecordsDeferToProducers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := withOldBatch(t, func() {})
		defers := func(consumer bool, offset ident.Offset) bool {
			request := exec.Fetch{MinOne: true, Fetch: replication.Fetch{Replica: -1, LeaderEpoch: -1, LastFetchedEpoch: -1, Offset: offset}}
			found, _ := new(replicas.Watch).Fetch(b.hostedReplica(nodetest.OrdersID, 0), request, nil, nil,
				func(replication.ReadResult) bool { return false })
			op := fetchOp{
				reader:       &fetchReader{handler: b.fetch, consumer: consumer},
				fetchScratch: &fetchScratch{results: make([]partitionFetchResult, 1)},
			}
			op.results[0].fill(found)
			defer op.release()
			op.deferToProducers()
			return op.results[0].response.Records[0].Background
		}
		if defers(true, 0) {
			t.Error("a consumer defers on a broker without producers")
		}
		b.MustWrite("orders", 0, nodetest.OrdersID, "recent")
		if old, recent, follower := defers(true, 0), defers(true, 1), defers(false, 0); !old || recent || follower {
			t.Errorf("old records defer: %t, recent ones: %t, a follower's: %t; want only the first", old, recent, follower)
		}
		virtualtime.Sleep(producerPriorityFor + time.Millisecond)
		if defers(true, 0) {
			t.Error("a consumer defers after the producers have left")
		}
	})
}
