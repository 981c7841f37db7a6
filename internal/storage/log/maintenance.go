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

// ChoresWanted reports whether BeginChores has work to do.
func (l *Log) ChoresWanted() bool {
	if l.maintenance != nil || l.err != nil {
		return false
	}
	return len(l.seals) > 0 || l.wantsNext() || l.writeBackDue() > 0 || l.deletions.firstUnused() != nil
}

// HasOldSegments reports whether the log has a sealed segment, or a dropped one that is not unlinked yet. It belongs to
// the owner.
func (l *Log) HasOldSegments() bool { return len(l.segments) > 1 || len(l.deletions) > 0 }

// BeginChores collects the pending maintenance. It returns nil if there is none, or if a run is in progress.
func (l *Log) BeginChores() *Chores {
	if !l.ChoresWanted() {
		return nil
	}
	c := &Chores{fsys: l.fsys, dir: l.dir, prepare: l.wantsNext()}
	c.seals = append(c.seals, l.seals...)
	for _, d := range l.deletions {
		if d.segment.unused() {
			c.deletions = append(c.deletions, d)
		}
	}
	if a := l.active(); l.writeBackDue() > 0 {
		c.writeBack, c.from, c.to = a.pinned.Load(), a.writtenBack, a.size
		c.writeBack.refs.Add(1)
		a.writtenBack = a.size
	}
	l.maintenance = c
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
func (l *Log) EndChores(c *Chores, runErr error) error {
	if l.maintenance != c {
		return l.err // it was closed meanwhile
	}
	l.collectMaintenance()
	if runErr != nil {
		return l.poison("background maintenance", runErr)
	}
	return l.err
}

// collectMaintenance applies the results of the current run to the log.
func (l *Log) collectMaintenance() {
	c := l.maintenance
	l.maintenance = nil
	if c.writeBack != nil {
		c.writeBack.release()
	}
	l.prepared = l.prepared || c.prepared
	if len(c.seals) > 0 {
		l.dirDirty = true
	}
	l.collectSeals()
	l.deletions.collect()
}

// RunChores performs all pending maintenance synchronously.
func (l *Log) RunChores() error {
	if c := l.BeginChores(); c != nil {
		return l.EndChores(c, c.Run())
	}
	return l.err
}

// settle runs the maintenance that a call has caused, unless Config.ChoresApart leaves that to the owner.
func (l *Log) settle() error {
	if l.cfg.ChoresApart {
		return nil
	}
	return l.RunChores()
}

// wantsNext reports whether a roll is near enough to create the next segment's file in advance.
func (l *Log) wantsNext() bool {
	return l.cfg.ChoresApart && !l.prepared && l.active().size > l.cfg.SegmentBytes/2
}

// writeBackDue returns the bytes appended since the last writeback, or 0 if they are too few.
func (l *Log) writeBackDue() int64 {
	a := l.active()
	if n := a.size - a.writtenBack; l.cfg.ChoresApart && n >= writeBackBytes {
		return n
	}
	return 0
}

// createNext creates the file of a new active segment, and uses the prepared file if there is one.
func (l *Log) createNext(s *segment) error {
	if !l.prepared {
		return s.create()
	}
	l.prepared = false
	if err := l.fsys.Rename(filepath.Join(l.dir, nextSegmentFile), s.path(logSuffix)); err != nil {
		return err
	}
	return s.pin()
}

// stopMaintenance ends the run in progress, for a log that is being closed.
func (l *Log) stopMaintenance() {
	if c := l.maintenance; c != nil {
		c.stop()
		l.collectMaintenance()
		if c.err != nil {
			_ = l.poison("background maintenance", c.err)
		}
	}
}

// finishMaintenance performs all remaining maintenance, for a clean shutdown.
func (l *Log) finishMaintenance() error {
	if l.prepared {
		if err := logfile.RemoveIfThere(l.fsys, filepath.Join(l.dir, nextSegmentFile)); err != nil {
			return err
		}
	}
	for _, d := range l.deletions {
		if err := d.unlink(l.fsys, d.segment.unused(), func() bool { return false }); err != nil {
			return err
		}
	}
	l.deletions.collect()
	return nil
}
