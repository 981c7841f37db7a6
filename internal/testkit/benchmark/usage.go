package benchmark

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/highwater-io/highwater/internal/procs"
)

// This file reads the Linux kernel's accounting of other processes: JIT compiler time, memory, disk reads, context
// switches and system calls.

// CompilerCPU returns the CPU time that the JIT compiler threads of JVMs have used.
func CompilerCPU(pids []int) (time.Duration, error) {
	total, err := sumThreads(pids, func(dir string) (int64, error) {
		name, err := os.ReadFile(filepath.Join(dir, "comm"))
		if err != nil || !strings.Contains(string(name), " CompilerThre") { // the kernel keeps 15 characters
			return 0, err
		}
		stat, err := os.ReadFile(filepath.Join(dir, "schedstat"))
		if err != nil {
			return 0, err
		}
		running, _, _ := strings.Cut(string(stat), " ")
		return strconv.ParseInt(running, 10, 64)
	})
	return time.Duration(total), err
}

// Switches returns the voluntary and involuntary context switches of the processes' living threads.
func Switches(pids []int) (int64, error) {
	return sumThreads(pids, func(dir string) (int64, error) {
		return readFields(filepath.Join(dir, "status"), "voluntary_ctxt_switches", "nonvoluntary_ctxt_switches")
	})
}

// ResetPeakRSS lowers each process's peak resident memory to its current value.
func ResetPeakRSS(pids []int) error {
	for _, pid := range pids {
		if err := os.WriteFile(procPath(pid, "clear_refs"), []byte("5"), 0); err != nil {
			return err
		}
	}
	return nil
}

// PeakRSS returns the highest peak resident memory of any of the processes, in bytes.
func PeakRSS(pids []int) (int64, error) {
	var highest int64
	for _, pid := range pids {
		peak, err := procs.PeakRSS(pid)
		if err != nil {
			return 0, err
		}
		highest = max(highest, peak)
	}
	return highest, nil
}

// DiskReads returns the bytes that the processes have read from storage, as opposed to the page cache.
func DiskReads(pids []int) (int64, error) {
	var total int64
	for _, pid := range pids {
		bytes, err := readFields(procPath(pid, "io"), "read_bytes")
		if err != nil {
			return 0, err
		}
		total += bytes
	}
	return total, nil
}

func procPath(pid int, name string) string { return fmt.Sprintf("/proc/%d/%s", pid, name) }

// sumThreads adds up a value over the /proc directories of all threads, and skips threads that exit meanwhile.
func sumThreads(pids []int, read func(dir string) (int64, error)) (int64, error) {
	var total int64
	for _, pid := range pids {
		threads, err := os.ReadDir(procPath(pid, "task"))
		if err != nil {
			return 0, err
		}
		for _, thread := range threads {
			value, err := read(filepath.Join(procPath(pid, "task"), thread.Name()))
			if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, unix.ESRCH) {
				return 0, err
			}
			total += value
		}
	}
	return total, nil
}

func readFields(path string, names ...string) (int64, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	total, err := sumFields(string(text), names...)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", path, err)
	}
	return total, nil
}

// sumFields adds up the values of lines of the form "name: value [unit]".
func sumFields(text string, names ...string) (int64, error) {
	var total int64
	for _, name := range names {
		_, rest, found := strings.Cut("\n"+text, "\n"+name+":")
		var value int64
		if _, err := fmt.Sscanf(rest, "%d", &value); !found || err != nil {
			return 0, fmt.Errorf("no number for %s", name)
		}
		total += value
	}
	return total, nil
}
