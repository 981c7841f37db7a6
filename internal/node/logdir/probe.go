package logdir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// probeFile is written and removed to see whether a directory can be used again. The name is one that an empty
// volume may hold.
const probeFile = ".probe.tmp"

// Sizes of a probe: enough that a volume with a few free blocks does not pass.
const (
	probeBytes      = 4 << 20
	probePieceBytes = 256 << 10
)

// probe returns nil if the directory is usable without restrictions. That takes twice the reserve, so that it does not
// fill again immediately, and a write that includes the ballast, because the free space does not show quotas.
func (d *Dir) probe() error {
	// A volume may have been full or read-only before the directory was created.
	if err := d.under.MkdirAll(d.path, 0o755); err != nil {
		return err
	}
	size := int64(probeBytes)
	switch space, err := d.space(); {
	case err == nil:
		size = min(size, space.TotalBytes/8)
		if want := 2 * max(d.minFreeBytes, size); space.FreeBytes < want {
			return fmt.Errorf("%s has %d bytes free and needs %d to accept records: %w", d.path, space.FreeBytes, want, syscall.ENOSPC)
		}
	case !errors.Is(err, errors.ErrUnsupported):
		return err
	}
	return d.tryWrite(size + d.ballast.missingBytes())
}

// makeRoom releases the ballast of a directory that is offline and short of space. It reports whether the node can then
// run with a full data directory.
func (d *Dir) makeRoom(probeErr error) bool {
	if d.Offline() == nil || d.Lost() || d.ballast.bytes == 0 || offlineReason("", probeErr) != nodeapi.DiskFull {
		return false
	}
	return d.ballast.release() == nil && d.tryWrite(d.ballast.bytes/2) == nil
}

// tryWrite writes, syncs and removes a file. If the sync fails, the directory is lost.
func (d *Dir) tryWrite(size int64) error {
	name := filepath.Join(d.path, probeFile)
	err := d.writeProbe(name, size)
	if removeErr := d.under.Remove(name); removeErr != nil && !errors.Is(removeErr, os.ErrNotExist) {
		err = errors.Join(err, removeErr)
	}
	return err
}

func (d *Dir) writeProbe(name string, size int64) error {
	f, err := d.under.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	piece := bytes.Repeat([]byte("probe \n"), probePieceBytes/7) // zeros would take no room on some volumes
	for off := int64(0); off < size && err == nil; off += int64(len(piece)) {
		_, err = f.WriteAt(piece[:min(int64(len(piece)), size-off)], off)
	}
	if err == nil {
		if err = f.Sync(); err != nil {
			d.broken(err)
		}
	}
	return errors.Join(err, f.Close())
}

// Lost reports whether the directory is offline and cannot recover without an administrator.
func (d *Dir) Lost() bool {
	f := d.Offline()
	return f != nil && !f.comesBack()
}

// broken notes that a directory that was only full or read-only can't come back.
func (d *Dir) broken(err error) {
	failure := &Failure{Dir: d.path, Reason: nodeapi.IOError, Err: err, Since: time.Now()}
	d.Inherit(failure)
	d.failure.Store(failure)
}

// Prober probes offline and full directories with exponential backoff. It outlives incarnations, so that a directory that fails
// again soon after recovering is probed less often.
type Prober struct {
	first, max, healthy time.Duration
	next                time.Duration
	cameBack            time.Time
	// stillFull is the error of the last probe if the node restarts only to free space.
	stillFull error
}

// NewProber returns a prober with the given initial delay.
func NewProber(first time.Duration) *Prober {
	return &Prober{first: first, max: 30 * time.Second, healthy: 5 * time.Minute, next: first}
}

// failed is told that a directory went offline.
func (p *Prober) failed(now time.Time) {
	if p.cameBack.IsZero() || now.Sub(p.cameBack) > p.healthy {
		p.next = p.first
	}
}

// pause is how long to wait before the next probe.
func (p *Prober) pause() time.Duration {
	pause := p.next
	p.next = min(2*p.next, p.max)
	return pause
}

// Await probes a directory that is offline or full until the node should restart, and reports each failed probe. It
// returns false if ctx ends or the directory is lost.
func (p *Prober) Await(ctx context.Context, report func(error), d *Dir) bool {
	p.failed(time.Now())
	for {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(p.pause()):
		}
		if d.Lost() {
			return false
		}
		err := d.probe()
		usable := err == nil || d.makeRoom(err)
		if d.Lost() { // The probe's sync has failed, or one that was still in progress.
			return false
		}
		if usable {
			p.cameBack, p.stillFull = time.Now(), err
			return true
		}
		report(err)
	}
}

// Resume marks the data directory of the next incarnation as full if the last probe found too little space for records.
func (p *Prober) Resume(dataDir *Dir) {
	if p.stillFull != nil {
		dataDir.markFull(p.stillFull)
	}
}
