package main

import (
	"testing"

	sourceoverlay "github.com/highwater-io/highwater/internal/testkit/overlay"
)

func TestMutantsMatchTheSource(t *testing.T) {
	seen := map[string]bool{}
	for _, m := range mutants() {
		if seen[m.name] {
			t.Errorf("2 overlays are named %s", m.name)
		}
		seen[m.name] = true
		if _, err := (sourceoverlay.Variants{m.name: m.edits()}).Write(t.TempDir()); err != nil {
			t.Error(err)
		}
	}
}
