package groups

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// outcome abbreviates a change as FROM>TO for each partition and the number of notes, or returns the error.
func outcome(change *Change, err error) string {
	if err != nil {
		return err.Error()
	}
	var words []string
	for _, o := range change.Offsets {
		words = append(words, optional(o.From)+">"+optional(o.To))
	}
	return fmt.Sprintf("%s notes=%d", strings.Join(words, " "), len(change.Notes))
}

func TestResetStaysWithinTheLog(t *testing.T) {
	var partitions kadm.TopicsSet
	partitions.Add("orders", 0, 1, 2)
	current := offsets{"orders": {0: 15, 1: 3}} // Retention has passed partition 1.
	l := logs{
		starts: offsets{"orders": {0: 10, 1: 5, 2: 0}}, ends: offsets{"orders": {0: 20, 1: 30, 2: 12}},
		atTime: offsets{"orders": {0: 12, 1: -1, 2: 0}},
	}
	for _, c := range []struct {
		target target
		want   string
	}{
		{target{mode: toStart}, "15>10 3>5 ->0 notes=0"},
		{target{mode: toEnd}, "15>20 3>30 ->12 notes=0"},
		{target{mode: toTime}, "15>12 3>30 ->0 notes=0"},
		{target{mode: toOffset, value: 7}, "15>10 3>7 ->7 notes=1"},
		{target{mode: toOffset, value: 13}, "offset 13 is beyond the end of orders/2, which is 12"},
		{target{mode: toListed, listed: offsets{"orders": {0: 20, 1: noOffset, 2: 1}}}, "15>20 3>- ->1 notes=0"},
		{target{mode: byShift, value: 4}, "15>19 3>7 notes=1"},
		{target{mode: byShift, value: -2}, "15>13 3>5 notes=2"},
		{target{mode: byShift, value: math.MaxInt64}, "15>20 3>30 notes=2"},
		{target{mode: byShift, value: math.MinInt64}, "15>10 3>5 notes=2"},
	} {
		if got := outcome(c.target.plan("g", partitions, current, l)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: got %q, want %q", c.target, got, c.want)
		}
	}
	if got := outcome(target{mode: byShift, value: 1}.plan("g", partitions, nil, l)); !strings.Contains(got, "no offsets to shift") {
		t.Errorf("a shift without offsets: %s", got)
	}
}

func TestUndoRestoresEveryOffsetThatChanges(t *testing.T) {
	change, want := &Change{}, offsets{}
	for partition := range int32(10_000) {
		from := int64(math.MaxInt64 - 1)
		if partition%7 == 0 {
			from = noOffset
		}
		change.add("orders", partition, from, 5)
		want.set("orders", partition, from)
	}
	change.add("same", 0, 5, 5)
	change.add("unset", 0, noOffset, noOffset)
	values := slices.DeleteFunc(change.undoFlags(), func(flag string) bool { return flag == "--to-offset" })
	undo, err := parseToOffsets(values)
	if err != nil || !(stored{offsets: undo.listed}).sameOffsets(stored{offsets: want}) {
		t.Errorf("the undo command does not have the former offsets: %v", err)
	}
	if slices.ContainsFunc(values, func(value string) bool { return len(value) >= 128<<10 }) {
		t.Error("an argument is too long for Linux")
	}
}

func TestUndoOfAnOffsetBeyondTheEndIsAccepted(t *testing.T) {
	change, ends := &Change{}, offsets{"orders": {0: 20, 1: 20}}
	change.add("orders", 0, 25, 0)
	change.add("orders", 1, 7, 0)
	change.add("offline", 0, 9, 0)
	change.limitUndo(ends)
	if got := strings.Join(change.undoFlags(), " "); got != "--to-offset orders:0=20,1=7 --to-offset offline:0=9" {
		t.Errorf("the undo command has %s", got)
	}
	if got := outcome(change, nil); got != "25>0 7>0 9>0 notes=1" {
		t.Errorf("the change is %s", got)
	}
}

func TestErasedMetadataIsNoted(t *testing.T) {
	committed := kadm.OffsetResponses{"orders": {0: {Offset: kadm.Offset{Metadata: "state"}}, 1: {}}}
	for partition, want := range []int{1, 0, 0} {
		change := &Change{}
		change.add("orders", int32(partition), 5, 5)
		if change.noteMetadata(committed); len(change.Notes) != want {
			t.Errorf("partition %d has the notes %q", partition, change.Notes)
		}
	}
}

func TestDeletionRejectsWhatTheGroupLacks(t *testing.T) {
	current := offsets{"a": {0: 1, 1: 2}, "b": {0: 3}}
	for flags, want := range map[string]string{
		"":          "1>- 2>- 3>- notes=0",
		"b":         "3>- notes=0",
		"a:1,1":     "2>- notes=0",
		"a:1 a":     "1>- 2>- notes=0",
		"a,b a:1":   "1>- 2>- 3>- notes=0",
		"c":         `group "g" has no offsets in topic c`,
		"a:0 a:2 b": `group "g" has no offsets in a/2`,
	} {
		selected := selection{}
		for flag := range strings.FieldsSeq(flags) {
			if err := selected.Set(flag); err != nil {
				t.Fatal(err)
			}
		}
		change, err := planDeletion("g", current, selected)
		if got := outcome(change, err); got != want || err == nil && (change.Action == DeleteGroup) != (flags == "") {
			t.Errorf("--topic %q: got %q in %+v, want %q", flags, got, change, want)
		}
	}
}

func TestAmbiguousFlagsAreRejected(t *testing.T) {
	// An empty variable in a script must not turn the deletion of a topic's offsets into that of the group.
	for _, value := range []string{"", "a,", "a:", "a:-1", "a,b:0", "a:0,b", "a/0"} {
		if (selection{}).Set(value) == nil {
			t.Errorf("--topic %q is accepted", value)
		}
	}
	for _, values := range []string{"-1", "1 2", "1 a:0=1", "a", "a:0", "a:0=", "a:0=-1", ":0=1", "a:0=1 a:0=2", "none"} {
		if _, err := parseToOffsets(strings.Fields(values)); err == nil {
			t.Errorf("--to-offset %q is accepted", values)
		}
	}
	now := time.UnixMilli(10_000_000)
	for _, text := range []string{"", "0", "1200", "yesterday", "1969-12-31T23:59:59.999Z"} {
		if _, err := parseTo(text, now); err == nil {
			t.Errorf("--to %q is accepted", text)
		}
	}
	for text, want := range map[string]int64{"1h": 6_400_000, "1970-01-01T01:00:01+01:00": 1000} {
		if got, err := parseTo(text, now); err != nil || got.mode != toTime || got.value != want {
			t.Errorf("--to %s: got %+v and %v, want %d ms", text, got, err, want)
		}
	}
}
