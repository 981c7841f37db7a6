package topicplan

import (
	"testing"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clustertest"
)

func TestAnOmittedFactorRemovesNoReplica(t *testing.T) {
	two, three, five := []int32{0, 1}, []int32{0, 1, 2}, []int32{0, 1, 2, 3, 4}
	for _, c := range []struct {
		assignments [][]int32
		want        int32
	}{
		{[][]int32{two, three}, 3},
		{[][]int32{five, five}, 5},
		{[][]int32{five, three}, 5},
		{[][]int32{two, five}, 5},
	} {
		kafka := clustertest.New()
		kafka.Follow(1000, 1)
		kafka.MakeTopic(cluster.NewTopic{Name: "t", Assignments: c.assignments})
		topic, _ := kafka.Image().Topic("t")
		if factor, held := DefaultFactor(3, topic); factor != c.want || (len(held) > 0) != (c.want > 3) {
			t.Errorf("%v: got %d and %+v", c.assignments, factor, held)
		}
	}
}
