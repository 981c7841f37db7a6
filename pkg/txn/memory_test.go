package txn

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestAnOwnerWithoutMemoryCanStillEndAndRestart(t *testing.T) {
	h := newHarness(t)
	p := h.begin(TV2)
	h.memory.limit = h.memory.used[testOwner]
	h.failover()
	h.initAs(InitRequest{ID: "second"}).fails(kerr.CoordinatorNotAvailable) // it will fit once the transaction has ended
	h.add(p, TV2, payments).fails(kerr.CoordinatorNotAvailable)
	equal(t, h.events[0], MemoryExhausted)
	h.initAs(InitRequest{ID: "second", Owner: "User:b"}).ok()
	h.initAs(InitRequest{ID: "second"}).fails(kerr.CoordinatorNotAvailable)

	h.memory.limit = 0
	h.initAs(InitRequest{ID: "third"}).fails(kerr.PolicyViolation)
	h.initAs(InitRequest{ID: testID, Owner: "User:b"}).fails(kerr.PolicyViolation)
	h.end(p, TV2, commit).ok()
	h.init(NoProducer).ok()
}

// manyPartitions returns partitions of orders.
func manyPartitions(n int32) (partitions []Partition) {
	for i := range n {
		partitions = append(partitions, Partition{orders.Topic, i})
	}
	return partitions
}

func TestTheSizeOfATransactionIsLimited(t *testing.T) {
	h := newHarness(t)
	p := h.begin(TV2)
	var longNames []Partition
	for i := range MaxRecordBytes / 200 {
		longNames = append(longNames, Partition{Topic: fmt.Sprintf("%0200d", i)})
	}
	h.add(p, TV2, longNames...).fails(kerr.PolicyViolation)
	h.add(p, TV2, manyPartitions(MaxPartitions)...).ok()
	h.add(p, TV2, payments).fails(kerr.PolicyViolation)
	h.wantMarker(h.end(p, TV2, commit).ok(), commit, TV2, manyPartitions(MaxPartitions)...)
}

func TestOneTransactionCannotFillTheBacklog(t *testing.T) {
	h := newHarness(t)
	p := h.begin(TV2)
	h.add(p, TV2, manyPartitions(MaxPartitions/2)...).ok()
	h.stalled = true
	for i := range int32(100) {
		h.add(p, TV2, Partition{payments.Topic, i})
	}
	if backlog := h.memory.used[""]; backlog > 512<<10 {
		t.Errorf("the backlog has %d bytes", backlog)
	}
}

func TestEstimatesCoverTheHeap(t *testing.T) {
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	// A map of this size has just grown.
	const ids = 30_000
	h := newHarness(t)
	before := heap()
	for _, step := range []struct {
		name string
		do   func(Request)
	}{
		{"idle", func(r Request) { h.initAs(InitRequest{ID: r.ID}).ok() }},
		{"open", func(r Request) {
			send(h, func(reply Reply[struct{}]) {
				h.shard.AddPartitions(h.now, r, []Partition{orders, payments}, reply)
			}).ok()
		}},
		{"ending", func(r Request) {
			h.holdMarkers = true
			send(h, func(reply Reply[Producer]) { h.shard.End(h.now, r, commit, reply) }).ok()
		}},
	} {
		for i := range int64(ids) {
			step.do(Request{ID: fmt.Sprintf("flink-sink-%022d", i), Producer: Producer{ID: i + 1}})
		}
		h.log = nil
		used, estimate := heap()-before, h.memory.used[testOwner]
		t.Logf("%s: %d bytes per id, estimated as %d", step.name, used/ids, estimate/ids)
		if used > estimate {
			t.Errorf("%s: the heap has grown by %d bytes, but only %d are charged", step.name, used, estimate)
		}
	}
}
