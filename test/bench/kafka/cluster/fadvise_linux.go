package cluster

import (
	"os"

	"golang.org/x/sys/unix"
)

func dropPages(file *os.File) error {
	return os.NewSyscallError("posix_fadvise", unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED))
}
