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

// journaled is the part of a log that a Journal may have entries for. Both fields are empty or set.
type journaled struct{ file, guard string }

// BeginSharedFlush is BeginFlush through a journal, in which one Sync completes all flushes that have begun. Unless
// only a small append has to be synced, it returns nil, and the caller continues with BeginFlush.
func (l *Log) BeginSharedFlush(j Journal) (*PendingFlush, error) {
	a, n := l.active(), l.unflushedBytes
	if l.err != nil || n == 0 || n > maxJournaledBytes {
		return nil, l.err
	}
	if l.journaled.guard == "" {
		guard := "journal-" + strconv.FormatUint(j.NewID(), 36) + deletedSuffix
		if err := vfs.WriteFile(l.fsys, filepath.Join(l.dir, guard), nil, false); err != nil {
			return nil, l.poison("create the journal's guard", err)
		}
		l.journaled, l.dirDirty = journaled{a.path(logSuffix), guard}, true
	}
	// An ordinary flush must have completed since the guard was created. It has made the guard and all earlier bytes
	// durable.
	if n > a.size || l.dirDirty || len(l.pending) > 0 || l.epochsDirty || a.aborts.Dirty() {
		return nil, nil
	}
	ticket := j.Add(l.journaled.file, l.journaled.guard, a.file(), a.size-n, int(n))
	if ticket == 0 {
		return nil, nil
	}
	writtenBack := a.writtenBack
	f, err := l.BeginFlush()
	if err == nil {
		f.journal, f.ticket, a.writtenBack = j, ticket, writtenBack
	}
	return f, err
}

// leaveJournal makes the active segment durable on its own, and invalidates its entries.
func (l *Log) leaveJournal() error {
	if l.journaled.guard == "" {
		return nil
	}
	err := l.syncs.do(l.active().file().Sync)
	if err == nil {
		err = logfile.RemoveIfThere(l.fsys, filepath.Join(l.dir, l.journaled.guard))
	}
	if err == nil {
		err = l.fsys.SyncDir(l.dir)
	}
	if err != nil {
		return l.poison("leave the journal", err)
	}
	l.journaled = journaled{}
	return nil
}
