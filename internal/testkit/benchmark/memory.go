package benchmark

import (
	"os"

	"golang.org/x/sys/unix"
)

// TouchMemory writes to memory and frees it. A hypervisor may take a guest's free pages back, and would then charge
// their return to whichever server next extends the page cache.
func TouchMemory(bytes int) error {
	if bytes == 0 {
		return nil
	}
	memory, err := unix.Mmap(-1, 0, bytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return err
	}
	for i := 0; i < bytes; i += os.Getpagesize() {
		memory[i] = 1
	}
	return unix.Munmap(memory)
}
