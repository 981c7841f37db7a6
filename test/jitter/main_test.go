package main

import (
	"testing"

	"github.com/highwater-io/highwater/internal/testkit/overlay"
)

func TestEverySiteExistsInTheSource(t *testing.T) {
	if _, err := overlay.Write(t.TempDir(), edits()...); err != nil {
		t.Fatal(err)
	}
}
