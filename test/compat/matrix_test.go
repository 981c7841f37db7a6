package main

import (
	"strings"
	"testing"
)

func TestMatrixShowsFailuresAndKeepsRowsOfOtherSuites(t *testing.T) {
	kept := "| `kafkajs` | 2.2.4 | 10 passed |\n"
	page := "before\n" + matrixBegin + kept + "| `sarama` | old |\n| `removed` | old |\n" + matrixEnd + "after\n"
	got := page
	for _, finished := range []*trial{
		{name: "sarama", version: "1", results: []result{{"create", passed}, {"produce", failed}, {"subscribe", notReached}}},
		{name: "sarama-secured", version: "1", results: []result{{scram512, passed}, {scram256, failed}}},
		{name: "kcat-transactions", version: "3", results: []result{{"commit", passed}, {"offsets", notApplicable}}},
		{name: "tools", version: "2", results: []result{{"a", passed}, {"b", failed}, {"c", notApplicable}}},
	} {
		var err error
		if got, err = updateMatrix(got, finished); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{
		"before\n", kept, "| `sarama` | 1 | 1 passed; FAIL: produce; not reached: subscribe |",
		"| `sarama-secured` | 1 | 1 passed; FAIL: SCRAM-SHA-256 |\n",
		"| `kcat-transactions` | 3 | 1 passed; n/a: offsets |\n", "| `tools` | 2 | a | b |\n", "after\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q:\n%s", want, got)
		}
	}
	if strings.Contains(got, "old") {
		t.Errorf("the page has a stale row:\n%s", got)
	}
	if _, err := updateMatrix("no markers", nil); err == nil {
		t.Error("a page without markers was accepted")
	}
}
