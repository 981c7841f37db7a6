package share

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSnapshotAndMergedUpdatesEqualTheLatestState(t *testing.T) {
	config := windowOf(200)
	config.DeadLetterTopic = "dlq.orders"
	l, random := newLeader(t, config, 100_000), rand.New(rand.NewPCG(1, 2))
	snapshot, merged := l.state, State{Start: l.state.Start}
	var held []Range
	for step := range 5000 {
		before := l.state
		held = append(held, l.acquire(Demand{Holder: alice, Records: 1, Strict: true})...)
		if len(held) > 40 || step%2 == 0 && len(held) > 0 {
			i := random.IntN(len(held))
			l.ack(alice, held[i].First, held[i].Last, []int8{Accept, Accept, Release, Reject}[random.IntN(4)])
			held = append(held[:i], held[i+1:]...)
		}
		update, ok := before.UpdateTo(l.state)
		if !ok || len(update.Ranges) > 4 {
			t.Fatalf("step %d: the update from %+v to %+v is %+v, %t", step, before, l.state, update, ok)
		}
		merged = merged.Apply(update)
		if got := snapshot.Apply(merged); got.Version != l.state.Version || got.Start != l.state.Start || !slices.Equal(got.Ranges, l.state.Ranges) {
			t.Fatalf("step %d: %+v with %+v is not %+v", step, snapshot, merged, l.state)
		}
		if step%100 == 0 {
			snapshot, merged = l.state, State{Start: l.state.Start}
		}
		l.Archive(l.Letters(1))
	}
}

func TestOnlyASnapshotForgetsProgressOrChangesTheWriter(t *testing.T) {
	ranges := []Range{{12, 15, Finished, 0}}
	s := State{Start: 10, Ranges: ranges}
	for name, next := range map[string]State{
		"writer":     {LeaderEpoch: 1, Start: 10, Ranges: ranges},
		"start":      {Start: 9, Ranges: ranges},
		"truncation": s.TruncatedTo(14),
	} {
		if update, ok := s.UpdateTo(next); ok {
			t.Errorf("%s: got the update %+v", name, update)
		}
	}
}
