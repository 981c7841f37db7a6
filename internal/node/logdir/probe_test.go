package logdir

import (
	"errors"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestProbeWhoseSyncFailsIsTheLast(t *testing.T) {
	mem := vfs.NewMem()
	d := New(vfs.Inject(mem, func(op, _ string) error {
		if op == vfs.OpSync {
			return syscall.ENOSPC
		}
		return nil
	}), "/", 0)
	_ = d.Fail(vfs.OpWrite, syscall.ENOSPC)
	if !d.Offline().comesBack() {
		t.Fatal("a full disk does not come back")
	}
	backoff := NewProber(time.Millisecond)
	if backoff.Await(t.Context(), func(error) {}, d) || d.Offline().Reason != nodeapi.IOError {
		t.Fatalf("after a probe that could not be synced: %v", d.Offline())
	}
}

func TestProbesWaitLongerWhenTheDirectoryFailsAgainSoon(t *testing.T) {
	p := NewProber(time.Second)
	now := time.Now()
	var pauses []time.Duration
	p.failed(now)
	for range 7 {
		pauses = append(pauses, p.pause()/time.Second)
	}
	if !slices.Equal(pauses, []time.Duration{1, 2, 4, 8, 16, 30, 30}) {
		t.Fatalf("pauses %v", pauses)
	}
	p.cameBack = now
	if p.failed(now.Add(time.Minute)); p.pause() != 30*time.Second {
		t.Error("one that fails again within a minute is probed as often as before")
	}
	if p.failed(now.Add(time.Hour)); p.pause() != time.Second {
		t.Error("one that was well for an hour is not probed soon")
	}
}

func TestProbeMakesTheDirectoryThatAFullDiskHadNoRoomFor(t *testing.T) {
	mem := vfs.NewMem()
	if err := mem.MkdirAll("/volume", 0o755); err != nil {
		t.Fatal(err)
	}
	mem.SetReadOnly("/volume", true)
	d := New(mem, "/volume/data", 0)
	_ = d.Fail(vfs.OpMkdir, mem.MkdirAll(d.path, 0o755))
	if err := d.probe(); !errors.Is(err, syscall.EROFS) || !d.Offline().comesBack() {
		t.Fatalf("%v, offline %v", err, d.Offline())
	}
	mem.SetReadOnly("/volume", false)
	if err := d.probe(); err != nil {
		t.Fatal(err)
	}
}
