package main

import (
	"testing"

	sourceoverlay "github.com/highwater-io/highwater/internal/testkit/overlay"
)

func TestMutantsMatchTheSource(t *testing.T) {
	for _, m := range mutants() {
		if m.overlay == nil {
			continue
		}
		if _, err := sourceoverlay.Write(t.TempDir(), m.overlay.edits()...); err != nil {
			t.Errorf("%s: %v", m.name, err)
		}
	}
}
