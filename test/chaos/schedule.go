package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// kind is a kind of fault.
type kind struct {
	name string
	// loss takes acknowledged records from one disk. The promise holds for fewer than min-ISR of them at once
	// (page-cache mode), so it is begun only when every replica is in sync, and nothing else goes on until all are again.
	loss bool
	// alone keeps other faults away for other reasons: what it waits for can't happen under them.
	alone bool
	// killsAny ends processes without regard to chaos.mortal.
	killsAny bool
	// announced marks a fault that brokers report themselves, so that no broker may count as unresponsive.
	announced bool
	// needs says why it can't be injected here; nil when it can.
	needs func(*chaos) error
	play  func(*player) error
}

// kinds are all faults, by the means that are the real ones.
var kinds = []kind{
	{name: "kill-node", play: (*player).killNode},
	{name: "kill-leader", killsAny: true, play: (*player).killLeader},
	{name: "kill-voter", play: (*player).killVoter},
	{name: "kill-controller", killsAny: true, play: (*player).killController},
	{name: "kill-operator", killsAny: true, play: (*player).killOperator},
	{name: "kill-all", killsAny: true, play: (*player).killAll},
	{name: "pause-node", play: (*player).pauseNode},
	{name: "pause-voter", play: (*player).pauseVoter},
	{name: "cut-node", play: (*player).cutNode},
	{name: "cut-voter", play: (*player).cutVoter},
	{name: "cut-one-way", play: (*player).cutOneWay},
	{name: "cut-partly", play: (*player).cutPartly},
	{name: "slow-link", play: (*player).slowLink},
	{name: "resets", play: (*player).resets},
	{name: "half-open", play: (*player).halfOpen},
	{name: "clock", play: (*player).clock},
	{name: "store-outage", announced: true, play: (*player).storeOutage},
	{name: "disk-full", alone: true, announced: true, needs: (*chaos).canFill, play: (*player).diskFull},
	{name: "wiped-disk", loss: true, play: (*player).wipedDisk},
	{name: "emptied-logs", loss: true, play: (*player).emptiedLogs},
	{name: "lost-segments", loss: true, play: (*player).lostSegments},
	{name: "old-disk", loss: true, play: (*player).oldDisk},
}

// choose returns the kinds that a comma-separated list names, all for an empty one.
func choose(kinds []kind, list string) ([]kind, error) {
	if list == "" {
		return slices.Clone(kinds), nil
	}
	var out []kind
	for name := range strings.SplitSeq(list, ",") {
		i := slices.IndexFunc(kinds, func(k kind) bool { return k.name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no fault %q", name)
		}
		out = append(out, kinds[i])
	}
	return out, nil
}

// step is one fault of the schedule, and perhaps one that is laid over it.
type step struct {
	kind  kind
	seed  uint64        // of the choices within: which node, which way
	pause time.Duration // before it
	hold  time.Duration // how long it lasts
	over  *step
}

// schedule draws steps. All follow from the seed; when they come does not, since each takes as long as it takes.
type schedule struct {
	random *rand.Rand
	kinds  []kind
	deck   []kind
}

func newSchedule(seed uint64, kinds []kind) *schedule {
	return &schedule{random: rand.New(rand.NewPCG(seed, 1)), kinds: kinds}
}

// next deals from a shuffled deck of all kinds, so that each comes as often as any other.
func (s *schedule) next() step {
	if len(s.deck) == 0 {
		s.deck = slices.Clone(s.kinds)
		s.random.Shuffle(len(s.deck), func(i, j int) { s.deck[i], s.deck[j] = s.deck[j], s.deck[i] })
	}
	first := s.draw(s.deck[0])
	s.deck = s.deck[1:]
	other := s.draw(s.kinds[s.random.IntN(len(s.kinds))])
	over := s.random.IntN(3) == 0
	if over && !first.exclusive() && !other.exclusive() {
		first.over = &other
	}
	return first
}

func (s step) exclusive() bool { return s.kind.loss || s.kind.alone }

func (s *schedule) draw(k kind) step {
	return step{
		kind: k, seed: s.random.Uint64(),
		pause: time.Duration(min(s.random.ExpFloat64(), 4) * float64(700*time.Millisecond)),
		hold:  500*time.Millisecond + time.Duration(s.random.Int64N(int64(5500*time.Millisecond))),
	}
}
