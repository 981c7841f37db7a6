package wire

import (
	"errors"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// sendFileRange sends by sendfile with an explicit offset, so that many connections share one open file; the
// standard library's way moves the file's own position. It waits by the connection's write deadline.
func sendFileRange(conn *net.TCPConn, file *os.File, offset, length int64) error {
	socket, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	source, err := file.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	// Control holds the file open meanwhile, should somebody close it.
	held := source.Control(func(src uintptr) {
		waited := socket.Write(func(dst uintptr) bool {
			for length > 0 {
				n, err := unix.Sendfile(int(dst), int(src), &offset, int(length))
				switch {
				case n > 0:
					length -= int64(n)
				case errors.Is(err, unix.EINTR):
				case errors.Is(err, unix.EAGAIN):
					return false
				case err != nil:
					failed = os.NewSyscallError("sendfile", err)
					return true
				default:
					failed = errShortFile
					return true
				}
			}
			return true
		})
		if failed == nil {
			failed = waited
		}
	})
	if held != nil {
		return held
	}
	return failed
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
