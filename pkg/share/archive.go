package share

import (
	"cmp"
	"math"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// MaxRuns limits an Archive.
	MaxRuns = 1000
	// maxSummaries limits the runs that Limit merges. Having several keeps the count accurate while the log start passes them.
	maxSummaries = 32
	// runMillis limits how much later than its run's time a record was archived.
	runMillis = 60_000
)

// Run is a range of offsets whose records a group without a dead-letter topic has abandoned, in the same way and at about the
// same time.
type Run struct {
	First, Last ident.Offset
	// AtMillis is when the earliest record was archived.
	AtMillis   int64
	Deliveries int16
	Exhausted  bool
	// Unlisted is positive for a summary, which has replaced several runs. The range then includes at most that many
	// archived records, and their offsets are unknown.
	Unlisted int64
}

func (r Run) length() int64 { return int64(r.Last-r.First) + 1 }

// Count returns the number of archived records.
func (r Run) Count() int64 { return cmp.Or(r.Unlisted, r.length()) }

// continues reports whether r can be appended to the preceding run.
func (r Run) continues(previous Run) bool {
	apart := max(r.AtMillis-previous.AtMillis, previous.AtMillis-r.AtMillis)
	return r.First == previous.Last+1 && r.Unlisted == 0 && previous.Unlisted == 0 &&
		r.Deliveries == previous.Deliveries && r.Exhausted == previous.Exhausted && apart < runMillis
}

// Archive lists the records that a group has abandoned in one partition without writing dead letters. Its runs ascend, and do
// not overlap. It is immutable: the methods return another one.
type Archive []Run

// Count returns the number of archived records.
func (a Archive) Count() (count int64) {
	for _, r := range a {
		count += r.Count()
	}
	return count
}

// search returns the first run that ends at or after an offset, and whether it includes the offset.
func (a Archive) search(offset ident.Offset) (int, bool) {
	i, _ := slices.BinarySearchFunc(a, offset, func(r Run, offset ident.Offset) int { return cmp.Compare(r.Last, offset) })
	return i, i < len(a) && a[i].First <= offset
}

// With adds records that have distinct offsets.
func (a Archive) With(letters []Letter, nowMillis int64) Archive {
	if len(letters) == 0 {
		return a
	}
	all := slices.Clone(a)
	for _, l := range letters {
		switch i, found := a.search(l.Offset); {
		case !found:
			all = append(all, Run{First: l.Offset, Last: l.Offset, AtMillis: nowMillis, Deliveries: l.Deliveries, Exhausted: l.Exhausted})
		case a[i].Unlisted > 0:
			all[i].Unlisted = min(all[i].Unlisted+1, a[i].length())
		}
	}
	slices.SortFunc(all, func(a, b Run) int { return cmp.Compare(a.First, b.First) })
	joined := all[:1]
	for _, r := range all[1:] {
		if last := &joined[len(joined)-1]; r.continues(*last) {
			last.Last, last.AtMillis = r.Last, min(last.AtMillis, r.AtMillis)
		} else {
			joined = append(joined, r)
		}
	}
	return slices.Clone(joined) // without spare capacity
}

// Without removes records that have been redriven. It leaves the summaries alone.
func (a Archive) Without(offsets []ident.Offset) Archive {
	a = slices.Clone(a)
	for _, offset := range offsets {
		if i, found := a.search(offset); found && a[i].Unlisted == 0 {
			run := a[i : i+1]
			a = slices.Replace(a, i, i+1, slices.Concat(run.Within(0, offset), run.From(offset+1))...)
		}
	}
	return a
}

// Within keeps the offsets from start up to end.
func (a Archive) Within(start, end ident.Offset) (kept Archive) {
	if len(a) == 0 || start <= a[0].First && a[len(a)-1].Last < end {
		return a
	}
	for _, r := range a {
		r.First, r.Last = max(r.First, start), min(r.Last, end-1)
		r.Unlisted = min(r.Unlisted, r.length())
		if r.First <= r.Last {
			kept = append(kept, r)
		}
	}
	return kept
}

// From keeps the offsets from start on.
func (a Archive) From(start ident.Offset) Archive { return a.Within(start, math.MaxInt64) }

// Limit merges the lowest runs, which retention deletes first, into summaries until at most the given number remain. That
// must be positive. The count does not change.
func (a Archive) Limit(runs int) Archive {
	if len(a) <= runs {
		return a
	}
	a = slices.Clone(a)
	pairCount := func(i int) int64 { return a[i].Count() + a[i+1].Count() }
	for len(a) > runs {
		smallest := 0
		for i := range min(maxSummaries, len(a)-1) {
			if pairCount(i) < pairCount(smallest) {
				smallest = i
			}
		}
		a[smallest+1] = Run{First: a[smallest].First, Last: a[smallest+1].Last, Unlisted: pairCount(smallest)}
		copy(a[1:], a[:smallest])
		a = a[1:]
	}
	return slices.Clone(a) // without the merged runs
}
