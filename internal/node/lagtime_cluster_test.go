package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// The expectations of expectAges that are not timestamps.
var noRecord, unknownAge = time.Unix(1, 0), time.Unix(2, 0)

// expectAges waits until the leader of orders reports the ages of records with these timestamps, by offset.
func (c *testCluster) expectAges(want map[int64]time.Time) {
	c.t.Helper()
	c.expectAgesWith(false, want)
}

func (c *testCluster) expectAgesWith(uncommitted bool, want map[int64]time.Time) {
	c.t.Helper()
	client := c.client()
	defer client.Close()
	var positions []nodeapi.Position
	for offset := range want {
		positions = append(positions, nodeapi.Position{Topic: "orders", Offset: offset, Uncommitted: uncommitted})
	}
	c.eventually("the leader reports the ages", func() error {
		ages, before := nodeapi.Ages{}, time.Now()
		response, err := nodeapi.AgeRequests(positions)[0].RequestWith(c.t.Context(), client)
		if err != nil {
			return err
		}
		ages.Add(response)
		for _, p := range positions {
			age, known := ages[p]
			timestamp := want[p.Offset]
			right := known && age >= before.Sub(timestamp)-time.Second && age <= time.Since(timestamp)+time.Second
			switch {
			case timestamp.Equal(noRecord):
				right = known && age == 0
			case timestamp.Equal(unknownAge):
				right = !known
			}
			if !right {
				return fmt.Errorf("offset %d has the age %v, %v; want that of %v", p.Offset, age, known, timestamp)
			}
		}
		return nil
	})
}

// testsBegan makes hoursAgo return the same time for a record and for the expectation of its age.
var testsBegan = time.Now()

func hoursAgo(n int) time.Time { return testsBegan.Add(-time.Duration(n) * time.Hour) }

// produceAt writes one batch, with a record for each letter of keys.
func (c *testCluster) produceAt(producer *kgo.Client, keys string, timestamps ...time.Time) {
	c.t.Helper()
	var records []*kgo.Record
	for i, timestamp := range timestamps {
		records = append(records, &kgo.Record{Topic: "orders", Key: []byte{keys[i]}, Value: []byte("v"), Timestamp: timestamp})
	}
	c.must(producer.ProduceSync(c.t.Context(), records...).FirstErr())
}

func TestLagInTimeCountsOnlyRecordsThatAGroupWillReceive(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t, 1, 1), t.Context()
	c.waitReady(1000, 0)
	c.createTopic("orders", 1, 1, nil)
	plain, transactional := c.client(), c.client(kgo.TransactionalID("payments"))
	c.produceAt(plain, "ab", hoursAgo(9), hoursAgo(8))
	c.produceAt(plain, "c", time.UnixMilli(-1))
	c.produceAt(plain, "d", time.Now().Add(30*time.Minute))
	for i, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} { // offsets 4 to 7
		c.must(transactional.BeginTransaction())
		c.produceAt(transactional, "e", hoursAgo(7-i))
		c.must(transactional.EndTransaction(ctx, end))
	}
	c.must(transactional.BeginTransaction())
	c.produceAt(transactional, "fg", hoursAgo(5), hoursAgo(4))
	c.expectAges(map[int64]time.Time{
		0: hoursAgo(9), 1: hoursAgo(8), 2: unknownAge, 3: unknownAge, 4: hoursAgo(6), 5: hoursAgo(6), 6: hoursAgo(6),
		7: noRecord, 8: noRecord, 9: hoursAgo(4), 10: noRecord, 1 << 62: noRecord,
	})
	c.expectAgesWith(true, map[int64]time.Time{4: hoursAgo(7), 7: hoursAgo(5), 10: noRecord})

	var start kadm.Offsets
	start.AddOffset("orders", 0, 1, -1)
	_, err := kadm.NewClient(plain).DeleteRecords(ctx, start)
	c.must(err)
	c.expectAges(map[int64]time.Time{0: hoursAgo(8)})
}

func TestLagInTimeSkipsCompactedRecords(t *testing.T) {
	t.Parallel()
	c := &tieredCluster{testCluster: emptyCluster(t)}
	c.prepare(1, 1)
	c.nodes[0].config.Timing.CleanerInterval = 100 * time.Millisecond
	c.startAll()
	c.waitReady(1000, 0)
	c.createTopic("orders", 1, 1, nil)
	producer, last := c.client(), hoursAgo(1)
	c.produceAt(producer, "ab", hoursAgo(9), hoursAgo(9)) // loses its last record
	c.produceAt(producer, "c", hoursAgo(8))               // is removed
	c.produceAt(producer, "cd", hoursAgo(7), hoursAgo(6)) // loses its first record
	c.produceAt(producer, "bc", last, last)
	c.configure("orders", "cleanup.policy", "compact", "max.compaction.lag.ms", "1")
	c.expectAges(map[int64]time.Time{0: hoursAgo(9), 1: hoursAgo(6), 2: hoursAgo(6), 3: hoursAgo(6), 5: last, 7: noRecord})
}

func TestLagInTimeOfTieredRecordsIsDownloadedOnce(t *testing.T) {
	t.Parallel()
	c := prepareTiered(t, 1, nil).run()
	c.createTiered(0)
	transactional := c.client(kgo.TransactionalID("payments"))
	c.must(transactional.BeginTransaction())
	c.produceAt(transactional, "a", hoursAgo(9))
	c.must(transactional.EndTransaction(t.Context(), kgo.TryAbort))
	c.expectStableOffset(t.Context(), 2)
	producer := c.producer()
	c.produceAt(producer, "bc", hoursAgo(8), hoursAgo(7))
	c.fill(producer, "orders", 0, 300)
	c.awaitEvicted(150, 0)
	want := map[int64]time.Time{0: hoursAgo(8), 3: hoursAgo(7), 303: time.UnixMilli(c.firstMs + 299), 304: noRecord}
	c.expectAgesWith(true, map[int64]time.Time{0: hoursAgo(9)})
	c.expectAges(want)

	defer c.cutBucket()()
	c.expectAges(want)
}

func TestLagOfAQueueFollowsItsIsolationLevel(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 1)
	c.createTopic("orders", 1, 1, nil)
	c.produceAt(c.client(), "a", hoursAgo(2))
	for _, level := range []string{"read_committed", "read_uncommitted"} {
		c.configureQueue(level, "share.isolation.level", level, "share.auto.offset.reset", "earliest")
		consumer := c.queueConsumer(level, "orders")
		c.takeFromQueue(consumer, 1, kgo.AckAccept)
		consumer.Close()
	}
	transactional := c.client(kgo.TransactionalID("payments"))
	c.must(transactional.BeginTransaction())
	c.produceAt(transactional, "bc", hoursAgo(1), hoursAgo(1))
	c.expectQueueOffset("read_committed", 1, 0)
	c.expectQueueOffset("read_uncommitted", 1, 2)
}
