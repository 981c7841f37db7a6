package exec

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/replication"
)

func TestUndoEndsOnlyTheTransactionsThatPrecedeIt(t *testing.T) {
	const earlier, later, firstEpoch = 8, 9, 4
	r := newRig(t, 1, false)
	write := func(producerID int64, sequence int32) {
		b := batch.NewBuilder(0, 0, 1).Producer(producerID, 0, sequence).Transactional().Append(nil, []byte("v"))
		r.ProduceAsCoordinator(r.now, replication.Produce{Acks: 1}, b.Build())
	}
	expectOnlyLaterOpen := func(when string) {
		t.Helper()
		r.EndTransactionsBefore(r.now, 1, firstEpoch, func(int64) bool { return false })
		if open := r.Log().Producers().AbortMarkers(); len(open) != 1 || open[0].ProducerID != later {
			t.Fatalf("%s: the open transactions are %+v", when, open)
		}
	}
	r.role(1, firstEpoch-1, 1)
	write(earlier, 0)
	r.role(1, firstEpoch, 1)
	write(later, 0)
	expectOnlyLaterOpen("after the undo")

	write(later, 1)
	r.DeleteRecords(r.now, replication.DeleteRecords{Token: 1, Before: 2, Timeout: time.Second})
	if start := r.Log().StartOffset(); start != 2 {
		t.Fatalf("the log starts at %d", start)
	}
	expectOnlyLaterOpen("after the log start has passed its first record")
}
