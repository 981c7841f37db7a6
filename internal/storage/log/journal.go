package log

import (
	"io"
	"path/filepath"
	"strconv"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// maxJournaledBytes limits a shared flush. The journal writes the bytes a second time, which costs a larger one more
// than it saves.
const maxJournaledBytes = 64 << 10

// Journal makes appends to many logs durable with one sync. Its owner must replay it after a crash, before it opens any
// log.
//
// An entry counts only while its guard, an empty file in the log's directory, exists. Open removes guards as leftovers,
// and so do earlier releases and Apache Kafka. A log also removes its guard before it does anything to the active
// segment but append. So no entry is ever replayed over other records.
type Journal interface {
	// NewID returns a number that no guard has had.
	NewID() uint64
	// Add copies n bytes of a file and returns a ticket, or 0 if it declines.
	Add(file, guard string, from io.ReaderAt, position int64, n int) uint64
	// Sync returns once the bytes of a ticket are durable.
	Sync(ticket uint64) error
}

// journaled is the part of a log that a Journal may have entries for.
type journaled struct{ file, guard string }

// BeginSharedFlush is BeginFlush through a journal, in which one Sync completes all flushes that have begun. Unless
// only a small append has to be synced, it returns nil, and the caller continues with BeginFlush.
func (fl *flusher) BeginSharedFlush(j Journal) (*PendingFlush, error) {
	a, n := fl.active(), fl.unflushedBytes
	if fl.err != nil || n == 0 || n > maxJournaledBytes {
		return nil, fl.err
	}
	if fl.journaled == nil {
		guard := "journal-" + strconv.FormatUint(j.NewID(), 36) + deletedSuffix
		if err := vfs.WriteFile(fl.fsys, filepath.Join(fl.dir, guard), nil, false); err != nil {
			return nil, fl.poison("create the journal's guard", err)
		}
		fl.journaled = &journaled{a.path(logSuffix), guard}
		fl.dirDirty = true
	}
	// An ordinary flush must have completed since the guard was created. It has made the guard and all earlier bytes
	// durable.
	if n > a.size || fl.dirDirty || len(fl.pending) > 0 || fl.epochsDirty || a.aborts.Dirty() {
		return nil, nil
	}
	ticket := j.Add(fl.journaled.file, fl.journaled.guard, a.file(), a.size-n, int(n))
	if ticket == 0 {
		return nil, nil
	}
	writtenBack := a.writtenBack
	f, err := fl.BeginFlush()
	if err == nil {
		f.journal = j
		f.ticket = ticket
		a.writtenBack = writtenBack
	}
	return f, err
}

// leaveJournal makes the active segment durable on its own, and invalidates its entries.
func (fl *flusher) leaveJournal() error {
	if fl.journaled == nil {
		return nil
	}
	err := fl.syncs.do(fl.active().file().Sync)
	if err == nil {
		err = logfile.RemoveIfThere(fl.fsys, filepath.Join(fl.dir, fl.journaled.guard))
	}
	if err == nil {
		err = fl.fsys.SyncDir(fl.dir)
	}
	if err != nil {
		return fl.poison("leave the journal", err)
	}
	fl.journaled = nil
	return nil
}
