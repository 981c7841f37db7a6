package benchmark

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strconv"
)

// SyscallCounter counts the system calls of processes. Counting slows every system call down, so it must not overlap
// with a timed measurement.
type SyscallCounter struct {
	pids   []int
	events []*os.File // one for each thread; nil when the counter uses /proc
	before int64
}

// CountSyscalls starts to count with the tracepoint raw_syscalls:sys_enter. Without the privileges for that, it falls
// back to the read and write counters in /proc.
func CountSyscalls(pids []int) (*SyscallCounter, error) {
	c := &SyscallCounter{pids: pids}
	if c.trace() == nil {
		return c, nil
	}
	c.Close()
	var err error
	c.before, err = c.Read()
	return c, err
}

func (c *SyscallCounter) trace() error {
	tracepoint, err := syscallTracepoint()
	if err != nil {
		return err
	}
	_, err = sumThreads(c.pids, func(dir string) (int64, error) {
		thread, err := strconv.Atoi(filepath.Base(dir))
		if err != nil {
			return 0, err
		}
		event, err := openTracepoint(tracepoint, thread)
		if err == nil {
			c.events = append(c.events, event)
		}
		return 0, err
	})
	return err
}

// Source describes what the counter counts.
func (c *SyscallCounter) Source() string {
	if c.events == nil {
		return "only reads and writes, from `/proc/PID/io`"
	}
	return "all, from the tracepoint `raw_syscalls:sys_enter`"
}

// Read returns the number of system calls since CountSyscalls.
func (c *SyscallCounter) Read() (int64, error) {
	var total int64
	var errs []error
	if c.events == nil {
		for _, pid := range c.pids {
			count, err := readFields(procPath(pid, "io"), "syscr", "syscw")
			total, errs = total+count, append(errs, err)
		}
	}
	for _, event := range c.events {
		var count int64
		errs = append(errs, binary.Read(event, binary.NativeEndian, &count))
		total += count
	}
	return total - c.before, errors.Join(errs...)
}

// Close stops counting.
func (c *SyscallCounter) Close() {
	for _, event := range c.events {
		event.Close()
	}
	c.events = nil
}
