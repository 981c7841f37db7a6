package nodeapi

import (
	"fmt"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
)

// MaxRanges limits the ranges in an event or a status.
const MaxRanges = 32

// OffsetRange is the offsets from From up to, but not including, To.
type OffsetRange struct {
	From ident.Offset `json:"from"`
	To   ident.Offset `json:"to"`
}

// String names the first and the last offset.
func (r OffsetRange) String() string { return fmt.Sprintf("from %d to %d", r.From, r.To-1) }

// LimitRanges returns at most MaxRanges of some ranges in offset order. The last one then covers all the others.
func LimitRanges(ranges []OffsetRange) []OffsetRange {
	if len(ranges) <= MaxRanges {
		return ranges
	}
	rest := OffsetRange{ranges[MaxRanges-1].From, ranges[len(ranges)-1].To}
	return append(ranges[:MaxRanges-1:MaxRanges-1], rest)
}

// FormatRanges lists the first and the last offset of each range, as in "120 to 129, 700 to 700". A request to accept a loss
// carries this text, so it must not change.
func FormatRanges(ranges []OffsetRange) string {
	texts := make([]string, len(ranges))
	for i, r := range ranges {
		texts[i] = fmt.Sprintf("%d to %d", r.From, r.To-1)
	}
	return strings.Join(texts, ", ")
}
