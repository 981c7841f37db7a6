package simulator

import (
	"flag"
	"reflect"
	"testing"
)

var (
	groupSeeds = flag.Int("groups.seeds", 40, "how many schedules of consumer groups are played")
	groupFirst = flag.Uint64("groups.first", 1, "the seed of the first of them; 0: a random one")
)

// TestGroupsHold plays schedules of consumer groups; see RunGroups.
func TestGroupsHold(t *testing.T) {
	var sum GroupCounts
	first := firstSeed(t, *groupFirst)
	for seed := first; seed < first+uint64(*groupSeeds); seed++ {
		opts := GroupOptions{Seed: seed}
		r := RunGroups(opts)
		if r.Violation != "" {
			small, shrunk := ShrinkGroups(opts, 100)
			t.Fatalf("seed %d: %s\nreplay: %s\nshrunk: %s\nreplay: %s", seed, r.Violation, ReplayGroups(opts), shrunk.Violation, ReplayGroups(small))
		}
		sum.Add(r.Counts)
	}
	t.Logf("%d schedules: %+v", *groupSeeds, sum)
	counts := reflect.ValueOf(sum)
	for i := range counts.NumField() {
		if counts.Field(i).IsZero() {
			t.Errorf("the schedules have no %s; play more of them", counts.Type().Field(i).Name)
		}
	}
}

func TestGroupsHoldInRareSchedules(t *testing.T) {
	for name, seed := range map[string]uint64{
		"a static member misses a rebalance while its SyncGroup response waits for a commit": 207537850268756,
		"a static leader withholds partitions, loses the SyncGroup response and restarts":    99630792461302,
		"a deposed coordinator repeats an assignment, and its successor does not":            192321253574418,
	} {
		t.Run(name, func(t *testing.T) {
			opts := GroupOptions{Seed: seed}
			if r := RunGroups(opts); r.Violation != "" {
				t.Fatalf("%s\nreplay: %s", r.Violation, ReplayGroups(opts))
			}
		})
	}
}

func TestGroupRunRepeatsItself(t *testing.T) {
	for seed := uint64(1); seed <= 5; seed++ {
		a, b := RunGroups(GroupOptions{Seed: seed}), RunGroups(GroupOptions{Seed: seed, Verbose: true})
		if a.Hash != b.Hash || a.Steps != b.Steps || a.Counts != b.Counts {
			t.Fatalf("seed %d: hash %016x in %d steps, then %016x in %d", seed, a.Hash, a.Steps, b.Hash, b.Steps)
		}
	}
}
