package procs

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// CPUTime returns the user and system time of the processes, with nanosecond resolution. It needs Linux.
func CPUTime(pids ...int) (time.Duration, error) {
	var total time.Duration
	for _, pid := range pids {
		// This is the clock id that clock_getcpuclockid(3) returns.
		const schedulerClock = 2
		var t unix.Timespec
		if err := unix.ClockGettime(int32(^pid<<3|schedulerClock), &t); err != nil {
			return 0, fmt.Errorf("read the CPU clock of process %d, which may have exited: %w", pid, err)
		}
		total += time.Duration(t.Nano())
	}
	return total, nil
}
