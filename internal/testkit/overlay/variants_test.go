package overlay

import (
	"strings"
	"testing"
)

const sumFile = "internal/testkit/overlay/testdata/sum/main.go"

func TestOnlyTheSelectedVariantRuns(t *testing.T) {
	program, err := Variants{
		"minus":         {{sumFile, "+=", "-="}},
		"two-functions": {{sumFile, "*= 10", "*= 100"}, {sumFile, "5, 3", "5, 4"}},
	}.Build(t.TempDir(), "./testdata/sum")
	if err != nil {
		t.Fatal(err)
	}
	for variant, want := range map[string]string{"": "sum 80", "minus": "sum 20", "two-functions": "sum 900"} {
		if got, err := Command(program, variant).CombinedOutput(); err != nil || string(got) != want {
			t.Errorf("variant %q printed %q, %v; want %q", variant, got, err, want)
		}
	}
}

func TestVariantThatCannotTakeEffectIsRejected(t *testing.T) {
	for want, edit := range map[string]Edit{
		"outside a function body": {sumFile, `"sum"`, `"total"`},
		"0 times instead of once": {sumFile, "missing", ""},
	} {
		if _, err := (Variants{"bad": {edit}}).Write(t.TempDir()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
