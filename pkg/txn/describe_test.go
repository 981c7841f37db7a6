package txn

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestDescribeAndListReportOnlyCommittedState(t *testing.T) {
	h := newHarness(t)
	h.describe("").fails(kerr.InvalidRequest)
	p := h.init(NoProducer).ok()
	h.stalled = true
	h.add(p, TV2, payments, orders)
	var all []Description
	collect := func(d Description) bool { all = append(all, d); return true }
	listed := send(h, func(reply Reply[struct{}]) { h.shard.List(h.now, collect, reply) }).waits()
	described := h.describe(testID).waits()

	h.stalled = false
	h.drain()
	listed.ok()
	want := Description{ID: testID, Producer: p, State: ongoing, TimeoutMillis: 60_000, StartMillis: h.now.WallMillis, Partitions: []Partition{orders, payments}}
	if got := append(all, described.ok()); !reflect.DeepEqual(got, []Description{want, want}) {
		t.Errorf("got %+v, want %+v from both", got, want)
	}
}
