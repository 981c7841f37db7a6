package main

import (
	"errors"
	"log/slog"
	"math"
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/highwater-io/highwater/pkg/membudget"
)

// heapPercent of the memory limit is the Go runtime's soft limit. The rest is left to the executable, socket buffers
// and dirty pages, which count against the container too.
const heapPercent = 75

// memoryLimit is the memory that the node plans with.
type memoryLimit struct {
	bytes  int64
	source string
	// enforced is false for a guess, which must not make the garbage collector work harder.
	enforced bool
}

// chooseMemoryLimit prefers the flag, then the container's limit. Zero stands for an unknown or absent value.
func chooseMemoryLimit(flag, container, host int64) memoryLimit {
	switch {
	case flag > 0:
		return memoryLimit{flag, "--memory-limit-bytes", true}
	case container > 0 && (host == 0 || container < host):
		return memoryLimit{container, "cgroup", true}
	case host > 0:
		return memoryLimit{host / 4, "a quarter of the host's memory", false}
	}
	return memoryLimit{membudget.DefaultLimit, "default", false}
}

// applyMemoryLimit finds the node's memory limit and passes it on to the Go runtime, unless GOMEMLIMIT is set.
func applyMemoryLimit(flag int64, logger *slog.Logger) int64 {
	read := func(provider memlimit.Provider) int64 {
		bytes, err := provider()
		if err != nil && flag == 0 && !errors.Is(err, memlimit.ErrNoLimit) && !errors.Is(err, memlimit.ErrCgroupsNotSupported) {
			logger.Warn("failed to detect the memory limit; set --memory-limit-bytes", "error", err)
		}
		return int64(min(bytes, math.MaxInt64))
	}
	limit := chooseMemoryLimit(flag, read(memlimit.FromCgroup), read(memlimit.FromSystem))
	if limit.enforced && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(limit.bytes / 100 * heapPercent)
	}
	logger.Info("memory budget", "limitBytes", limit.bytes, "source", limit.source)
	if limit.bytes < membudget.MinLimit {
		logger.Warn("memory limit is too low to protect the node from client load; raise it", "minimumBytes", membudget.MinLimit)
	}
	return limit.bytes
}
