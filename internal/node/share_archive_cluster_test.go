package node

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// expectArchive waits until the queue's archive in orders/0 matches text such as "0-1 exhausted after 5;".
func (c *testCluster) expectArchive(want string) {
	c.t.Helper()
	client := c.client()
	request := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: queueGroup}}}
	c.eventually("the queue lists its archived records", func() error {
		response, err := request.RequestWith(c.t.Context(), client)
		if err != nil || len(response.Groups[0].Topics) == 0 {
			return fmt.Errorf("got %+v: %w", response, err)
		}
		archive, reported := share.DescribedArchive(&response.Groups[0].Topics[0].Partitions[0])
		var got string
		for _, r := range archive {
			got += fmt.Sprintf("%d-%d %s after %d;", r.First, r.Last, map[bool]string{true: "exhausted", false: "rejected"}[r.Exhausted], r.Deliveries)
		}
		if got != want || !reported {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

func TestQueueWithoutADeadLetterTopicListsItsFailedRecordsWhileTheLogHasThem(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 3)
	c.createTopic("orders", 1, 3, nil)
	c.configureQueue(queueGroup, "share.auto.offset.reset", "earliest")
	producer, consumer := c.client(), c.queueConsumer(queueGroup, "orders")
	c.produce(producer, "orders", 0, 1)
	c.takeFromQueue(consumer, share.DefaultConfig.DeliveryLimit, kgo.AckRelease)
	c.produce(producer, "orders", 1, 2)
	c.takeFromQueue(consumer, 1, kgo.AckAccept)
	c.produce(producer, "orders", 2, 5)
	c.takeFromQueue(consumer, 3, kgo.AckReject)
	consumer.Close()
	c.expectQueueOffset(queueGroup, 5, 0)

	for id := range ident.NodeID(3) { // Both the coordinator and the leader fail over.
		c.mustStop(id)
		c.expectArchive("0-0 exhausted after 5;2-4 rejected after 1;")
		c.start(id)
		c.waitReady(id)
		c.inSync(group.OffsetsTopic, 3)
		c.inSync("orders", 3)
	}

	client := c.client()
	c.eventually("a record is removed", func() error {
		response, err := share.RedrivenRequest(queueGroup, []share.Archived{{Topic: c.topicID("orders"), Offset: 3}}).RequestWith(t.Context(), client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(response.ErrorCode)
	})
	var deleted kadm.Offsets
	deleted.AddOffset("orders", 0, 1, -1)
	_, err := kadm.NewClient(client).DeleteRecords(t.Context(), deleted)
	c.must(err)
	c.expectArchive("2-2 rejected after 1;4-4 rejected after 1;")
	c.expectQueueOffset(queueGroup, 5, 0)
	coordinator := ident.NodeID(c.inSync(group.OffsetsTopic, 3).Leader)
	c.wantMetric(coordinator, `highwater_group_archived_records{group="`+queueGroup+`",topic="orders"}`, 2)
}
