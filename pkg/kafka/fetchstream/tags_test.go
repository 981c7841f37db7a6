package fetchstream

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/replication"
)

func TestLeaderLogSurvivesTheWire(t *testing.T) {
	for _, want := range []replication.LeaderLog{
		{},
		{Hold: replication.TombstoneHold{Active: true}},
		{ReportsCorruption: true},
		{CompactionBasis: replication.EpochEnd{End: 12}},
		{CompactionBasis: replication.EpochEnd{Epoch: 3, End: 12}},
		{CorruptBelow: 7, ReportsCorruption: true, TombstonesRemovedBelow: 1 << 40, Hold: replication.TombstoneHold{Active: true, From: 9}},
	} {
		part := wire.NewFetchPartition(0)
		part.DivergingEpoch.Epoch = 3
		SetLeaderLog(&part.UnknownTags, want)
		var raw []byte
		for _, s := range wire.EncodeFetch(17, &wire.FetchResult{Topics: []wire.FetchTopic{{Partitions: []wire.FetchPartition{part}}}}).Segments {
			raw = append(raw, s.Bytes...)
		}
		resp := kmsg.FetchResponse{Version: 17}
		if err := resp.ReadFrom(raw); err != nil {
			t.Fatal(err)
		}
		got := &resp.Topics[0].Partitions[0]
		if l := LeaderLog(&got.UnknownTags); l != want || got.DivergingEpoch.Epoch != 3 {
			t.Errorf("got %+v and diverging epoch %d, want %+v and 3", l, got.DivergingEpoch.Epoch, want)
		}
	}
}

func TestMalformedValuesAreAbsent(t *testing.T) {
	for _, value := range [][]byte{nil, {1}, {0xff, 0, 0, 0, 0, 0, 0, 1}, make([]byte, 9)} {
		var tags kmsg.Tags
		tags.Set(logStartPending, value)
		if got := LogStartPending(&tags); got != 0 {
			t.Errorf("%x decodes as %d", value, got)
		}
	}
}
