package rebalance

import (
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func steady(r Rates) *Traffic { return NewTraffic([Samples]Rates{r, r, r, r, r}) }

// heated has partitions of 1 GiB on 3 brokers. The first 2 have traffic.
func heated(racks, assignments string, r Rates) Cluster {
	c := Cluster{Brokers: brokersIn(racks), Partitions: parse(assignments)}
	for i := range c.Partitions {
		c.Partitions[i].Bytes = gib
	}
	c.Partitions[0].Traffic, c.Partitions[1].Traffic = steady(r), steady(r)
	return c
}

func TestReliefObservesItsLimits(t *testing.T) {
	const single, replicated = "0 0 1 1 2 2", "012 021 102 120 201 210"
	hot := Rates{Write: 10 * mib}
	for name, c := range map[string]struct {
		Cluster
		limits Limits
		edit   func(*Cluster)
		moves  int
		bytes  int64
	}{
		"handovers come first": {heated("...", replicated, hot), noLimits, nil, 2, 0},
		"swap":                 {heated("...", single, hot), noLimits, nil, 2, 2 * gib},
		"quiet":                {heated("...", single, Rates{Write: mib / 2}), noLimits, nil, 0, 0},
		"pinned":               {heated("...", "0! 0! 1 1 2 2", hot), noLimits, nil, 0, 0},
		"budget":               {heated("...", single, hot), Limits{8, 2*gib - 1, 0}, nil, 0, 0},
		"throttle":             {heated("...", single, hot), Limits{8, 9 * gib, 15 * mib}, nil, 0, 0},
		"reads in a rack":      {heated("abc", replicated, Rates{RackRead: map[string]int64{"a": gib}}), noLimits, nil, 0, 0},
		"no room":              {heated("...", single, hot), noLimits, func(c *Cluster) { c.VolumeBytes = 3 * gib }, 0, 0},
		"tiered":               {heated("...", single, hot), noLimits, func(c *Cluster) { c.Partitions[1].SkippedBytes = gib - mib }, 2, gib + mib},
		"full volume": {heated("...", single, Rates{}), noLimits, func(c *Cluster) {
			c.VolumeBytes, c.Partitions[0].Bytes, c.Partitions[1].Bytes = 120*gib, 45*gib, 45*gib
		}, 2, 46 * gib},
	} {
		if c.edit != nil {
			c.edit(&c.Cluster)
		}
		moves, bytes := Relieve(c.Cluster, c.limits, Started{})
		if len(moves) != c.moves || bytes != c.bytes {
			t.Errorf("%s: %v copy %d bytes, want %d moves and %d bytes", name, moves, bytes, c.moves, c.bytes)
		}
	}
}

func TestReliefEndsAndKeepsRacks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := anyCluster(t)
		c.VolumeBytes = rapid.Int64Range(0, 60).Draw(t, "volume") * gib
		for i := range c.Partitions {
			c.Partitions[i].Traffic = steady(Rates{Write: rapid.Int64Range(0, 50).Draw(t, "write") * mib})
		}
		FindOverload(c, 0, nil)
		for range 200 {
			moves, _ := Relieve(c, noLimits, Started{true, true})
			if len(moves) == 0 {
				return
			}
			for _, move := range moves {
				p := c.Partitions[move.Index]
				checkMove(t, c, p, move)
				if c.crowding(move.Replicas) > c.crowding(p.Replicas) {
					t.Fatalf("%v spreads %v over fewer racks", move, p.Replicas)
				}
			}
			c = c.after(moves)
		}
		t.Fatal("no convergence")
	})
}

func TestAnOverloadDoesNotChangeWithNoise(t *testing.T) {
	w := newWorld(t, 6, 1)
	for _, unmovable := range []bool{false, true} {
		w.skew()
		if unmovable {
			w.writes[7] = 10 * gib
		}
		w.settle()
		first := FindOverload(w.Cluster, 0, nil)
		if first == nil || first.Unmovable != unmovable || unmovable && !slices.Equal(first.Partitions, []string{"t0-7"}) {
			t.Fatalf("got %+v, want unmovable=%v", first, unmovable)
		}
		for range 50 {
			w.measure()
			if next := FindOverload(w.Cluster, 0, first); !reflect.DeepEqual(first, next) {
				t.Fatalf("%+v became %+v", first, next)
			}
		}
	}
}

func TestAnUnmovableOverloadHidesNoOther(t *testing.T) {
	for name, edit := range map[string]func(*Cluster){
		"hot partition": func(c *Cluster) { c.Partitions[2].Traffic = steady(Rates{Write: 30 * mib}) },
		"full volume":   func(c *Cluster) { c.VolumeBytes, c.Partitions[2].Bytes = 100*gib, 75*gib },
	} {
		c := heated("....", "0 0 1! 1! 2 2 3 3", Rates{Write: 10 * mib})
		edit(&c)
		first := FindOverload(c, 0, nil)
		if first == nil || first.Broker != 0 || first.Unmovable || !reflect.DeepEqual(first, FindOverload(c, 0, first)) {
			t.Errorf("%s on broker 1: got %+v, want a lasting report of broker 0", name, first)
		}
	}
}

func TestARebalanceByCountsLeavesNoOverloadAfterRelief(t *testing.T) {
	w := newWorld(t, 6, 1)
	w.skew()
	w.settle()
	w.run(1)
	o := rebalancing(8, 1)
	o.plan = func(c Cluster, limit int) []Move { return Plan(HoldBusy(c), limit) }
	if overload := FindOverload(o.run(t, w.Cluster).Cluster, 0, nil); overload != nil {
		t.Errorf("got %+v", overload)
	}
}

func TestTheReliefOfVolumesKeepsTheTriggerForLoads(t *testing.T) {
	c := Cluster{Brokers: brokersIn(".."), Partitions: parse("0 0 0 0 1 1 1 1")}
	for i, write := range []int64{30, 30, 30, 17, 28, 28, 28, 9} { // 7% above the mean
		c.Partitions[i].Traffic = steady(Rates{Write: write * mib})
	}
	for _, started := range []Started{{Volumes: true}, {Loads: true}} {
		if moves, _ := Relieve(c, noLimits, started); len(moves) > 0 != started.Loads {
			t.Errorf("with %+v, the moves are %v", started, moves)
		}
	}
}
