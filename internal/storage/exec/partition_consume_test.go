package exec

import (
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

func TestConsumerGetsAnEmptyBatchOnlyWithTheNextRecord(t *testing.T) {
	r := newCompactedRig(t, 1)
	r.cfg.Flush = FlushPolicy{}
	r.open()
	r.role(1, 1, 1)
	r.writeAndCompact("key=replaced", "key="+strings.Repeat("x", 500))
	if first, _, _, err := batch.Next(r.bytes(0)); err != nil || len(first) != batch.HeaderSize {
		t.Fatalf("the first batch has %d bytes and error %v, want an empty one", len(first), err)
	}
	for _, committed := range []bool{false, true} {
		for minOne, want := range map[bool]ident.Offset{true: 2, false: 0} {
			res := r.Fetch(r.now, Fetch{MaxBytes: 200, MinOne: minOne, Fetch: replication.Fetch{
				Replica: -1, LeaderEpoch: -1, LastFetchedEpoch: -1, ReadCommitted: committed,
			}})
			res.Records.Release()
			if got := res.Records; res.Code != replication.None || got.First != 0 || got.Next != want {
				t.Errorf("committed %t, MinOne %t: got code %d and offsets %d to %d, want 0 to %d",
					committed, minOne, res.Code, got.First, got.Next, want)
			}
		}
	}
}
