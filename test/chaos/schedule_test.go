package main

import (
	"reflect"
	"testing"
)

// told is a step as it compares.
func told(s step) []any {
	out := []any{s.kind.name, s.seed, s.pause, s.hold}
	if s.over != nil {
		out = append(out, told(*s.over)...)
	}
	return out
}

func TestASeedMakesTheSameSchedule(t *testing.T) {
	a, b, c := newSchedule(7, kinds), newSchedule(7, kinds), newSchedule(8, kinds)
	same := true
	for i := range 200 {
		one, two, other := told(a.next()), told(b.next()), told(c.next())
		if !reflect.DeepEqual(one, two) {
			t.Fatalf("step %d: %v and %v", i, one, two)
		}
		same = same && reflect.DeepEqual(one, other)
	}
	if same {
		t.Error("another seed makes the same schedule")
	}
}

func TestEachKindComesOnceInADeck(t *testing.T) {
	s := newSchedule(3, kinds)
	for deck := range 20 {
		seen := map[string]bool{}
		for range kinds {
			seen[s.next().kind.name] = true
		}
		if len(seen) != len(kinds) {
			t.Fatalf("deck %d has %d kinds of %d", deck, len(seen), len(kinds))
		}
	}
}

func TestNothingIsLaidOverALossOfADisk(t *testing.T) {
	s := newSchedule(5, kinds)
	overs := 0
	for range 5000 {
		step := s.next()
		if step.over == nil {
			continue
		}
		overs++
		if step.exclusive() || step.over.exclusive() {
			t.Fatalf("%s lies over %s", step.over.kind.name, step.kind.name)
		}
	}
	if overs < 500 {
		t.Errorf("only %d faults lie over others", overs)
	}
}

func TestFaultsAreChosenByName(t *testing.T) {
	if all, err := choose(kinds, ""); err != nil || len(all) != len(kinds) {
		t.Errorf("%d kinds, %v", len(all), err)
	}
	if some, err := choose(kinds, "clock,kill-node"); err != nil || len(some) != 2 || some[0].name != "clock" {
		t.Errorf("%v, %v", some, err)
	}
	if _, err := choose(kinds, "kill-node,flood"); err == nil {
		t.Error("an unknown fault was taken")
	}
}
