package moves

import (
	"context"
	"testing"
	"time"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

var tiered, untiered = cluster.PartitionRef{Topic: "t0"}, cluster.PartitionRef{Topic: "t1"}

// measured reports the same local size for both partitions, and the tail unless it is negative.
type measured struct {
	cluster.Maintenance
	local, tail int64
}

func (m measured) PartitionBytes(context.Context) (map[cluster.PartitionRef]int64, error) {
	return map[cluster.PartitionRef]int64{tiered: m.local, untiered: m.local}, nil
}

func (m measured) TailBytes(context.Context) map[cluster.PartitionRef]int64 {
	if m.tail < 0 {
		return nil
	}
	return map[cluster.PartitionRef]int64{tiered: m.tail}
}

func TestAMovedTieredPartitionKeepsItsSizeWhileItGrowsBack(t *testing.T) {
	var snap observed.Snapshot
	p := gatetest.Partition{Replicas: gatetest.IDs{0}, ISR: gatetest.IDs{0}}
	snap.Now, snap.State.Image = time.Unix(1e9, 0), imagetest.WithConfig(gatetest.Image(p, p), "t0", topicconfig.RemoteStorageEnable, "true")
	snap.State.Image = imagetest.WithConfig(snap.State.Image, "t0", topicconfig.LocalRetentionMs, "3600000")
	var sizes Sizes
	for _, step := range []struct {
		name        string
		after       time.Duration
		limit       string
		local, tail int64
		want        Size
	}{
		{"at rest", 0, "-2", 100_000, 10, Size{100_000, 10}},
		{"a segment is dropped", 50 * time.Minute, "-2", 95_000, 10, Size{95_000, 10}},
		{"moved", time.Minute, "-2", 20, 10, Size{95_000, 10}},
		{"growing, with an unknown tail", 30 * time.Minute, "-2", 50_000, -1, Size{95_000, 50_000}},
		{"a lower local retention", time.Minute, "70000", 50_000, 10, Size{70_000, 10}},
		{"the local retention has passed", 30 * time.Minute, "70000", 55_000, 10, Size{55_000, 10}},
		{"grown", time.Minute, "-2", 200_000, 0, Size{200_000, 0}},
	} {
		snap.Now, snap.Maintenance = snap.Now.Add(step.after), measured{local: step.local, tail: step.tail}
		snap.State.Image = imagetest.WithConfig(snap.State.Image, "t0", topicconfig.LocalRetentionBytes, step.limit)
		sizes = sizes.Expired()
		got, err := sizes.Get(t.Context(), snap)
		if err != nil || got[tiered] != step.want || got[untiered] != (Size{step.local, step.local}) {
			t.Errorf("%s: got %v, %v; want %v", step.name, got, err, step.want)
		}
	}
}
