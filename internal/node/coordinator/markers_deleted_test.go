package coordinator

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

func TestTransactionThatBeganAfterADeletionRecordsNoOutcome(t *testing.T) {
	silent := []ident.NodeID{1}
	deleted := deletedtopic.Topic{Name: "orders", ID: ident.UUID{1}, DeletedAtMs: 1_000_000, Partitions: 1, Brokers: silent}
	delta := metadata.NewDelta(metadata.Empty())
	for _, r := range append(deleted.Store([]deletedtopic.Partition{{Replicas: silent}}), &metadata.RegisterBrokerRecord{BrokerID: 1}) {
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	image := delta.Image(0, 0)
	for after, want := range map[time.Duration]int{-time.Second: 1, maxClockSkew: 1, time.Hour: 0} {
		d := &delivery{marker: txn.Marker{StartMillis: deleted.DeletedAtMs + after.Milliseconds()}}
		if notes := d.unrecordedOutcomes(image, []txn.Partition{{Topic: "orders"}}); len(notes) != want {
			t.Errorf("began %s after the deletion: got %d notes, want %d", after, len(notes), want)
		}
	}
}
