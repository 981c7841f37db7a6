package replicas

import (
	"testing"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// A replica's assignment may change while a request is in flight. The response applies only to the earlier one.
func TestAssignmentQueuedDuringARequestIsStillSent(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	r, a := b.hostedReplica(nodetest.OrdersID, 0), b.assigner
	waits := func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		_, waits := a.waiting[r]
		return waits
	}
	a.want(r)
	earlier := queuedAssignment{r, a.waiting[r]}
	a.want(r)
	if a.settled(earlier); !waits() {
		t.Error("the newer wish is forgotten")
	}
	if a.assignments(); waits() { // it wants nothing any more
		t.Error("it waits for ever")
	}
}
