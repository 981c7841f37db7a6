package recovery

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const self = 1000

var cluster = ident.UUID{0: 7, 15: 1}

func replica(id ident.NodeID) Replica {
	return Replica{ID: id, DirectoryID: ident.UUID{0: 9, 15: byte(id)}}
}

// survivor returns a node of a quorum with the voters 1000 to 1002.
func survivor(id ident.NodeID, epoch ident.Epoch, offset ident.Offset) Survivor {
	return Survivor{Address: fmt.Sprintf("node-%d:9095", id), Position: Position{
		ClusterID: cluster, Replica: replica(id), Epoch: epoch, Leader: ident.NoNode, LogEnd: LogEnd{Epoch: epoch, Offset: offset},
		Voters: []Replica{replica(1000), replica(1001), replica(1002)},
	}}
}

func TestPlanTakesTheLatestEpochAndStartsBeyondEverySurvivor(t *testing.T) {
	candidate := survivor(1002, 2, 50)
	candidate.Epoch = 9
	plan, err := NewPlan(cluster, self, []Survivor{survivor(0, 3, 900), survivor(1, 4, 110), survivor(2, 4, 100), candidate})
	if err != nil {
		t.Fatal(err)
	}
	if want := (metadata.SnapshotID{EndOffset: 900 + offsetGap, Epoch: 9 + EpochGap}); plan.Source.ID != 1 || plan.Snapshot != want {
		t.Errorf("got source %d and snapshot %s, want 1 and %s", plan.Source.ID, plan.Snapshot, want)
	}
}

func TestPlanIsRejectedUnlessItIsSafe(t *testing.T) {
	for name, test := range map[string]struct {
		change func(a, b *Survivor)
		want   string // empty if the plan is safe
	}{
		"one surviving voter":    {func(_, _ *Survivor) {}, ""},
		"another cluster":        {func(_, b *Survivor) { b.ClusterID = ident.UUID{} }, "node-0:9095 belongs to cluster"},
		"live leader":            {func(_, b *Survivor) { b.Leader = 1002 }, "node 1002 leads"},
		"this node's id":         {func(_, b *Survivor) { b.ID = self }, "this node's id"},
		"one node twice":         {func(a, b *Survivor) { b.Position = a.Position }, "are both node 1001"},
		"negative offset":        {func(_, b *Survivor) { b.LogEnd.Offset = -1 }, "negative"},
		"empty logs":             {func(a, b *Survivor) { a.LogEnd, b.LogEnd = LogEnd{}, LogEnd{} }, "has any metadata"},
		"epoch overflow":         {func(_, b *Survivor) { b.Epoch = math.MaxInt32 }, "no room"},
		"offset overflow":        {func(_, b *Survivor) { b.LogEnd.Offset = math.MaxInt64 }, "no room"},
		"a majority survives":    {func(_, b *Survivor) { b.Replica = replica(1002) }, "can still be elected"},
		"a voter's id, new disk": {func(_, b *Survivor) { b.Replica = Replica{1002, ident.UUID{0: 10}} }, ""},
		"a majority of an outdated voter set survives": {func(_, b *Survivor) {
			b.Replica, b.Voters = replica(1002), []Replica{replica(1000), replica(1003), replica(1004)}
			b.LogEnd.Offset++
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := survivor(1001, 3, 100), survivor(0, 3, 100)
			test.change(&a, &b)
			_, err := NewPlan(cluster, self, []Survivor{a, b})
			if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
				t.Fatalf("got %v, want %q", err, test.want)
			}
		})
	}
}
