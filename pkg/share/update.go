package share

import "github.com/highwater-io/highwater/pkg/ident"

// An update is a State whose Ranges list only the offsets that differ from those of an earlier State, its snapshot.

// UpdateTo returns the update that turns s into next. It returns false if only a snapshot can express next: it has another
// writer, or forgets progress.
func (s State) UpdateTo(next State) (update State, ok bool) {
	if next.LeaderEpoch != s.LeaderEpoch || next.Start < s.Start || s.Start < 0 {
		return State{}, false
	}
	size := max(s.extent(next.Start), next.extent(next.Start))
	before, after := s.marks(next.Start, size), next.marks(next.Start, size)
	for i, m := range after {
		switch m {
		case before[i]:
			after[i] = mark{}
		case mark{}:
			return State{}, false
		}
	}
	next.Ranges = rangesOf(next.Start, after)
	return next, true
}

// Apply returns s with a valid update whose start offset is not below that of s. If s is an update, so is the result.
func (s State) Apply(update State) State {
	marks := s.marks(update.Start, max(s.extent(update.Start), update.extent(update.Start)))
	update.paint(update.Start, marks)
	update.Ranges = rangesOf(update.Start, marks)
	return update
}

// mark is what a State has about one offset. The zero value has not been delivered.
type mark struct {
	status     Status
	deliveries int16
}

// extent returns the number of offsets from start to the end of the last range.
func (s State) extent(start ident.Offset) int {
	if len(s.Ranges) == 0 {
		return 0
	}
	return int(max(s.Ranges[len(s.Ranges)-1].Last+1-start, 0))
}

func (s State) marks(start ident.Offset, size int) []mark {
	marks := make([]mark, size)
	s.paint(start, marks)
	return marks
}

// paint writes the ranges into marks, which begins at start.
func (s State) paint(start ident.Offset, marks []mark) {
	for _, r := range s.Ranges {
		for offset := max(r.First, start); offset <= r.Last; offset++ {
			marks[offset-start] = mark{r.Status, r.Deliveries}
		}
	}
}

func rangesOf(start ident.Offset, marks []mark) (ranges []Range) {
	for i, m := range marks {
		if m != (mark{}) {
			ranges = extend(ranges, start+ident.Offset(i), slot{status: m.status, deliveries: m.deliveries})
		}
	}
	return ranges
}
