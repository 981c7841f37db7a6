package main

import (
	"strings"
	"testing"
	"time"
)

func TestOnlyACompleteSuccessPasses(t *testing.T) {
	const exit1, exit3 = "make: *** [Makefile:9: a] Error 1\n", "make: *** [Makefile:9: a] Error 3\n"
	for name, c := range map[string]struct {
		succeeded bool
		output    string
		want      outcome
	}{
		"success":                   {true, "ok\n", passed},
		"a table with that heading": {true, "PASSED  FAILED  NOT RUN     TIME\n", passed},
		"success with a gap":        {true, "  NOT RUN: disk-full (needs root)\nok\n", notRun},
		"missing prerequisite":      {false, "NOT RUN: no Java\n" + exit3, notRun},
		"make 3.81":                 {false, "NOT RUN: no Java\nmake: *** [a] Error 3\n", notRun},
		"failure with a gap":        {false, "NOT RUN: no Java\n" + exit1, failed},
		"failure after a nested 3":  {false, "NOT RUN: no Java\n" + exit3 + exit1, failed},
		"exit code 3 and no reason": {false, exit3, failed},
		"killed":                    {false, "NOT RUN: no Java\n", failed},
	} {
		if got, _ := classify(c.succeeded, []byte(c.output)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestExitCodeIs0OnlyIfAllPassed(t *testing.T) {
	for other, want := range map[outcome]int{passed: 0, failed: 1, notRun: 3, pending: 3} {
		if got := exitCode([]row{{"a", result{Outcome: passed}}, {"b", result{Outcome: other}}}); got != want {
			t.Errorf("with a suite that is %s: got %d, want %d", other, got, want)
		}
	}
}

func TestTableShowsDurationsAndWhatIsMissing(t *testing.T) {
	got := table([]row{
		{"sim", result{Outcome: passed, Duration: 90400 * time.Millisecond}},
		{"kafka-diff", result{Outcome: notRun, Duration: time.Second, Detail: "no Java"}},
		{"soak", result{Hash: "old", Outcome: passed, Duration: time.Hour}.at("new")},
	}, 4)
	for _, want := range []string{
		"sim         passed   1m30s",
		"kafka-diff  NOT RUN  1s        no Java\n",
		"soak        pending  -         passed on other sources\n",
		"1 of 4 suites passed, 0 failed, 1 NOT RUN, 1 pending, 1 not selected; 1m31s in total\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the table lacks %q:\n%s", want, got)
		}
	}
}
