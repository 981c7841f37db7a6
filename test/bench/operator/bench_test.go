package operator

import (
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func at(seconds int64) time.Time { return time.Unix(seconds, 0) }

func state(seconds int64, offline int32) healthAt {
	return healthAt{at(seconds), health{offline: offline}}
}

func TestWorstDelay(t *testing.T) {
	for name, c := range map[string]struct {
		committed, shown []healthAt
		want             float64
	}{
		"each step is shown":               {[]healthAt{state(10, 1), state(20, 2)}, []healthAt{state(0, 0), state(11, 1), state(23, 2)}, 3},
		"a later state covers a step":      {[]healthAt{state(10, 1), state(11, 2)}, []healthAt{state(0, 0), state(12, 2)}, 2},
		"a commit changes no count":        {[]healthAt{state(10, 0)}, []healthAt{state(0, 0)}, 0},
		"an old status does not count":     {[]healthAt{state(10, 0)}, []healthAt{state(0, 0), state(5, 1), state(14, 0)}, 4},
		"a future state does not count":    {[]healthAt{state(10, 1), state(20, 0)}, []healthAt{state(0, 0), state(15, 1), state(21, 0)}, 5},
		"commits after the end are exempt": {[]healthAt{state(10, 1), state(200, 2)}, []healthAt{state(11, 1)}, 1},
		"the status stays wrong":           {[]healthAt{state(10, 1)}, []healthAt{state(11, 2)}, math.Inf(1)},
		"nothing was committed":            {nil, []healthAt{state(11, 2)}, math.Inf(1)},
	} {
		if got := worstDelay(c.committed, c.shown, at(100)); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestMostOvertaken(t *testing.T) {
	others := []update{{at(0), at(1), false}, {at(0), at(3), false}, {at(0), at(4), false}, {at(0), at(9), false}}
	if got := mostOvertaken(others); !math.IsInf(got, 1) {
		t.Errorf("without a critical Partition: got %v", got)
	}
	if got := mostOvertaken(append(others, update{at(0), at(2), true}, update{at(2), at(5), true})); got != 2 {
		t.Errorf("got %v, want 2", got)
	}
}

func TestCountWrites(t *testing.T) {
	line := func(user, verb, namespace string) string {
		return `{"verb":"` + verb + `","user":{"username":"` + user + `"},"objectRef":{"namespace":"` + namespace +
			`","resource":"partitions","subresource":"status"},"responseStatus":{"code":409}}` + "\n"
	}
	complete := line(operatorUser, "patch", "n") + line(operatorUser, "get", "n") + line(operatorUser, "patch", "other") + line("admin", "patch", "n")
	got, read, err := countWrites(strings.NewReader(complete+`{"verb":`), "n")
	if err != nil || read != int64(len(complete)) || !maps.Equal(got, writes{"patch partitions/status 409": 1}) {
		t.Errorf("got %v after %d bytes, error %v", got, read, err)
	}
	if _, _, err := countWrites(strings.NewReader(line("admin", "patch", "n")), "n"); !errors.Is(err, errNoRequests) {
		t.Errorf("a log without the operator: got error %v", err)
	}
}

func TestExceededBoundsAreReported(t *testing.T) {
	met := results{partitions: 1000, operator: cost{5, 8}, bare: cost{4, 8}, timedWrites: 950, creation: 900}
	slow := results{partitions: 2000, operator: cost{6, 8}, bare: cost{4, 8}, timedWrites: 1950, idleWrites: 1}
	unfair := results{partitions: 1000, operator: cost{4, 6}, bare: cost{4, 8}, timedWrites: 1900, lateWrites: 100}
	if _, missed := tabulate([]results{unfair}); len(missed) != 3 {
		t.Errorf("a comparison that fails its 3 controls: missed %q", missed)
	}
	if _, missed := tabulate([]results{met}); len(missed) > 0 {
		t.Errorf("missed %q", missed)
	}
	table, missed := tabulate([]results{met, slow})
	if len(missed) != 3 || !strings.Contains(table.String(), "bare client | 1.25 | 1.50 |\n") {
		t.Errorf("missed %q in\n%s", missed, table.String())
	}
	if _, missed := tabulate([]results{{partitions: 1000}}); len(missed) == 0 || !strings.Contains(missed[0], "time relative") {
		t.Errorf("a ratio that was not measured: missed %q", missed)
	}
}

func TestBarePatchesAlternate(t *testing.T) {
	if got := wrapAround([]string{"change", "undo"}, 3, 3); !slices.Equal(got, []string{"undo", "change", "undo"}) {
		t.Errorf("got %q", got)
	}
	withISR := func(isr ...int32) snapshot {
		return snapshot{"p": {object: &hwv1alpha1.Partition{Status: hwv1alpha1.PartitionStatus{Topic: "t", ISR: isr}}}}
	}
	got, err := patches(copies, []string{"p"}, withISR(0, 1), withISR(0))
	if err != nil || len(got) != 1 || got[0].name.String() != "copies/p" || string(got[0].body) != `{"status":{"isr":[0]}}` {
		t.Errorf("got %v, error %v", got, err)
	}
}

func TestParseSizes(t *testing.T) {
	if sizes, err := parseSizes("1000, 10000"); err != nil || len(sizes) != 2 || sizes[1] != 10000 {
		t.Errorf("got %v, %v", sizes, err)
	}
	for _, text := range []string{",", "0", "1500", "21000", "many"} {
		if _, err := parseSizes(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
