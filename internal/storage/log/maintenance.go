package log

import (
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// Background maintenance, which the API calls Chores, is the work that no append should wait for: writing the index
// files and producer snapshots of sealed segments, unlinking dropped segments, creating the next segment's file in
// advance, and starting the kernel's writeback.
//
// With Config.ChoresApart, the owner runs it whenever ChoresWanted reports work: BeginChores under its lock, Run
// without it, and EndChores under it again. Otherwise each call ends by running the maintenance that it has caused.
//
// It is safe to delay: a flush writes the pending files of the segments that it covers, a truncation completes or
// cancels them, Close does all remaining work, and Open removes the leftovers of a crash.

// writeBackBytes is how much may be appended before writeback is started, so that a sync never has to write gigabytes.
const writeBackBytes = 8 << 20

// Chores is a run of background maintenance, between BeginChores and EndChores.
type Chores struct {
	fsys      vfs.FS
	dir       string
	seals     []*seal
	deletions []*deletion
	prepare   bool
	writeBack *handle // of the active segment, one reference
	from, to  int64   // its byte range to write back

	prepared bool
	mu       sync.Mutex // held by Run
	stopped  atomic.Bool
	err      error // the outcome of Run
}

// maintainer schedules background maintenance. It owns the run in progress, of which there is at most one, and the file
// of the next segment. The owner's lock guards it; Chores.Run works outside the lock.
type maintainer struct {
	*store
	seals *sealQueue

	prepared    bool    // nextSegmentFile exists
	maintenance *Chores // between BeginChores and EndChores
}

// ChoresWanted reports whether BeginChores has work to do.
func (mt *maintainer) ChoresWanted() bool {
	if mt.maintenance != nil || mt.err != nil {
		return false
	}
	return len(mt.seals.pending) > 0 || mt.wantsNext() || mt.writeBackDue() > 0 || mt.deletions.firstUnused() != nil
}

// HasOldSegments reports whether the log has a sealed segment, or a dropped one that is not unlinked yet. It belongs to
// the owner.
func (mt *maintainer) HasOldSegments() bool { return len(mt.segments) > 1 || len(mt.deletions) > 0 }

// BeginChores collects the pending maintenance. It returns nil if there is none, or if a run is in progress.
func (mt *maintainer) BeginChores() *Chores {
	if !mt.ChoresWanted() {
		return nil
	}
	c := &Chores{fsys: mt.fsys, dir: mt.dir, prepare: mt.wantsNext()}
	c.seals = append(c.seals, mt.seals.pending...)
	for _, d := range mt.deletions {
		if d.segment.unused() {
			c.deletions = append(c.deletions, d)
		}
	}
	if a := mt.active(); mt.writeBackDue() > 0 {
		c.writeBack = a.pinned.Load()
		c.from, c.to = a.writtenBack, a.size
		c.writeBack.refs.Add(1)
		a.writtenBack = a.size
	}
	mt.maintenance = c
	return c
}

// Run performs the maintenance. It may run concurrently with any call of the owner.
func (c *Chores) Run() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = c.run()
	}
	return c.err
}

func (c *Chores) run() error {
	for _, s := range c.seals {
		if c.stopped.Load() {
			return nil
		}
		if err := s.write(); err != nil {
			return err
		}
	}
	if c.prepare && !c.stopped.Load() {
		if err := vfs.WriteFile(c.fsys, filepath.Join(c.dir, nextSegmentFile), nil, false); err != nil {
			return err
		}
		c.prepared = true
	}
	if c.writeBack != nil && !c.stopped.Load() {
		if err := c.writeBack.file.WriteBack(c.from, c.to-c.from); err != nil {
			return err
		}
	}
	for _, d := range c.deletions {
		if err := d.unlink(c.fsys, true, c.stopped.Load); err != nil {
			return err
		}
	}
	return nil
}

// stop cancels the work that has not started yet.
func (c *Chores) stop() {
	c.stopped.Store(true)
	c.mu.Lock()
	defer c.mu.Unlock()
}

// EndChores records the outcome of Run. An error poisons the log.
func (mt *maintainer) EndChores(c *Chores, runErr error) error {
	if mt.maintenance != c {
		return mt.err // it was closed meanwhile
	}
	mt.collect()
	if runErr != nil {
		return mt.poison("background maintenance", runErr)
	}
	return mt.err
}

// collect applies the results of the current run to the log.
func (mt *maintainer) collect() {
	c := mt.maintenance
	mt.maintenance = nil
	if c.writeBack != nil {
		c.writeBack.release()
	}
	mt.prepared = mt.prepared || c.prepared
	if len(c.seals) > 0 {
		mt.dirDirty = true
	}
	mt.seals.collect()
	mt.deletions.collect()
}

// RunChores performs all pending maintenance synchronously.
func (mt *maintainer) RunChores() error {
	if c := mt.BeginChores(); c != nil {
		return mt.EndChores(c, c.Run())
	}
	return mt.err
}

// settle runs the maintenance that a call has caused, unless Config.ChoresApart leaves that to the owner.
func (mt *maintainer) settle() error {
	if mt.cfg.ChoresApart {
		return nil
	}
	return mt.RunChores()
}

// wantsNext reports whether a roll is near enough to create the next segment's file in advance.
func (mt *maintainer) wantsNext() bool {
	return mt.cfg.ChoresApart && !mt.prepared && mt.active().size > mt.cfg.SegmentBytes/2
}

// writeBackDue returns the bytes appended since the last writeback, or 0 if they are too few.
func (mt *maintainer) writeBackDue() int64 {
	a := mt.active()
	if n := a.size - a.writtenBack; mt.cfg.ChoresApart && n >= writeBackBytes {
		return n
	}
	return 0
}

// createNext creates the file of a new active segment, and uses the prepared file if there is one.
func (mt *maintainer) createNext(s *segment) error {
	if !mt.prepared {
		return s.create()
	}
	mt.prepared = false
	if err := mt.fsys.Rename(filepath.Join(mt.dir, nextSegmentFile), s.path(logSuffix)); err != nil {
		return err
	}
	return s.pin()
}

// stop ends the run in progress, for a log that is being closed.
func (mt *maintainer) stop() {
	if c := mt.maintenance; c != nil {
		c.stop()
		mt.collect()
		if c.err != nil {
			_ = mt.poison("background maintenance", c.err)
		}
	}
}

// finish performs all remaining maintenance, for a clean shutdown.
func (mt *maintainer) finish() error {
	if mt.prepared {
		if err := logfile.RemoveIfThere(mt.fsys, filepath.Join(mt.dir, nextSegmentFile)); err != nil {
			return err
		}
	}
	for _, d := range mt.deletions {
		if err := d.unlink(mt.fsys, d.segment.unused(), func() bool { return false }); err != nil {
			return err
		}
	}
	mt.deletions.collect()
	return nil
}
