package tiering

import (
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestRestoredGroupOffsetsNeverExceedTheirPartitions(t *testing.T) {
	commit := func(version int16, offset int64, epoch int32) []byte {
		return (&kmsg.OffsetCommitValue{Version: version, Offset: offset, LeaderEpoch: epoch, Metadata: "note", CommitTimestamp: 5}).AppendTo(nil)
	}
	key := (&kmsg.OffsetCommitKey{Version: 1, Group: "g", Topic: "orders", Partition: 2}).AppendTo(nil)
	groupKey := (&kmsg.GroupMetadataKey{Version: 2, Group: "g"}).AppendTo(nil)
	records := []struct{ key, value, want []byte }{
		{key, commit(3, 100, 7), commit(3, 100, 7)},
		{key, commit(3, 101, 7), commit(3, 100, -1)},
		{key, commit(4, 5000, 7), commit(4, 100, -1)},
		{key, commit(1, 5000, 0), commit(1, 100, 0)},
		{key, nil, nil},
		{groupKey, commit(3, 5000, 7), commit(3, 5000, 7)},
	}
	got, want := batch.NewBuilder(0, 0, 1), batch.NewBuilder(0, 0, 1)
	for _, r := range records {
		got.AppendAt(1, r.key, r.value)
		want.AppendAt(1, r.key, r.want)
	}
	clamp := offsetClamp{func(_ context.Context, topic string, id ident.TopicPartition) (ident.Offset, error) {
		if topic != "orders" || id.Index != 2 {
			t.Errorf("asked for the end of %s-%d", topic, id.Index)
		}
		return 100, nil
	}}
	compressed, err := new(batch.Rewriter).Compress(got.Build(), batch.Zstd)
	if err != nil {
		t.Fatal(err)
	}
	if batches, err := clamp.rewrite(t.Context(), slices.Concat(got.Build(), compressed)); err != nil || !slices.Equal(batches, slices.Repeat(want.Build(), 2)) {
		t.Errorf("got %x, %v", batches, err)
	}
}
