package simulator

import (
	"reflect"
	"testing"
)

func TestQueueSchedulesKeepTheirInvariants(t *testing.T) {
	var counts QueueCounts
	for seed := uint64(1); seed <= 15; seed++ {
		r := RunQueues(QueueOptions{Seed: seed})
		if r.Violation != "" {
			t.Fatalf("%s\nreplay: %s", r.Violation, replay("-replay-queues", seed))
		}
		addCounts(&counts, r.Counts)
	}
	for field, value := range reflect.ValueOf(counts).Fields() {
		if value.IsZero() {
			t.Errorf("no schedule has %s", field.Name)
		}
	}
}

func TestAQueueScheduleFollowsFromItsSeed(t *testing.T) {
	if a, b := RunQueues(QueueOptions{Seed: 7}), RunQueues(QueueOptions{Seed: 7, Verbose: true}); a.Hash != b.Hash {
		t.Errorf("got the traces %x and %x", a.Hash, b.Hash)
	}
}

func TestLateAcknowledgementBelowAReloadedStartIsIgnored(t *testing.T) {
	if r := RunQueues(QueueOptions{Seed: 224934241096974}); r.Violation != "" {
		t.Error(r.Violation)
	}
}
