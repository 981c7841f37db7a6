package replicaset

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
)

func TestCountsOfPartitionsMayWaitButWhatHurtsMayNot(t *testing.T) {
	status := func(counts hwv1alpha1.PartitionCounts, edit func(*hwv1alpha1.ReplicaSetStatus)) *hwv1alpha1.ReplicaSetStatus {
		s := &hwv1alpha1.ReplicaSetStatus{
			Partitions: &counts, AsOf: &hwv1alpha1.MetadataPosition{Offset: int64(counts.UnderReplicated)},
			Conditions: []metav1.Condition{{Type: hwv1alpha1.ReplicaSetPartitionsInSync, Reason: time.Duration(counts.UnderReplicated).String()}},
		}
		if edit != nil {
			edit(s)
		}
		return s
	}
	before := hwv1alpha1.PartitionCounts{Total: 9, UnderReplicated: 3, UnderMinISR: 2, Offline: 1, Damaged: 1, Reassigning: 1, Unmanaged: 1}
	for name, c := range map[string]struct {
		change func(*hwv1alpha1.PartitionCounts)
		edit   func(*hwv1alpha1.ReplicaSetStatus)
		waits  bool
	}{
		"one more lacks a replica":  {func(c *hwv1alpha1.PartitionCounts) { c.UnderReplicated++ }, nil, true},
		"some are back":             {func(c *hwv1alpha1.PartitionCounts) { c.UnderReplicated, c.UnderMinISR, c.Damaged = 1, 1, 0 }, nil, true},
		"all accept writes again":   {func(c *hwv1alpha1.PartitionCounts) { c.UnderMinISR = 0 }, nil, false},
		"all have a leader again":   {func(c *hwv1alpha1.PartitionCounts) { c.Offline = 0 }, nil, false},
		"one more moves":            {func(c *hwv1alpha1.PartitionCounts) { c.Reassigning++ }, nil, true},
		"one more is below its min": {func(c *hwv1alpha1.PartitionCounts) { c.UnderMinISR++ }, nil, false},
		"one more has no leader":    {func(c *hwv1alpha1.PartitionCounts) { c.Offline++ }, nil, false},
		"one more is damaged":       {func(c *hwv1alpha1.PartitionCounts) { c.Damaged++ }, nil, false},
		"there is one more":         {func(c *hwv1alpha1.PartitionCounts) { c.Total++ }, nil, false},
		"nobody manages one":        {func(c *hwv1alpha1.PartitionCounts) { c.Unmanaged++ }, nil, false},
		"a node besides":            {func(c *hwv1alpha1.PartitionCounts) { c.UnderReplicated++ }, func(s *hwv1alpha1.ReplicaSetStatus) { s.Replicas++ }, false},
		"nothing was counted":       {func(*hwv1alpha1.PartitionCounts) {}, func(s *hwv1alpha1.ReplicaSetStatus) { s.Partitions = nil }, false},
	} {
		after := before
		c.change(&after)
		if waits := mayWait(status(before, nil), status(after, c.edit)); waits != c.waits {
			t.Errorf("%s: waits %v", name, waits)
		}
	}
}

// Changes every second for ten minutes: as many writes as may come at once, then one for each pace; the last one comes.
func TestCountsThatFlapAreWrittenSeldom(t *testing.T) {
	var p paces
	set, now := types.NamespacedName{Name: "logs"}, time.Unix(1000, 0)
	writes := 0
	for range 600 { // ten minutes
		if p.wait(set, DefaultPace, now) == 0 {
			writes++
		}
		now = now.Add(time.Second)
	}
	if writes < 40 || writes > atOnce+41 {
		t.Errorf("%d writes in ten minutes", writes)
	}
	p.wait(set, DefaultPace, now) // it may have its turn now
	wait := p.wait(set, DefaultPace, now)
	if wait <= 0 || wait > DefaultPace {
		t.Fatalf("it waits for %s", wait)
	}
	if again := p.wait(set, DefaultPace, now.Add(wait)); again != 0 {
		t.Errorf("after it has waited: %s", again)
	}
	if other := p.wait(types.NamespacedName{Name: "other"}, DefaultPace, now); other != 0 {
		t.Errorf("another one waits for %s", other)
	}
	p.forget(set)
	if len(p.all) != 1 {
		t.Errorf("%d are remembered", len(p.all))
	}
}

func TestStepsInOneDirectionCountAsOneWrite(t *testing.T) {
	var p paces
	shown := &hwv1alpha1.ReplicaSetStatus{Partitions: &hwv1alpha1.PartitionCounts{}}
	write := func(underReplicated int32) bool {
		next := &hwv1alpha1.ReplicaSetStatus{Partitions: &hwv1alpha1.PartitionCounts{UnderReplicated: underReplicated}}
		written := p.delay(types.NamespacedName{Name: "logs"}, shown, next, DefaultPace, time.Unix(1000, 0)) == 0
		if written {
			shown = next
		}
		return written
	}
	for step := int32(1); step <= 200; step++ {
		if n := min(step, 200-step); !write(n) {
			t.Fatalf("step %d, to %d, was delayed", step, n)
		}
	}
	flaps := 0
	for flaps < 100 && write(1-shown.Partitions.UnderReplicated) {
		flaps++
	}
	if flaps != atOnce-2 {
		t.Errorf("%d changes of a flapping replica were written, want %d", flaps, atOnce-2)
	}
}

func TestOnlySmallChangesOfPartitionsAreBatched(t *testing.T) {
	topics := []string{"t"}
	for name, c := range map[string]struct {
		change cluster.Change
		want   time.Duration
	}{
		"a few partitions": {cluster.Change{Topics: topics, Partitions: report.MassChange}, partitionDelay},
		"a mass change":    {cluster.Change{Topics: topics, Partitions: report.MassChange + 1}, 0},
		"a broker":         {cluster.Change{Topics: topics, Everything: true}, 0},
		"a node event":     {cluster.Change{}, 0},
	} {
		if got := batchingDelay(c.change); got != c.want {
			t.Errorf("%s: waits %s, want %s", name, got, c.want)
		}
	}
}
