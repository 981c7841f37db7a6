package layout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
)

// MaxRanges limits Ranges. The last one then spans all further ones.
const MaxRanges = 32

// Range has the offsets from From up to, but excluding, Below.
type Range struct {
	From  ident.Offset `json:"from"`
	Below ident.Offset `json:"below"`
}

// Ranges is a set of offsets. Its methods do not modify it.
type Ranges []Range

// Within returns the part between 2 offsets, sorted and merged.
func (rs Ranges) Within(from, below ident.Offset) (out Ranges) {
	if len(rs) == 0 {
		return nil
	}
	for _, r := range slices.SortedFunc(slices.Values(rs), func(a, b Range) int { return cmp.Compare(a.From, b.From) }) {
		r = Range{max(r.From, from), min(r.Below, below)}
		switch n := len(out); {
		case r.From >= r.Below:
		case n == MaxRanges || n > 0 && r.From <= out[n-1].Below:
			out[n-1].Below = max(out[n-1].Below, r.Below)
		default:
			out = append(out, r)
		}
	}
	return out
}

// Contains reports whether the set has an offset.
func (rs Ranges) Contains(offset ident.Offset) bool {
	return slices.ContainsFunc(rs, func(r Range) bool { return r.From <= offset && offset < r.Below })
}

// End returns the offset after the highest one, or 0.
func (rs Ranges) End() (end ident.Offset) {
	for _, r := range rs {
		end = max(end, r.Below)
	}
	return end
}

// String names the first and the last offset of each range.
func (rs Ranges) String() string {
	var names []string
	for _, r := range rs {
		names = append(names, fmt.Sprintf("offsets %d-%d", r.From, r.Below-1))
	}
	return strings.Join(names, ", ")
}
