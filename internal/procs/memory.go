package procs

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
)

// PeakRSS returns the highest resident set size of a process, in bytes. It needs Linux, and fails once the process has
// exited.
func PeakRSS(pid int) (int64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	m := regexp.MustCompile(`(?m)^VmHWM:\s*(\d+) kB$`).FindSubmatch(status)
	if m == nil {
		return 0, fmt.Errorf("/proc has no VmHWM for process %d", pid)
	}
	kib, err := strconv.ParseInt(string(m[1]), 10, 64)
	return kib << 10, err
}
