package activity

import (
	"cmp"
	"maps"
	"slices"
)

const (
	// MaxSeries limits the topics, and the principals, that have their own totals.
	MaxSeries = 250
	// maxSwaps limits the totals that one window replaces, because each is a new series for Prometheus.
	maxSwaps = 10
	// averagedWindows is roughly the number of windows that a series' weight remembers.
	averagedWindows = 60
)

// totals are counters that never decrease, for the heaviest names. A series starts at 0 when its name gets one.
type totals struct {
	named map[string]*series
	other Counters
}

type series struct {
	Counters
	weight float64 // per window
}

func (t *totals) add(name string, c *Counters) {
	s := t.named[name]
	if s == nil && len(t.named) < MaxSeries {
		s = new(series)
		t.named[name] = s
	}
	if s == nil {
		t.other.Add(c)
	} else {
		s.Add(c)
	}
}

// rank gives the lightest series to names that were more than twice as heavy in a window that has ended.
func (t *totals) rank(ended table[string]) {
	for name, s := range t.named {
		weight := float64(cmp.Or(ended[name], &Counters{}).Weight())
		s.weight = cmp.Or(s.weight, weight) // a new series has no history
		s.weight += (weight - s.weight) / averagedWindows
	}
	var candidates []string
	for name := range ended {
		if name != "" && t.named[name] == nil {
			candidates = append(candidates, name)
		}
	}
	if len(candidates) == 0 || len(t.named) < MaxSeries {
		return
	}
	slices.SortFunc(candidates, func(a, b string) int { return cmp.Compare(ended[b].Weight(), ended[a].Weight()) })
	lightest := slices.SortedFunc(maps.Keys(t.named), func(a, b string) int { return cmp.Compare(t.named[a].weight, t.named[b].weight) })
	for i, name := range candidates[:min(len(candidates), maxSwaps)] {
		weight := float64(ended[name].Weight())
		if weight <= 2*t.named[lightest[i]].weight {
			return
		}
		delete(t.named, lightest[i])
		t.named[name] = &series{weight: weight}
	}
}

// copy returns the totals by name. The empty name has the rest, if there is any.
func (t *totals) copy() map[string]Counters {
	all := make(map[string]Counters, len(t.named)+1)
	for name, s := range t.named {
		all[name] = s.Counters
	}
	if t.other.Requests > 0 {
		all[""] = t.other
	}
	return all
}
