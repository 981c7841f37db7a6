package wire

import (
	"cmp"
	"errors"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// sendFileRange sends by sendfile with an explicit offset, so that many connections share one open file; the
// standard library's way moves the file's own position. It waits by the connection's write deadline, and
// returns the file's descriptor while it waits, so a client that stops reading holds none.
func sendFileRange(conn *net.TCPConn, part Segment, offset, length int64) error {
	socket, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	t := &transfer{offset: offset, length: length}
	file, send := part.osFile(), t.sendFrom
	waited := socket.Write(func(dst uintptr) bool {
		t.socket = int(dst)
		err = file.LendOSFile(send)
		return err != nil || t.length == 0
	})
	return cmp.Or(err, waited)
}

// transfer is the rest of a file range on its way to a socket.
type transfer struct {
	socket         int
	offset, length int64
}

// sendFrom sends as much as the socket accepts without waiting.
func (t *transfer) sendFrom(file *os.File) (failed error) {
	source, err := file.SyscallConn()
	if err != nil {
		return err
	}
	// Control holds the file open meanwhile, should somebody close it.
	err = source.Control(func(src uintptr) {
		for t.length > 0 && failed == nil {
			n, err := unix.Sendfile(t.socket, int(src), &t.offset, int(t.length))
			switch {
			case n > 0:
				t.length -= int64(n)
			case errors.Is(err, unix.EINTR):
			case errors.Is(err, unix.EAGAIN):
				return
			case err != nil:
				failed = os.NewSyscallError("sendfile", err)
			default:
				failed = errShortFile
			}
		}
	})
	return cmp.Or(err, failed)
}

// socketWriter writes to one socket without waiting for room. Its fields spare an allocation for each write.
type socketWriter struct {
	socket  syscall.RawConn
	write   func(fd uintptr)
	bytes   []byte
	written int
}

// tryWrite returns the number of bytes that the socket has accepted, which is 0 after any error. No other goroutine may
// write to conn meanwhile.
func (w *socketWriter) tryWrite(conn *net.TCPConn, b []byte) int {
	if w.socket == nil {
		socket, err := conn.SyscallConn()
		if err != nil {
			return 0
		}
		w.socket, w.write = socket, func(fd uintptr) { w.written, _ = syscall.Write(int(fd), w.bytes) }
	}
	w.bytes, w.written = b, 0
	_ = w.socket.Control(w.write) // unlike Write, it ignores the deadline of an earlier write
	w.bytes = nil
	return max(w.written, 0)
}

// yieldThread offers the core to another runnable thread.
func yieldThread() { _, _, _ = unix.Syscall(unix.SYS_SCHED_YIELD, 0, 0, 0) } // cannot fail

// setCork holds back partly filled packets, or lets them go. It is a matter of speed only, so that an error
// doesn't count.
func setCork(conn *net.TCPConn, on bool) {
	socket, err := conn.SyscallConn()
	if err != nil {
		return
	}
	value := 0
	if on {
		value = 1
	}
	_ = socket.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_CORK, value) })
}
