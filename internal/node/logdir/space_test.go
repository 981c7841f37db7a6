package logdir

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// smallVolume returns a volume of 20 MiB, so that the reserve is 1 MiB.
func smallVolume(t *testing.T) *vfs.Mem {
	t.Helper()
	mem := vfs.NewMem()
	if err := mem.MkdirAll("/data", 0o755); err != nil {
		t.Fatal(err)
	}
	mem.SetCapacity("/data", 20<<20)
	return mem
}

// start does for the free space what a node does when it starts.
func start(fsys vfs.FS, p *Prober) *Dir {
	d := New(fsys, "/data", reserveBytes(fsys, "/data", -1))
	p.Resume(d)
	d.ballast = ballastOf(d)
	d.checkSpace()
	return d
}

func TestReserveIsAShareOfTheVolumeUnlessConfigured(t *testing.T) {
	mem := smallVolume(t)
	share, configured, unknown := reserveBytes(mem, "/data", -1), reserveBytes(mem, "/data", 7), reserveBytes(vfs.NewMem(), "/", -1)
	if share != 1<<20 || configured != 7 || unknown != 0 {
		t.Errorf("the reserves are %d, %d and %d", share, configured, unknown)
	}
}

func TestRecordsStopAtTheReserveAndOtherWritesUseIt(t *testing.T) {
	mem := smallVolume(t)
	d := start(mem, NewProber(time.Second))
	piece, pieces := make([]byte, 1<<20), 0
	for ; d.Admit(len(piece)); pieces++ {
		if err := vfs.WriteFile(d, "/data/"+string(rune('a'+pieces)), piece, false); err != nil {
			t.Fatal(err)
		}
	}
	if f := d.Full(); pieces != 18 || f.Reason != nodeapi.DiskFull || !errors.Is(f, syscall.ENOSPC) {
		t.Fatalf("%d MiB were admitted: %v", pieces, f)
	}
	if err := vfs.WriteFileAtomic(d, "/data/checkpoint", piece); err != nil || d.Offline() != nil || d.Admit(1) {
		t.Fatalf("a checkpoint on a full volume: %v; offline: %v", err, d.Offline())
	}
	if err := d.probe(); err == nil || d.makeRoom(err) || d.ballast.missingBytes() != 0 {
		t.Fatalf("a full directory restarts or gives up its ballast; probe: %v", err)
	}
	mem.SetCapacity("/data", 40<<20)
	if err := d.probe(); err != nil {
		t.Fatal(err)
	}
	if _, err := mem.Stat("/data/" + probeFile); err == nil {
		t.Error("the probe has left its file")
	}
}

// hiddenQuota reports ample free space, whatever the volume enforces.
type hiddenQuota struct{ vfs.FS }

func (hiddenQuota) Space(string) (vfs.Space, error) {
	return vfs.Space{FreeBytes: 20 << 20, TotalBytes: 20 << 20}, nil
}

func TestBallastLetsANodeWithoutAnySpaceRestartAsFull(t *testing.T) {
	for name, view := range map[string]func(*vfs.Mem) vfs.FS{
		"volume": func(mem *vfs.Mem) vfs.FS { return mem },
		"quota":  func(mem *vfs.Mem) vfs.FS { return hiddenQuota{mem} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mem, prober := smallVolume(t), NewProber(time.Second)
				restart := func(d *Dir) *Dir {
					if !prober.Await(t.Context(), func(err error) { t.Fatal(err) }, d) {
						t.Fatal(d.Offline())
					}
					return start(view(mem), prober)
				}
				d := start(view(mem), prober)
				if err := vfs.WriteFile(d, "/data/large", make([]byte, 20<<20), false); err == nil || d.Offline() == nil {
					t.Fatalf("the volume is not exhausted: %v", err)
				}

				d = restart(d)
				if err := vfs.WriteFileAtomic(d, "/data/checkpoint", make([]byte, 100<<10)); err != nil || d.Admit(1) {
					t.Fatalf("a checkpoint after the restart: %v; full: %v", err, d.Full())
				}

				if err := d.Remove("/data/large"); err != nil {
					t.Fatal(err)
				}
				if d = restart(d); !d.Admit(1) || d.ballast.missingBytes() != 0 {
					t.Errorf("with free space, the problem is %v and the ballast lacks %d bytes", d.Problem(), d.ballast.missingBytes())
				}
			})
		})
	}
}
