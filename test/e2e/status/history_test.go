package status

import (
	"reflect"
	"testing"
	"time"

	"github.com/highwater-io/highwater/test/internal/rawlog"
)

func TestHistoryCountsEpochsAndKeepsISRChanges(t *testing.T) {
	id, other := [16]byte{1}, [16]byte{2}
	began := time.Now()
	h := &history{topic: "orders"}
	for _, record := range []any{
		rawlog.Fence{Node: 0},
		rawlog.Topic{Name: "orders", ID: id},
		rawlog.Partition{Topic: id, ISR: []int32{2, 0, 1}, Epoch: 0},
		rawlog.PartitionChange{Topic: other, ISR: []int32{1}},
		rawlog.PartitionChange{Topic: id, Index: 1, ISR: []int32{1}},
		rawlog.PartitionChange{Topic: id},
		rawlog.PartitionChange{Topic: id, ISR: []int32{0, 2}},
		rawlog.Fence{Node: 1},
		rawlog.PartitionChange{Topic: id, ISR: []int32{2, 0}},
		rawlog.PartitionChange{Topic: id, ISR: []int32{0, 1, 2}},
	} {
		h.add(commit{Record: rawlog.Record{Value: record}, at: began.Add(time.Duration(len(h.fences)) * time.Second)})
	}
	if h.latest() != 4 {
		t.Errorf("epoch %d, want 4", h.latest())
	}
	first, _ := h.next(0)
	second, _ := h.next(first.epoch)
	if _, more := h.next(second.epoch); more || first.epoch != 2 || !reflect.DeepEqual(first.isr, []int32{0, 2}) || second.epoch != 4 {
		t.Errorf("changes %+v and %+v, more %v", first, second, more)
	}
	if fenced := h.fencedSince(began.Add(time.Millisecond)); !reflect.DeepEqual(fenced, []int32{1}) {
		t.Errorf("fenced %v, want [1]", fenced)
	}
}

func TestQuantiles(t *testing.T) {
	var times []time.Duration
	for i := range 24 {
		times = append(times, time.Duration(i+1))
	}
	if p50, p99 := quantile(times, 50), quantile(times, 99); p50 != 12 || p99 != 24 {
		t.Errorf("p50 %d, p99 %d of 1..24", p50, p99)
	}
}
