package node

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestClientsDeleteRecords(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 3)
	c.waitReady(1000, 0, 1, 2)
	c.createTopic("orders", 1, 3, nil)
	client := c.client()
	c.produce(client, "orders", 0, 10)
	ctx, cancel := context.WithTimeout(t.Context(), wait.Scaled(30*time.Second))
	defer cancel()
	admin := kadm.NewClient(client)
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "orders", Partition: 0, At: 7})
	results, err := admin.DeleteRecords(ctx, offsets)
	if err != nil {
		t.Fatal(err)
	}
	if r, ok := results.Lookup("orders", 0); !ok || r.Err != nil || r.LowWatermark != 7 {
		t.Fatalf("got %+v", r)
	}
	starts, err := admin.ListStartOffsets(ctx, "orders")
	if err != nil {
		t.Fatal(err)
	}
	if o, ok := starts.Lookup("orders", 0); !ok || o.Err != nil || o.Offset != 7 {
		t.Fatalf("the log starts at %+v", o)
	}
	// All three have followed when the answer is there: what they wrote down says so.
	for id := range ident.NodeID(3) {
		c.eventually("the log start is on the disk", func() error {
			starts, err := log.ReadOffsetCheckpoint(vfs.OS(), c.nodes[id].config.DataDir, log.LogStartCheckpointFile)
			if err != nil || starts[log.TopicIndex{Topic: "orders"}] != 7 {
				return errors.Join(err, errors.New("not yet"))
			}
			return nil
		})
	}
}
