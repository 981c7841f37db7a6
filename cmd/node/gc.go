package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// minGarbageBytes keeps collections from becoming frequent when there is little to scan.
	minGarbageBytes = 4 << 20
	// gcPercentStep is also the lowest setting. Steps are coarse because each change stops the world.
	gcPercentStep, defaultGCPercent = 25, 100
)

// gcPercent returns a GOGC that allows garbage in proportion to what a collection has to scan. By default, Go allows as much
// as the whole live heap, which under load is mostly record buffers that it does not scan.
func gcPercent(liveBytes, scannedBytes uint64) int {
	percent := min(100*max(2*scannedBytes, minGarbageBytes)/max(liveBytes, 1), defaultGCPercent)
	return max(int(percent)/gcPercentStep, 1) * gcPercentStep
}

// tuneCollector applies gcPercent after every collection, unless GOGC is set.
func tuneCollector() {
	if os.Getenv("GOGC") == "" {
		tuneAfterCollection(defaultGCPercent)
	}
}

func tuneAfterCollection(current int) {
	runtime.AddCleanup(new(*byte), func(current int) { // a pointer, which never shares an allocation
		samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}}
		metrics.Read(samples)
		next := gcPercent(samples[0].Value.Uint64(), samples[1].Value.Uint64())
		if next != current {
			debug.SetGCPercent(next)
		}
		tuneAfterCollection(next)
	}, current)
}
