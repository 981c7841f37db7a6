package main

import (
	"fmt"
	"testing"

	"github.com/highwater-io/highwater/pkg/release"
)

func TestTheImageProbeFailsOnlyForANewerFormat(t *testing.T) {
	for version, want := range map[release.Version]int{release.Current: 0, release.Current + 1: exitUsage} {
		if got := run([]string{"run", fmt.Sprintf("--format-version=%d", version), "--help"}); got != want {
			t.Errorf("format version %d: exit code %d, want %d", version, got, want)
		}
	}
}
