package quorum

import (
	"time"

	"github.com/highwater-io/highwater/internal/procs"
)

// processorTime returns the CPU time that the processes have used.
func processorTime(processes []*procs.Process) (time.Duration, error) {
	var pids []int
	for _, p := range processes {
		pids = append(pids, p.Pid())
	}
	return procs.CPUTime(pids...)
}
