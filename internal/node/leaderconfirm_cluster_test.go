package node

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/nodetest"
)

// A broker without a controller cannot know whether another leader has the consumer's offset.
func TestAnOffsetIsOutOfRangeOnlyWhileTheBrokerReachesTheController(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	c.waitReady(1000, 0)
	c.createTopic("orders", 1, 1, nil)
	client := c.client()
	c.produce(client, "orders", 0, 1)
	orders := c.topicID("orders")
	fetchFails := func(want *kerr.Error) error {
		response, err := nodetest.FetchRequest(orders, 0, 1, 2).RequestWith(t.Context(), client.Broker(0))
		if err == nil && response.Topics[0].Partitions[0].ErrorCode != want.Code {
			err = fmt.Errorf("got code %d, want %s", response.Topics[0].Partitions[0].ErrorCode, want.Message)
		}
		return err
	}
	c.eventually("the offset is out of range", func() error { return fetchFails(kerr.OffsetOutOfRange) })
	if err := c.stop(1000); err != nil {
		t.Fatal(err)
	}
	if err := fetchFails(kerr.NotLeaderForPartition); err != nil {
		t.Error(err)
	}
	c.consume("orders", 1)
	c.start(1000)
	c.eventually("the offset is out of range again", func() error { return fetchFails(kerr.OffsetOutOfRange) })
}
