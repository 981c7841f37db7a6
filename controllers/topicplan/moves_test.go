package topicplan

import "testing"

func TestRejectedReassignmentsStarveNoOthers(t *testing.T) {
	const partitions = 100
	tried := map[int32]bool{}
	for attempt := range int64(60) {
		indexes := make([]int32, partitions)
		for i := range int32(partitions) {
			indexes[i] = i
		}
		chosen := nextReassignments(indexes, 10*attempt)
		if len(chosen) != maxReassignments || chosen[0] != 0 {
			t.Fatalf("chose %v", chosen)
		}
		for _, index := range chosen {
			tried[index] = true
		}
	}
	if len(tried) != partitions {
		t.Errorf("tried %d of %d partitions", len(tried), partitions)
	}
}
