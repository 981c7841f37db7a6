package activity

import (
	"maps"
	"slices"
)

// MaxEntries limits a table of recent load. An entry takes at most about 1 KiB.
const MaxEntries = 2048

// table has the load of one dimension in one window. The zero K is the entry for all that it has no room for.
type table[K comparable] map[K]*Counters

func (t table[K]) add(key K, c *Counters) {
	entry := t[key]
	if entry == nil {
		if len(t) >= MaxEntries {
			t.dropLighterHalf()
		}
		entry = new(Counters)
		t[key] = entry
	}
	entry.Add(c)
}

// dropLighterHalf frees many entries at a time, so that a heavy newcomer has gained weight before the next call.
func (t table[K]) dropLighterHalf() {
	weights := make([]int64, 0, len(t))
	for c := range maps.Values(t) {
		weights = append(weights, c.Weight())
	}
	slices.Sort(weights)
	median := weights[len(weights)/2]
	var zero K
	other := new(Counters)
	maps.DeleteFunc(t, func(key K, c *Counters) bool {
		drop := key == zero || c.Weight() <= median
		if drop {
			other.Add(c)
		}
		return drop
	})
	t[zero] = other
}

func (t table[K]) appendTo(entries []Entry, key func(K) Key) []Entry {
	entries = slices.Grow(entries, len(t))
	for k, c := range t {
		entries = append(entries, Entry{key(k), *c})
	}
	return entries
}
