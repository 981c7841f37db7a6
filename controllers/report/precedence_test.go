package report

import (
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

func TestYieldWaitsForOneWriteOfItsReplicaSet(t *testing.T) {
	set := types.NamespacedName{Name: "a"}
	for name, c := range map[string]struct {
		taken      types.NamespacedName
		held, want time.Duration
	}{
		"short":              {set, 30 * time.Millisecond, 30 * time.Millisecond},
		"hanging":            {set, time.Minute, limit},
		"another ReplicaSet": {types.NamespacedName{Name: "b"}, time.Minute, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var table Precedence
			began, release := time.Now(), table.Take(t.Context(), c.taken)
			time.AfterFunc(c.held, func() {
				release()
				table.Take(t.Context(), c.taken)
			})
			table.Yield(set)
			if waited := time.Since(began); waited != c.want {
				t.Errorf("%s: waited %s, want %s", name, waited, c.want)
			}
		})
	}
}

func TestMassChangePausesInProportion(t *testing.T) {
	set := types.NamespacedName{Name: "a"}
	for name, c := range map[string]struct {
		changed types.NamespacedName
		waves   []int
		want    time.Duration
	}{
		"few partitions":     {set, []int{MassChange, MassChange}, 0},
		"one wave":           {set, []int{1200}, 300 * time.Millisecond},
		"a larger wave":      {set, []int{1200, 2000}, 500 * time.Millisecond},
		"a smaller wave":     {set, []int{2000, 1200}, 500 * time.Millisecond},
		"a broker failure":   {set, []int{10000}, limit},
		"another ReplicaSet": {types.NamespacedName{Name: "b"}, []int{10000}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var table Precedence
			began := time.Now()
			for _, partitions := range c.waves {
				table.Changed(c.changed, partitions)
			}
			table.Yield(set)
			table.Yield(set)
			if waited := time.Since(began); waited != c.want {
				t.Errorf("%s: waited %s, want %s", name, waited, c.want)
			}
		})
	}
}

func TestYieldWaitsForTheWriteThatStartsDuringAPause(t *testing.T) {
	for held, want := range map[time.Duration]time.Duration{300 * time.Millisecond: 400 * time.Millisecond, time.Minute: limit} {
		synctest.Test(t, func(t *testing.T) {
			var table Precedence
			set, began := types.NamespacedName{Name: "a"}, time.Now()
			table.Changed(set, 800)
			time.AfterFunc(100*time.Millisecond, func() { time.AfterFunc(held, table.Take(t.Context(), set)) })
			if table.Yield(set); time.Since(began) != want {
				t.Errorf("waited %s for a write of %s, want %s", time.Since(began), held, want)
			}
		})
	}
}

func TestEndlessWavesDelayOneYieldByAtMostTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table Precedence
		set, began := types.NamespacedName{Name: "a"}, time.Now()
		table.Changed(set, 10000)
		table.Take(t.Context(), set)
		time.AfterFunc(limit/2, func() { table.Changed(set, 10000) })
		for _, want := range []time.Duration{limit, limit + limit/2} {
			if table.Yield(set); time.Since(began) != want {
				t.Errorf("waited until %s, want %s", time.Since(began), want)
			}
		}
	})
}
