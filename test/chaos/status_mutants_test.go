package main

import (
	"testing"

	"github.com/highwater-io/highwater/internal/testkit/overlay"
)

func TestEveryStatusMutantStillApplies(t *testing.T) {
	if _, err := overlay.Write(t.TempDir(), mutantEdits()...); err != nil {
		t.Error(err)
	}
}
