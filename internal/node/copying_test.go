package node

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// The leader tells how far a replica is that a reassignment adds, while that copies at the limit; nothing afterwards.
func TestLeaderTellsHowMuchAnAddedReplicaHas(t *testing.T) {
	t.Parallel()
	const records, size, limit = 64, 32 << 10, 256 << 10
	c := emptyCluster(t)
	c.shared.Reassignment.MaxBytesPerSecond = limit
	c.prepare(1, 2)
	c.startAll()
	c.waitReady(1000, 0, 1)
	c.createOn("orders", 0)
	client := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100<<10))
	for range records {
		client.Produce(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, size)}, nil)
	}
	if err := client.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := c.reassign(client, "orders", 0, 1); err != nil {
		t.Fatal(err)
	}
	told := func() (last *nodeapi.Fact, err error) {
		page, _, err := c.told(0)
		for i := range page.Facts {
			if f := &page.Facts[i]; f.Kind == nodeapi.ReplicaCopying && f.Topic == "orders" && f.Replica == 1 {
				if last != nil {
					t.Errorf("two facts are kept: %+v and %+v", last, f)
				}
				last = f
			}
		}
		return last, err
	}
	c.eventually("a share between nothing and all", func() error {
		f, err := told()
		if err == nil && (f == nil || f.Percent <= 0 || f.Percent >= 100) {
			err = fmt.Errorf("told %+v", f)
		}
		return err
	})
	c.moved("orders", 0, 1)
}
