package simulator

import (
	"reflect"
	"testing"
)

func TestMirrorSchedulesKeepTheirInvariants(t *testing.T) {
	var counts MirrorCounts
	for seed := range uint64(100) {
		o := MirrorOptions{Seed: seed + 1}
		r := RunMirror(o)
		if r.Violation != "" {
			t.Fatalf("%s\nreplay: %s", r.Violation, ReplayMirror(o))
		}
		counts.Add(r.Counts)
	}
	for field, value := range reflect.ValueOf(counts).Fields() {
		if value.IsZero() {
			t.Errorf("no schedule has %s", field.Name)
		}
	}
}

func TestAMirrorScheduleFollowsFromItsSeed(t *testing.T) {
	if a, b := RunMirror(MirrorOptions{Seed: 7}), RunMirror(MirrorOptions{Seed: 7}); a.Hash != b.Hash {
		t.Errorf("got the traces %x and %x", a.Hash, b.Hash)
	}
}

func TestMirrorIsComparedAfterItsFollowersResume(t *testing.T) {
	if r := RunMirror(MirrorOptions{Seed: 6971873082349}); r.Violation != "" {
		t.Error(r.Violation)
	}
}

func TestPromotionLeavesNoDeletedTransactionOpenOnAFollower(t *testing.T) {
	if r := RunMirror(MirrorOptions{Seed: 130361339271498}); r.Violation != "" {
		t.Error(r.Violation)
	}
}

func TestResyncKeepsNoPartialCopyOfACompactedLog(t *testing.T) {
	if r := RunMirror(MirrorOptions{Seed: 57382471325456}); r.Violation != "" {
		t.Error(r.Violation)
	}
}

func TestMirrorCopiesAgainWhatOnlyAFollowerLacks(t *testing.T) {
	if r := RunMirror(MirrorOptions{Seed: 606}); r.Violation != "" {
		t.Error(r.Violation)
	}
}
