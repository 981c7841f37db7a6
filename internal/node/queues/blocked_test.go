package queues

import (
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func heldQueue(group string, index int32, offset ident.Offset, message string) nodeapi.Queue {
	return nodeapi.Queue{
		Group: group, Index: index,
		Blocked: &nodeapi.QueueBlock{Reason: nodeapi.QueueRecordHeld, Offset: offset, Message: message},
	}
}

func TestBlockedQueuesAreBounded(t *testing.T) {
	long := strings.Repeat("€", 1000)
	report := []nodeapi.Queue{{Group: "flowing"}}
	for index := range int32(nodeapi.MaxBlockedQueues + 1) {
		report = append(report, heldQueue(long, index, 7, long))
	}
	blocked := blockedOf(append(report, heldQueue("second", 0, 9, "")))
	want := nodeapi.BlockedQueue{
		Group: strings.Repeat("€", 66) + "...", Offset: 7, Reason: nodeapi.QueueRecordHeld,
		Message: strings.Repeat("€", 170) + "...", Others: 1,
	}
	if len(blocked) != nodeapi.MaxBlockedQueues || blocked[0] != want {
		t.Errorf("got %d entries, starting with %+v", len(blocked), blocked[0])
	}
}

func TestOnlyAChangeOfBlockedQueuesNotifies(t *testing.T) {
	var notified int64
	s := &Service{monitor: newMonitor(), o: Options{
		Clock: loop.NewClock(), Notify: func(nodeapi.Fact) int64 { notified++; return notified },
	}}
	for i, step := range []struct {
		queue nodeapi.Queue
		total int64
	}{
		{nodeapi.Queue{Group: "g"}, 0},
		{heldQueue("g", 0, 7, "a"), 1},
		{heldQueue("g", 0, 7, "b"), 1},
		{heldQueue("g", 0, 8, "b"), 2},
		{nodeapi.Queue{Group: "g"}, 3},
	} {
		if s.publish([]nodeapi.Queue{step.queue}); notified != step.total {
			t.Errorf("step %d: %d notifications in all, want %d", i, notified, step.total)
		}
	}
}
