package replicaset

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
)

func TestBurstDelaysOnlyRoutineChangesOfItsReplicaSet(t *testing.T) {
	r, now := &Reconciler{}, time.Now()
	routine := cluster.Change{ReplicaSet: types.NamespacedName{Name: "logs"}, Topics: []string{"t"}, Routine: true}
	expect := func(step string, change cluster.Change, want time.Duration) {
		t.Helper()
		if got := r.changeDelay(change, now); got != want {
			t.Fatalf("%s: waits %s, want %s", step, got, want)
		}
	}
	for range report.MassChange {
		expect("before the burst", routine, partitionDelay)
		now = now.Add(burstGap / 2)
	}
	expect("in the burst", routine, burstDelay)
	shrink, other := routine, routine
	shrink.Routine, other.ReplicaSet.Name = false, "other"
	expect("an ISR change", shrink, partitionDelay)
	expect("another ReplicaSet", other, partitionDelay)
	now = now.Add(burstGap)
	expect("after a pause", routine, partitionDelay)
}
