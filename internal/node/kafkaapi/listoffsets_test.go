package kafkaapi

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// followerFetches has node 1 read orders-0 from an offset on.
func (b *testBroker) followerFetches(offset ident.Offset) {
	b.T.Helper()
	state, _ := b.Committed.Partition(ident.TopicPartition{Topic: nodetest.OrdersID})
	req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, int64(offset))
	wire.SetFetchReplica(req, 1, 101)
	p := &req.Topics[0].Partitions[0]
	p.CurrentLeaderEpoch, p.LogStartOffset = int32(state.LeaderEpoch), 0
	if code := nodetest.FetchedPartitions(b.T, <-b.Send(b.T.Context(), req))[0].ErrorCode; code != 0 {
		b.T.Errorf("fetch: code %d", code)
	}
}

func TestListOffsetsShowsNothingBeyondTheHighWatermarkAndNeverGoesBack(t *testing.T) {
	b := newTestBroker(t)
	b.Register(1)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nodetest.WithNode1)...)
	for _, ts := range []int64{1000, 3000, 2000, 4000} {
		if got := b.writeAt(ts); got.ErrorCode != 0 {
			t.Fatalf("code %d", got.ErrorCode)
		}
	}
	b.followerFetches(3)
	b.ExpectOffset(replicas.TimestampLatest, 3, nil)
	b.ExpectOffset(replicas.TimestampEarliest, 0, nil)
	b.ExpectOffset(replicas.TimestampMax, 1, nil)
	b.ExpectOffset(1500, 1, nil)
	b.ExpectOffset(3500, -1, nil) // there is one, but nobody may see it yet

	// A new epoch begins at 4. Until the high watermark is there, what an earlier leader showed may lie beyond it.
	b.Apply(&metadata.PartitionChangeRecord{PartitionID: 0, TopicID: nodetest.OrdersID, Leader: 0})
	if previous, code := b.hostedReplica(nodetest.OrdersID, 0).EpochEnd(2, 1); code != 0 || previous.End != 4 {
		t.Fatalf("the epoch starts at %d, code %d", previous.End, code)
	}
	b.ExpectOffset(replicas.TimestampLatest, -1, kerr.OffsetNotAvailable)
	b.ExpectOffset(replicas.TimestampMax, -1, kerr.OffsetNotAvailable)
	b.ExpectOffset(3500, -1, kerr.OffsetNotAvailable)
	b.ExpectOffset(1500, 1, nil)
	b.ExpectOffset(replicas.TimestampEarliest, 0, nil)
	b.followerFetches(4)
	b.ExpectOffset(replicas.TimestampLatest, 4, nil)
	b.ExpectOffset(3500, 3, nil)
	b.ExpectOffset(replicas.TimestampMax, 3, nil)
	b.ExpectOffset(4001, -1, nil)

	// Records that were deleted are not found any more, nor is their time.
	b.DeleteRecords("orders", 0, 2, 0) // in no time: it waits for no follower
	b.ExpectOffset(replicas.TimestampEarliest, 2, nil)
	b.ExpectOffset(500, 2, nil)
	b.ExpectOffset(2500, 3, nil)
	if got := b.ListOffsets(11, replicas.TimestampEarliest)[0]; got.LeaderEpoch != 1 || got.Timestamp != -1 {
		t.Errorf("the log start: %+v", got)
	}
	if got := b.ListOffsets(11, replicas.TimestampLatest)[0]; got.LeaderEpoch != 2 || got.Timestamp != -1 {
		t.Errorf("the end: %+v", got)
	}
	if got := b.ListOffsets(11, 3500)[0]; got.LeaderEpoch != 1 || got.Timestamp != 4000 {
		t.Errorf("a record: %+v", got)
	}
}

func TestListOffsetsOfSpecialTimesIsAnsweredAsByKafkaWithoutTiers(t *testing.T) {
	b := newTestBroker(t)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	for _, c := range []struct {
		version int16
		ts      int64
		offset  int64
		code    *kerr.Error
	}{
		{6, replicas.TimestampMax, -1, kerr.UnsupportedVersion}, {7, replicas.TimestampMax, 0, nil},
		{7, replicas.TimestampEarliestLocal, -1, kerr.UnsupportedVersion}, {8, replicas.TimestampEarliestLocal, 0, nil},
		{8, replicas.TimestampLatestTiered, -1, kerr.UnsupportedVersion}, {9, replicas.TimestampLatestTiered, -1, nil},
		{10, replicas.TimestampEarliestPendingUpload, -1, kerr.UnsupportedVersion}, {11, replicas.TimestampEarliestPendingUpload, -1, nil},
		{11, -7, -1, kerr.UnsupportedVersion},
	} {
		want := int16(0)
		if c.code != nil {
			want = c.code.Code
		}
		if got := b.ListOffsets(c.version, c.ts)[0]; got.ErrorCode != want || got.Offset != c.offset {
			t.Errorf("version %d, time %d: code %d, offset %d; want %d, %d", c.version, c.ts, got.ErrorCode, got.Offset, want, c.offset)
		}
	}
	if got := b.ListOffsets(11, replicas.TimestampLatest, replicas.TimestampEarliest); len(got) != 1 || got[0].ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("a partition that is asked for twice: %+v", got)
	}
}
