package replication

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestCopySearchFindsTheFirstOffsetThatAnySourceHas(t *testing.T) {
	const offsets = 24
	rapid.Check(t, func(t *rapid.T) {
		draw := rapid.SliceOfN(rapid.Bool(), offsets, offsets)
		corrupt := draw.Draw(t, "corrupt")
		has := rapid.SliceOfN(draw, 0, 3).Draw(t, "sources")
		silent := rapid.IntRange(0, 6).Draw(t, "silent")

		var ranges, wantLost []Range
		extend := func(list []Range, o ident.Offset) []Range {
			if n := len(list); n > 0 && list[n-1].To == o {
				list[n-1].To++
				return list
			}
			return append(list, Range{o, o + 1})
		}
		var sources []ident.NodeID
		for id := range has {
			sources = append(sources, ident.NodeID(id))
		}
		wantFound := ident.UnknownOffset
		for o := range ident.Offset(offsets) {
			if !corrupt[o] {
				continue
			}
			ranges = extend(ranges, o)
			available := slices.ContainsFunc(sources, func(id ident.NodeID) bool { return int(id) != silent && has[id][o] })
			if available && wantFound < 0 {
				wantFound = o
			}
			wantLost = extend(wantLost, o)
		}

		search, found, metSilent := NewCopySearch(ranges, sources), ident.UnknownOffset, false
		for source, from, ok := search.Next(); ok && found < 0; source, from, ok = search.Next() {
			switch next := slices.Index(has[source][from:], true); {
			case int(source) == silent:
				metSilent = true
				search.Silent()
			case next == 0:
				found = from
			case next > 0:
				search.Lacks(from + ident.Offset(next))
			default:
				search.Lacks(NoMoreOffsets)
			}
		}
		if found != wantFound {
			t.Fatalf("found offset %d, want %d", found, wantFound)
		}
		if lost, known := search.Lost(); found < 0 && (known == metSilent || !slices.Equal(lost, wantLost)) {
			t.Fatalf("lost %v, known %t; want %v, known %t", lost, known, wantLost, !metSilent)
		}
	})
}
