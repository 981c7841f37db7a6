package main

import (
	"errors"
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/go-logr/logr"
)

const (
	// gcPercent is half of Go's default. The heap is mostly the cache, and the operator mostly waits for the API server.
	gcPercent = 50
	// heapRatio of the container's memory limit is the Go runtime's soft limit. The rest is left to the executable.
	heapRatio = 0.75
)

// boundHeap configures the garbage collector, except where GOGC or GOMEMLIMIT is set.
func boundHeap(log logr.Logger) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	switch limit, err := memlimit.FromCgroup(); {
	case err == nil:
		debug.SetMemoryLimit(int64(float64(limit) * heapRatio))
	case !errors.Is(err, memlimit.ErrNoLimit) && !errors.Is(err, memlimit.ErrCgroupsNotSupported):
		log.Info("failed to detect the memory limit; set GOMEMLIMIT", "error", err.Error())
	}
}
