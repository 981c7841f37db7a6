package oracle

import (
	"slices"
	"testing"
)

func TestCompareAcceptsOnlyTheModelOrAReportedLoss(t *testing.T) {
	old, other, tombstone := Record{0, "a", "1"}, Record{1, "b", "2"}, Record{3, "a", ""}
	aborted := Record{2, "c", "3"}
	all := []Record{old, other, tombstone}
	plain, compacted := Log{Records: all}, Log{Records: all, Compacted: true}
	view := func(records ...Record) View { return View{End: 4, Records: records} }
	tail := view(other, tombstone)
	for name, c := range map[string]struct {
		log           Log
		view, earlier View
		reported      []Range
		want          []Kind
	}{
		"equal":            {log: plain, view: view(all...)},
		"lost head":        {log: plain, view: tail, want: []Kind{Lost}},
		"reported":         {log: plain, view: view(tombstone), reported: []Range{{0, 1}}},
		"reported in part": {log: plain, view: view(tombstone), reported: []Range{{1, 2}}, want: []Kind{Lost}},
		"short":            {log: plain, view: View{End: 3, Records: all[:2]}, want: []Kind{Behind}},
		"aborted":          {log: plain, view: view(aborted), reported: []Range{{0, 9}}, want: []Kind{Exposed}},
		"changed":          {log: plain, view: view(old, other, Record{3, "a", "x"}), want: []Kind{Exposed, Lost}},
		"shifted":          {log: plain, view: view(old, other, Record{2, "a", ""}), want: []Kind{Exposed, Lost}},
		"repeated":         {log: plain, view: view(old, old, other, tombstone), want: []Kind{Disordered}},
		"reused offset":    {log: Log{Records: []Record{old, {0, "b", "2"}}}, view: view(old), want: []Kind{Lost}},
		"deleted":          {log: Log{Records: all, Start: 1}, view: tail},
		"undeleted":        {log: Log{Records: all, Start: 1}, view: view(all...), want: []Kind{Undeleted}},
		"compacted":        {log: compacted, view: tail, earlier: view(all...)},
		"lost tombstone":   {log: compacted, view: view(old, other), want: []Kind{Lost}},
		"returned":         {log: compacted, view: view(all...), earlier: tail, want: []Kind{Resurrected}},
		"another leader":   {log: compacted, view: View{End: 4, LeaderEpoch: 1, Records: all}, earlier: tail},
		"lost group":       {log: Log{Groups: map[string]int64{"g": 0}}, want: []Kind{WrongOffset}},
	} {
		var got []Kind
		for _, d := range c.log.Compare(c.view, c.earlier, c.reported) {
			got = append(got, d.Kind)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestARangeBelongsToThePartitionBeforeIt(t *testing.T) {
	got := Named("t1-1", []string{
		"t1-10 lacks offsets 0 to 4; t1-1 lacks offsets 5 to 9, t1-1 offsets 20-20; at1-1 lacks offsets 10 to 14",
		"t1-1 lacks records",
		"offsets 30 to 39 are missing",
	})
	if want := []Range{{5, 9}, {20, 20}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
