package archive

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

func TestDeletionsOfADiscardedHistorySpareTheLocalRecords(t *testing.T) {
	for name, test := range map[string]struct{ localStart, deletedBelow, wantStart ident.Offset }{
		"all records are local":       {0, 3, 0},
		"within the uploaded records": {2, 1, 1},
		"within the local records":    {2, 3, 2},
		"beyond the log":              {2, 5, 2},
	} {
		t.Run(name, func(t *testing.T) {
			const shared = "abcd"
			newer := newLeader(t, true, nil).write(shared + "ef")
			newer.replica.DeleteRecords(0, replication.DeleteRecords{Before: test.deletedBelow})
			newer.settle(time.Second)
			newer.must(Disown(t.Context(), newer.store))

			l := newLeader(t, true, nil).write(shared[:test.localStart]).evict().write(shared[test.localStart:])
			l.store, l.stores = newer.store, newer.stores
			l.elect(1, false)
			l.write("x").expectProblem("")
			if start := l.replica.StartOffset(); start != test.wantStart {
				t.Fatalf("the log starts at %d, want %d", start, test.wantStart)
			}
			l.elect(2, false)
			l.write("").expectUploaded(5, true)
			if got := l.manifest.RecentlyDeletedByForeign(l.now.WallMillis); got.End() != test.wantStart {
				t.Errorf("%v are reported as deleted, want the offsets below %d", got, test.wantStart)
			}
			l.must(l.readRemote(test.wantStart))
		})
	}
}
