package benchmark

import (
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// syscallTracepoint returns the id of raw_syscalls:sys_enter. It reads tracefs through a detached mount, which works
// whether or not the machine has mounted it, and changes no mount table.
func syscallTracepoint() (uint64, error) {
	config, err := unix.Fsopen("tracefs", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return 0, err
	}
	defer unix.Close(config)
	if err := unix.FsconfigCreate(config); err != nil {
		return 0, err
	}
	root, err := unix.Fsmount(config, unix.FSMOUNT_CLOEXEC, unix.MOUNT_ATTR_RDONLY)
	if err != nil {
		return 0, err
	}
	defer unix.Close(root)
	text, err := os.ReadFile(fmt.Sprintf("/proc/self/fd/%d/events/raw_syscalls/sys_enter/id", root))
	if err != nil {
		return 0, err
	}
	var id uint64
	_, err = fmt.Sscan(string(text), &id)
	return id, err
}

// openTracepoint counts a tracepoint in a thread and in the threads that it starts.
func openTracepoint(id uint64, thread int) (*os.File, error) {
	attr := unix.PerfEventAttr{Type: unix.PERF_TYPE_TRACEPOINT, Config: id, Bits: unix.PerfBitInherit}
	attr.Size = uint32(unsafe.Sizeof(attr))
	fd, err := unix.PerfEventOpen(&attr, thread, -1, -1, unix.PERF_FLAG_FD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), "perf event"), nil
}
