package simulator

import "time"

// schedule is what is drawn of a run before it begins, and can be left out of it by name (Skip).
type schedule struct {
	traits            map[string]bool
	faultTime         time.Duration
	faults, proposals []plannedEvent // proposals: what clients ask for
	played            []string       // of them, so far
}

// plannedEvent is a fault or a proposal. What it does follows from its own dice, and from how things stand then.
type plannedEvent struct {
	name string
	at   time.Duration
	dice Dice
}

// The streams of dice that a seed has, beside those of the world (0), the checker (3), the nodes (10 on) and the
// networks.
const (
	planStream     = 2
	faultStream    = 1000
	proposalStream = 1_000_000
)

// drawTraits draws each trait with its chance, of a thousand.
func (p *schedule) drawTraits(d Dice, names []string, chances []int, skip Skip) {
	p.traits = map[string]bool{}
	for i, name := range names {
		if drawn := d.Chance(chances[i]); drawn && !skip[name] {
			p.traits[name] = true
		}
	}
}

func (p *schedule) traitsOf(names []string) (had []string) {
	for _, name := range names {
		if p.traits[name] {
			had = append(had, name)
		}
	}
	return had
}

// drawEvents draws events of a kind ('f' or 'p') from an instant on.
func drawEvents(seed uint64, kind byte, d Dice, from, until, pauseMin, pauseMax time.Duration) (events []plannedEvent) {
	stream := uint64(faultStream)
	if kind == 'p' {
		stream = proposalStream
	}
	for at := from; at < until; at += d.Between(pauseMin, pauseMax) {
		i := len(events)
		events = append(events, plannedEvent{name: eventName(kind, i), at: at, dice: NewDice(seed, stream+uint64(i))})
	}
	return events
}

// enqueue puts events into the world's queue, without what is left out. When it is over none happens any more.
func (p *schedule) enqueue(w *World, events []plannedEvent, skip Skip, over func() bool, do func(plannedEvent)) {
	for _, e := range events {
		if skip[e.name] {
			continue
		}
		w.After(e.at, func() {
			if !over() {
				p.played = append(p.played, e.name)
				do(e)
			}
		})
	}
}

// report is what the schedule came to in its world; names are those of all traits.
func (p *schedule) report(w *World, violation string, names []string) Report {
	return Report{Violation: violation, Hash: w.Hash(), Trace: w.Text(), Steps: w.Steps(), Played: p.played, Traits: p.traitsOf(names)}
}

// unplayed are the events of the plan that did not come to happen, so that what is left can be seen from a Skip.
func (p *schedule) unplayed(played []string) (names []string) {
	was := map[string]bool{}
	for _, name := range played {
		was[name] = true
	}
	for _, events := range [][]plannedEvent{p.faults, p.proposals} {
		for _, e := range events {
			if !was[e.name] {
				names = append(names, e.name)
			}
		}
	}
	return names
}
