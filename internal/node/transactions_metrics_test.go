package node

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMarkersAndOpenTransactionsAreNoLag(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t, 1, 1), t.Context()
	c.waitReady(1000, 0)
	c.createTopic("orders", 1, 1, nil)
	producer := c.client(kgo.TransactionalID("payments"))
	c.beginWith(ctx, producer, "committed")
	c.must(producer.EndTransaction(ctx, kgo.TryCommit))
	c.beginWith(ctx, producer, "aborted")
	c.must(producer.EndTransaction(ctx, kgo.TryAbort))
	c.beginWith(ctx, producer, "open")
	c.expectStableOffset(ctx, 4)
	c.commitOffset("billing", 0)

	c.wantMetric(0, `highwater_group_lag_records{group="billing",topic="orders"}`, 1)
	c.waitMetric(0, `highwater_group_lag_seconds{group="billing",topic="orders"}`, func(age float64) bool { return age > 0 && age < 600 })
	c.wantMetric(0, "highwater_last_stable_offset_max_lag_records", 1)
	c.wantMetric(0, "highwater_transactional_ids", 1)
	c.wantMetric(0, "highwater_transactions_open", 1)
	c.wantMetric(0, "highwater_transactions_ending", 0)
}
