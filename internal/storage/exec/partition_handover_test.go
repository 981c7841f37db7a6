package exec

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// idleHandover returns two replicas of which the first led epoch 4 without appending, and now follows the second in epoch
// 5. Both received the given number of records in epoch 3. remove, unless nil, has deleted them since.
func idleHandover(t *testing.T, n int, remove func(*log.Log) error) (former, leader *rig) {
	t.Helper()
	leader, former = newRig(t, 1, false), newRig(t, 2, false)
	leader.role(1, 3, 1, 2)
	former.role(1, 3, 1, 2)
	for range n {
		leader.produce(1, records("x").Build())
	}
	for range 3 {
		pull(former, leader)
	}
	for _, r := range []*rig{leader, former} {
		if remove != nil {
			if err := remove(r.Log()); err != nil {
				t.Fatal(err)
			}
		}
		r.role(2, 4, 1, 2)
		if _, err := r.Log().Flush(); err != nil {
			t.Fatal(err)
		}
		r.role(1, 5, 1, 2)
	}
	return former, leader
}

// A follower handles the partitions of a response in sequence, so disk writes for hundreds of idle partitions would stall
// acks=all on the busy ones (KAFKA-15046).
func TestFormerLeaderOfAnIdlePartitionFollowsWithoutUsingTheDisk(t *testing.T) {
	for _, c := range []struct {
		name     string
		records  int
		logStart ident.Offset
		remove   func(*log.Log) error
	}{
		{name: "never written"},
		{name: "with records", records: 3},
		{name: "all records expired", records: 3, logStart: 3, remove: func(l *log.Log) error {
			_, _, err := l.DeleteOldSegments(math.MaxInt32, log.Limits{Ms: 1, Bytes: -1}, 3)
			return err
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			former, leader := idleHandover(t, c.records, c.remove)
			former.fault = func(op, path string) error {
				t.Errorf("%s %s", op, path)
				return nil
			}
			if res, _ := pull(former, leader); res.Diverging.End != ident.Offset(c.records) {
				t.Fatalf("the first response is %+v, want a divergence at the log end", res.ReadResult)
			}
			if res, _ := pull(former, leader); res.Code != 0 || res.Diverging.End != ident.UnknownOffset {
				t.Fatalf("the second response is %+v, want agreement", res.ReadResult)
			}
			if start, end := former.Log().StartOffset(), former.Log().EndOffset(); start != c.logStart || end != ident.Offset(c.records) {
				t.Errorf("the log spans %d to %d, want %d to %d", start, end, c.logStart, c.records)
			}
		})
	}
}

// After unclean elections, the leader's records can have a lower epoch than deleted ones that a segment still holds.
// Recovery would take them for corrupt if they followed in that segment.
func TestFullTruncationRemovesDeletedRecordsFromTheSegment(t *testing.T) {
	leader, follower := newRig(t, 1, false), newRig(t, 2, false)
	for r, own := range map[*rig]struct {
		id      ident.NodeID
		epoch   ident.Epoch
		records int
	}{leader: {1, 4, 4}, follower: {2, 5, 2}} {
		r.role(own.id, own.epoch, own.id)
		for range own.records {
			r.produce(1, records("x").Build())
		}
		if err := r.Log().SetStartOffset(2); err != nil {
			t.Fatal(err)
		}
		if _, err := r.Log().Flush(); err != nil {
			t.Fatal(err)
		}
		r.role(1, 6, 1)
	}
	if _, err := follower.truncate(replication.Truncation{To: 2, Full: true}, false); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		pull(follower, leader)
	}
	if _, err := follower.Log().Flush(); err != nil {
		t.Fatal(err)
	}
	follower.cfg.FS = follower.mem.CrashClone(rand.New(rand.NewPCG(1, 2)), 100)
	follower.open()
	if end := follower.Log().EndOffset(); end != 4 {
		t.Errorf("after recovery, the log ends at %d, want 4", end)
	}
}
