package main

import (
	"fmt"
	"math"
	"math/bits"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
)

// count is how often an event occurred.
type count struct {
	name string
	n    int64
}

type counts []count

// countsOf lists the fields of a struct of integers, such as sim.QuorumCounts.
func countsOf[C any](fields C) counts {
	v := reflect.ValueOf(fields)
	list := make(counts, v.NumField())
	for i := range list {
		list[i] = count{v.Type().Field(i).Name, v.Field(i).Int()}
	}
	return list
}

func (c counts) String() string {
	var parts []string
	for _, event := range c {
		parts = append(parts, fmt.Sprint(event.name, " ", event.n))
	}
	return strings.Join(parts, ", ")
}

// zeros returns the events that never occurred.
func (c counts) zeros() (names []string) {
	for _, event := range c {
		if event.n == 0 {
			names = append(names, event.name)
		}
	}
	return names
}

// tally sums the results of one simulation's schedules. Workers add to it concurrently; read it when they have ended.
type tally struct {
	states stateSet

	mu           sync.Mutex
	steps, twice int
	counts       counts
}

func (t *tally) add(r result, twice bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.steps += r.Steps
	if twice {
		t.twice++
	}
	if t.counts == nil {
		t.counts = r.counts
		return
	}
	for i, event := range r.counts {
		t.counts[i].n += event.n
	}
}

func (t *tally) String() string {
	text := fmt.Sprintf("  %d steps, %d schedules played twice with the same trace", t.steps, t.twice)
	if n := t.states.count(); n > 0 {
		text += fmt.Sprintf(", about %d distinct states", n)
	}
	return fmt.Sprintf("%s\n  %s", text, t.counts)
}

// stateSet counts distinct numbers without keeping them: one bit for each, by its hash, and from how many bits are set
// the count follows (linear counting), within a percent up to some hundred millions.
type stateSet struct {
	words [1 << 21]atomic.Uint64
	set   atomic.Int64
}

const stateBits = 64 << 21

func (s *stateSet) add(state uint64) {
	state = (state ^ state>>31) * 0x9e3779b97f4a7c15
	bit := (state ^ state>>29) % stateBits
	word, mask := &s.words[bit/64], uint64(1)<<(bit%64)
	if word.Load()&mask == 0 && bits.OnesCount64(word.Or(mask)&mask) == 0 {
		s.set.Add(1)
	}
}

func (s *stateSet) count() int64 {
	set := float64(s.set.Load())
	return int64(-stateBits * math.Log1p(-min(set, stateBits-1)/stateBits))
}
