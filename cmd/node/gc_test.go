package main

import "testing"

func TestGarbageFollowsTheScannedHeap(t *testing.T) {
	for name, c := range map[string]struct {
		liveMiB, scannedMiB uint64
		want                int
	}{
		"before the first collection": {0, 0, 100},
		"idle":                        {3, 1, 100},
		"metadata of many partitions": {400, 300, 100},
		"metadata and record buffers": {100, 26, 50},
		"mostly record buffers":       {200, 3, 25},
	} {
		if got := gcPercent(c.liveMiB<<20, c.scannedMiB<<20); got != c.want {
			t.Errorf("%s: GOGC %d, want %d", name, got, c.want)
		}
	}
}
