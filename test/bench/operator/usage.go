package operator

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

// process finds a process of the cluster by the name of its pid file.
func (b *bench) process(name string) (procs.Ref, error) {
	return procs.ReadPidFile(filepath.Join(b.Dir(), "pids", name+procs.Suffix))
}

func (b *bench) meter(name string) cpuMeter {
	ref, err := b.process(name)
	m := cpuMeter{pid: ref.Pid, err: err}
	m.start, m.err = m.seconds()
	return m
}

func (m cpuMeter) seconds() (float64, error) {
	used, err := procs.CPUTime(m.pid)
	return used.Seconds() - m.start, errors.Join(m.err, err)
}
