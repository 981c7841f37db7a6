package delayproxy

import (
	"cmp"
	"context"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// timer is a timerfd, because Go's own timers fire up to 1 ms late in an idle process. Unlike nanosleep, waiting for
// it occupies no thread.
type timer struct {
	file *os.File
	raw  syscall.RawConn
}

// newTimer returns a timer that lasts until ctx ends.
func newTimer(ctx context.Context) (timer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return timer{}, err
	}
	file := os.NewFile(uintptr(fd), "timerfd")
	context.AfterFunc(ctx, func() { file.Close() })
	raw, err := file.SyscallConn()
	return timer{file, raw}, err
}

// sleep takes a positive duration.
func (t timer) sleep(d time.Duration) error {
	var setErr error
	err := t.raw.Control(func(fd uintptr) {
		setErr = unix.TimerfdSettime(int(fd), 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil)
	})
	if err = cmp.Or(err, setErr); err != nil {
		return err
	}
	var expirations [8]byte
	_, err = t.file.Read(expirations[:])
	return err
}
