package replication

import (
	"testing"
	"time"
)

func TestRepeatedlyStalledLeaderRemovesOnlyTheDeadFollower(t *testing.T) {
	b := newBench(Config{LagTimeMax: 10 * time.Second})
	b.lead(1, 1, 2, 3)
	b.fetch(3, 0)
	stall := func(token Token) {
		b.fetch(2, b.log.end)
		b.produce(token, 1, 1) // follower 2 is behind throughout the stall
		b.now = b.now.Add(time.Minute)
		b.step(Tick{})
	}
	stall(1)
	b.wantProposal(t)
	stall(2)
	b.wantProposal(t, 1, 2)
}

func TestRepeatedStallsDoNotHideASlowDisk(t *testing.T) {
	w := newSlowWorld()
	for range 4 {
		for range 4 {
			w.second(700*ms, 0, 2*ms)
		}
		w.now = w.now.Add(slowLeaderStall)
	}
	if !w.v.Slow {
		t.Errorf("the slow disk was not detected: %+v", w.v)
	}
}
