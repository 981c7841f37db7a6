package benchmark

import "testing"

func TestSumFieldsMatchesWholeNames(t *testing.T) {
	const status = "VmHWM:\t    2048 kB\nnonvoluntary_ctxt_switches:\t7\nvoluntary_ctxt_switches:\t30\nName:\tjava\n"
	for _, c := range []struct {
		names []string
		want  int64
	}{
		{[]string{"VmHWM"}, 2048},
		{[]string{"voluntary_ctxt_switches"}, 30},
		{[]string{"voluntary_ctxt_switches", "nonvoluntary_ctxt_switches"}, 37},
	} {
		if got, err := sumFields(status, c.names...); err != nil || got != c.want {
			t.Errorf("%v: got %d, %v; want %d", c.names, got, err, c.want)
		}
	}
	for _, name := range []string{"VmRSS", "Name"} {
		if got, err := sumFields(status, name); err == nil {
			t.Errorf("%s: got %d, want an error", name, got)
		}
	}
}
