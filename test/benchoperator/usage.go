package main

import (
	"errors"
	"path/filepath"

	"github.com/highwater-io/highwater/internal/procs"
)

// cpuMeter measures the CPU time of a process from its creation on. An error is reported by seconds.
type cpuMeter struct {
	pid   int
	start float64
	err   error
}

// meter starts measuring a process of the cluster, by the name of its pid file.
func (b *bench) meter(name string) cpuMeter {
	ref, err := procs.ReadPidFile(filepath.Join(b.Dir(), "pids", name+procs.Suffix))
	m := cpuMeter{pid: ref.Pid, err: err}
	m.start, m.err = m.seconds()
	return m
}

func (m cpuMeter) seconds() (float64, error) {
	used, err := procs.CPUTime(m.pid)
	return used.Seconds() - m.start, errors.Join(m.err, err)
}
