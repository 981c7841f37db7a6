package floor

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// Config describes one node.
type Config struct {
	// Dir holds a file for each partition.
	Dir string
	// Addresses lists all nodes, and ID is this node's index in it.
	Addresses []string
	ID        int
}

// Request keys of the floor's own, beyond Kafka's.
const (
	keyReplicate = 1000 // a Produce request from a leader
	keySendFiles = 1001 // see Download
)

const maxFrameBytes = 128 << 20

// spareBuffers passes read buffers on to later connections, which then cause no page faults. Unlike a sync.Pool, it
// survives garbage collections.
var spareBuffers = make(chan []byte, 8)

// Main runs a node as the only work of this process, until its listener fails.
func Main(config Config) error {
	// With spare Ps the scheduler leaves a thread in a blocking system call alone.
	runtime.GOMAXPROCS(32)
	debug.SetGCPercent(400)
	listener, err := net.Listen("tcp", config.Addresses[config.ID])
	if err != nil {
		return err
	}
	return Serve(listener, config)
}

// Serve serves connections until the listener is closed.
func Serve(listener net.Listener, config Config) error {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		go func() {
			if err := serveConn(conn, config); err != nil && !errors.Is(err, io.EOF) {
				fmt.Fprintln(os.Stderr, "connection failed:", err)
			}
		}()
	}
}

func serveConn(conn net.Conn, config Config) error {
	socket, err := blocking(conn)
	if err != nil {
		return err
	}
	s := &session{config: config, socket: socket, files: map[partition]*os.File{}}
	defer s.close()
	frames := frameReader{from: socket}
	select {
	case frames.buffer = <-spareBuffers:
	default:
	}
	defer func() {
		select {
		case spareBuffers <- frames.buffer:
		default:
		}
	}()
	for yielded := time.Now(); ; {
		// The runtime preempts a goroutine that has not yielded for 10 ms, and then polls every 20 µs for a while.
		if time.Since(yielded) > 7*time.Millisecond {
			runtime.Gosched()
			yielded = time.Now()
		}
		frame, err := frames.next()
		if err != nil {
			return err
		}
		if err := s.handle(frame); err != nil {
			return err
		}
	}
}

// blocking takes a connection's socket out of Go's poller.
func blocking(conn net.Conn) (*os.File, error) {
	defer conn.Close()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		return nil, err
	}
	var fd int
	var dupErr error
	err = raw.Control(func(original uintptr) { fd, dupErr = unix.Dup(int(original)) })
	if err := errors.Join(err, dupErr); err != nil {
		return nil, err
	}
	if err := unix.SetNonblock(fd, false); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), "socket"), nil
}

// frameReader reads size-prefixed frames, a small one with a single system call.
type frameReader struct {
	from       io.Reader
	buffer     []byte
	start, end int
}

// next returns a frame with its size prefix. The frame is valid until the next call.
func (r *frameReader) next() ([]byte, error) {
	if err := r.fill(4); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(r.buffer[r.start:])
	if size > maxFrameBytes {
		return nil, fmt.Errorf("a frame of %d bytes exceeds the limit of %d", size, maxFrameBytes)
	}
	total := 4 + int(size)
	if err := r.fill(total); err != nil {
		return nil, err
	}
	r.start += total
	return r.buffer[r.start-total : r.start], nil
}

// fill buffers at least size bytes, and reads at most 16 KiB beyond them.
func (r *frameReader) fill(size int) error {
	if r.end-r.start >= size {
		return nil
	}
	r.start, r.end = 0, copy(r.buffer, r.buffer[r.start:r.end])
	limit := size + 16<<10
	r.buffer = slices.Grow(r.buffer[:r.end], limit-r.end)[:limit]
	n, err := io.ReadAtLeast(r.from, r.buffer[r.end:], size-r.end)
	r.end += n
	return err
}
