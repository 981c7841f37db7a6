package controller

import (
	"fmt"
	"testing"

	"github.com/highwater-io/highwater/internal/testkit/imagetest"
)

func TestFencingAllocatesLittleForEachPartition(t *testing.T) {
	const topics, partitions = 200, 20
	h := newHarness(t, testConfig())
	h.start(1, 2, 3)
	for i := range topics {
		d := h.c.CreateTopics(h.now, createRequest(automatic(fmt.Sprint("t", i), partitions, 3)))
		h.next, h.committed = d.CommitOffset, d.Image
	}
	broker, _ := h.committed.Broker(3)
	_, bytes := imagetest.Spent(1, func() {
		h.c.Unreachable(h.now, broker.ID, broker.Epoch, h.now)
		h.c.Tick(h.now)
	})
	if left := len(h.c.appended.inSyncOn(broker.ID)); left > 0 {
		t.Fatalf("the broker is still in %d ISRs", left)
	}
	// A copy of a path in a tree of all topics or partitions would take more than this alone.
	if each := bytes / (topics * partitions); each > 2500 {
		t.Errorf("fencing allocates %.0f bytes for each partition", each)
	}
}
