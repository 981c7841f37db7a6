package simulator

import (
	"reflect"
	"testing"
)

func TestTierSchedulesKeepTheirInvariants(t *testing.T) {
	var counts TierCounts
	for seed := range uint64(60) {
		o := TierOptions{Seed: seed + 1}
		r := RunTier(o)
		if r.Violation != "" {
			t.Fatalf("%s\nreplay: %s", r.Violation, ReplayTier(o))
		}
		counts.Add(r.Counts)
	}
	for field, value := range reflect.ValueOf(counts).Fields() {
		if value.IsZero() {
			t.Errorf("no schedule has %s", field.Name)
		}
	}
}

func TestATierScheduleFollowsFromItsSeed(t *testing.T) {
	if a, b := RunTier(TierOptions{Seed: 7}), RunTier(TierOptions{Seed: 7}); a.Hash != b.Hash {
		t.Errorf("got the traces %x and %x", a.Hash, b.Hash)
	}
}

func TestARestoreMayWriteTheSameMarkerAsItsSource(t *testing.T) {
	// In this schedule, both end a transaction at the same offset and time.
	o := TierOptions{Seed: 63227347729146}
	if r := RunTier(o); r.Violation != "" {
		t.Fatalf("%s\nreplay: %s", r.Violation, ReplayTier(o))
	}
}

func TestADeposedLeaderNeedsNoMarkersForItsSuccessorsUploads(t *testing.T) {
	o := TierOptions{Seed: 224934241095309}
	if r := RunTier(o); r.Violation != "" {
		t.Fatalf("%s\nreplay: %s", r.Violation, ReplayTier(o))
	}
}
