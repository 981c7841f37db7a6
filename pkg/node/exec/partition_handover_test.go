package exec

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
)

// idleHandover returns two replicas of which the first led epoch 4 without appending, and now follows the second in epoch
// 5. Both hold the given number of records from epoch 3, and the second holds unreplicated more. With expired, retention
// has deleted the replicated records.
func idleHandover(t *testing.T, replicated, unreplicated int, expired bool) (former, leader *rig) {
	t.Helper()
	leader, former = newRig(t, 1, false), newRig(t, 2, false)
	leader.role(1, 3, 1, 2)
	former.role(1, 3, 1, 2)
	for range replicated {
		leader.produce(1, records("replicated").Build())
	}
	for range 3 {
		pull(former, leader)
	}
	for range unreplicated {
		leader.produce(1, records("unreplicated").Build())
	}
	for _, r := range []*rig{leader, former} {
		if expired {
			if _, _, err := r.Log().DeleteOldSegments(math.MaxInt32, log.Limits{Ms: 1, Bytes: -1}, r.HighWatermark()); err != nil {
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
	}{
		{name: "never written"},
		{name: "with records", records: 3},
		{name: "all records expired", records: 3, logStart: 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			former, leader := idleHandover(t, c.records, 0, c.logStart > 0)
			former.fault = func(op, path string) error {
				t.Errorf("%s %s", op, path)
				return nil
			}
			if res, _ := pull(former, leader); res.Diverging.End != ident.Offset(c.records) {
				t.Fatalf("the first response is %+v, want a divergence at the log end", res.FetchAnswer)
			}
			if res, _ := pull(former, leader); res.Code != 0 || res.Diverging.End != ident.UnknownOffset {
				t.Fatalf("the second response is %+v, want agreement", res.FetchAnswer)
			}
			if start, end := former.Log().StartOffset(), former.Log().EndOffset(); start != c.logStart || end != ident.Offset(c.records) {
				t.Errorf("the log spans %d to %d, want %d to %d", start, end, c.logStart, c.records)
			}
		})
	}
}

// The checkpoint file still lists the dropped epoch, at the offset where records of an older epoch are appended next.
func TestDroppedEmptyEpochDoesNotReturnAfterACrash(t *testing.T) {
	for _, flush := range []bool{false, true} {
		for _, keepUnsynced := range []int{0, 100} {
			former, leader := idleHandover(t, 2, 2, false)
			for range 3 {
				pull(former, leader)
			}
			if flush {
				if _, err := former.Log().Flush(); err != nil {
					t.Fatal(err)
				}
			}
			former.cfg.Log.RecoveryPoint = former.Log().FlushedOffset()
			former.cfg.FS = former.mem.CrashClone(rand.New(rand.NewPCG(1, 2)), keepUnsynced)
			former.open()
			if got, want := former.Log().Epochs(), []epoch.Entry{{Epoch: 3}}; !slices.Equal(got, want) {
				t.Errorf("flush %v, %d%% kept: %s has %v, want %v", flush, keepUnsynced, log.EpochCheckpointFile, got, want)
			}
			former.role(1, 5, 1, 2)
			pull(former, leader)
			if !bytes.Equal(former.bytes(0), leader.bytes(0)) {
				t.Errorf("flush %v, %d%% kept: the logs differ", flush, keepUnsynced)
			}
		}
	}
}
