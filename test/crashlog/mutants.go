package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// mutant is a log or an owner with one mistake in it. A proof that lets one live proves nothing.
type mutant struct {
	name, mistake string
	owner         ownerMistake

	// A disk that lies: these calls succeed and do nothing.
	dropSync    func(path string) bool
	dropSyncDir func(path string) bool
	// afterTruncate drops a sync that directly follows a truncation of the file.
	afterTruncate bool

	// A change of the source: in file, the one place where from stands is built as to.
	file, from, to string
}

// ownerMistake is one that the owner of the logs makes.
type ownerMistake int

const (
	markLeftDuringLoad ownerMistake = iota + 1
	markBeforeClose
	recoveryPointBeforeSync
	pointOutlivesTruncation
)

func (m *mutant) is(mistake ownerMistake) bool { return m != nil && m.owner == mistake }

func hasSuffix(suffix string) func(string) bool {
	return func(path string) bool { return strings.HasSuffix(path, suffix) }
}

func isDir(want bool) func(string) bool {
	return func(path string) bool { return (filepath.Clean(path) == dataDir) == want }
}

var mutants = []*mutant{
	{name: "no-sync", mistake: "segments are never synced", dropSync: hasSuffix(".log")},
	{name: "no-partition-dir-sync", mistake: "a partition's directory is never synced", dropSyncDir: isDir(false)},
	{name: "no-data-dir-sync", mistake: "the data directory is never synced, not after the mark of a clean shutdown was removed either", dropSyncDir: isDir(true)},
	{name: "epochs-renamed-unsynced", mistake: "leader epochs are renamed into place before they are synced", dropSync: hasSuffix("leader-epoch-checkpoint.tmp")},
	{name: "checkpoints-renamed-unsynced", mistake: "offset checkpoints are renamed into place before they are synced", dropSync: hasSuffix("-offset-checkpoint.tmp")},
	{name: "truncation-not-synced", mistake: "a truncated segment is not synced", afterTruncate: true},
	{name: "cleaned-renamed-unsynced", mistake: "a compacted segment takes the place of the old ones before it is synced", dropSync: hasSuffix(".log.cleaned")},
	{name: "aborts-not-synced", mistake: "abort indexes are never synced", dropSync: hasSuffix(".txnindex")},
	{name: "journal-not-synced", mistake: "the flush journal is never synced", dropSync: func(path string) bool { return strings.Contains(path, "flush-journal") }},
	{name: "recovery-point-before-sync", mistake: "the recovery point is written before the data below it is synced", owner: recoveryPointBeforeSync},
	{name: "point-outlives-truncation", mistake: "the recovery point is not lowered before the log is truncated", owner: pointOutlivesTruncation},
	{name: "start-before-flush", mistake: "a log start is written down before a flush has covered it",
		file: "test/crashlog/owner.go", from: "l.DurableStartOffset()", to: "l.StartOffset()"},
	{name: "mark-left-during-load", mistake: "the mark of a clean shutdown stays until the logs are loaded (KAFKA-10471)", owner: markLeftDuringLoad},
	{name: "mark-before-close", mistake: "the mark of a clean shutdown is written before the logs are closed", owner: markBeforeClose},

	{name: "mark-removal-not-synced", mistake: "the mark of a clean shutdown is removed without a sync of its directory",
		file: "internal/storage/log/datadir.go", from: "if err := fsys.SyncDir(dataDir); err != nil {", to: "if err := error(nil); err != nil {"},
	{name: "checksum-not-checked", mistake: "recovery does not look at checksums",
		file: "internal/storage/log/check.go", from: "return batch.CheckCRC(crc, h), nil", to: "return nil, nil"},
	{name: "index-trusted", mistake: "index entries are followed without a look at the batch they lead to",
		file: "internal/storage/log/lookup.go", from: "if indexed && (err != nil || h.BaseOffset > o) {", to: "if indexed && false {"},
	{name: "time-index-trusted", mistake: "time entries are believed without a look at the batch that they are of",
		file: "internal/storage/log/timestamp.go", from: "if m.known && (m.wrong || !m.met) {", to: "if false {"},
	{name: "recovery-not-synced", mistake: "what recovery has found is called flushed without a sync",
		file: "internal/storage/log/recovery.go", from: "r.dirDirty = true\n\t\tr.remaining = stepFlush", to: ""},
	{name: "epochs-after-flush", mistake: "a flush tells of its offset without the leader epochs below it",
		file: "internal/storage/log/flush.go", from: "if f.epochs != nil && f.number > f.syncs.epochsOf {", to: "if false {"},
	{name: "sealed-not-flushed", mistake: "a flush syncs the last segment alone",
		file: "internal/storage/log/flush.go", from: "for _, h := range f.files {\n\t\tif err := h.file.Sync()", to: "for _, h := range f.files[max(0, len(f.files)-1):] {\n\t\tif err := h.file.Sync()"},
	{name: "journal-entry-not-durable", mistake: "the flush journal's directory entry is not synced",
		file: "internal/storage/flushjournal/journal.go", from: "j.o.FS.SyncDir(j.o.Dir)", to: "error(nil)"},
	{name: "journal-reused-early", mistake: "a journal file is overwritten although its segments were not synced",
		file: "internal/storage/flushjournal/journal.go", from: "err = j.syncTargets(f.targets, 1)", to: "if erase { err = j.syncTargets(f.targets, 1) }"},
	{name: "journal-erased-early", mistake: "a journal file is erased before its segments are synced",
		file: "internal/storage/flushjournal/journal.go", from: "err = j.syncTargets(f.targets, 1)", to: "if erase { _ = f.erase() }; err = j.syncTargets(f.targets, 1)"},
	{name: "replay-not-synced", mistake: "the journal is removed although the replayed bytes were not synced",
		file: "internal/storage/flushjournal/replay.go", from: "j.syncTargets(r.written,", to: "j.syncTargets(nil,"},
	{name: "replay-ignores-guard", mistake: "journal entries are replayed after a truncation has voided them",
		file: "internal/storage/flushjournal/replay.go", from: "to.guard)); err != nil", to: "to.guard)); false"},
	{name: "replay-ignores-checksum", mistake: "torn journal entries are replayed",
		file: "internal/storage/flushjournal/entry.go", from: "binary.BigEndian.Uint32(entry) != crc32.Update(salt, castagnoli, entry[4:])", to: "salt != salt+0"},
	{name: "guard-removed-unsynced", mistake: "a log leaves the journal without syncing its segment",
		file: "internal/storage/log/journal.go", from: "fl.syncs.do(fl.active().file().Sync)", to: "error(nil)"},
	{name: "torn-tail-left", mistake: "what a crash has torn stays in the file behind the log's end",
		file: "internal/storage/log/recoverscan.go", from: "if err := s.file().Truncate(d.pos); err != nil {", to: "if err := error(nil); err != nil {"},
	{name: "snapshots-outlive-truncation", mistake: "producer snapshots beyond the end stay after a truncation",
		file: "internal/storage/log/truncate.go", from: "if err := l.producers.RemoveSnapshotsAbove(end); err != nil {", to: "if err := error(nil); err != nil {"},
	{name: "epochs-outlive-truncation", mistake: "leader epochs beyond the end stay after a truncation",
		file: "internal/storage/log/truncate.go", from: "	l.epochs.TruncateFromEnd(end)\n", to: ""},
	{name: "forgotten-epochs", mistake: "leader epochs that were forgotten with a start that a crash takes back stay forgotten",
		file: "internal/storage/log/recovery.go", from: "if _, ok := r.epochs.EpochAt(r.start); !ok && r.start < end {", to: "if false {"},
	{name: "start-believed", mistake: "a log start is believed whatever the files say",
		file: "internal/storage/log/trust.go", from: "if checkpointed <= first || r.cfg.StopOnCorruption {", to: "if true {"},
	{name: "gaps-not-noted", mistake: "a follower does not note that its log has gaps before it writes one",
		file: "internal/storage/log/follower.go", from: "if err := l.gaps.record(); err != nil {", to: "if err := error(nil); err != nil {"},
	{name: "snapshot-is-all", mistake: "only a producer's last batch is known after a restart",
		file: "internal/storage/log/internal/producerstate/format.go", from: "s.remember(earlier)", to: "s.complete = true"},
	{name: "last-of-key-removed", mistake: "compaction removes the last record of a key too",
		file: "internal/storage/log/cleanfilter.go", from: "latest > r.Offset {", to: "latest >= r.Offset {"},
	{name: "producer-end-removed", mistake: "compaction keeps only a producer's last batches, although they may be unflushed",
		file: "internal/storage/log/internal/producerstate/retention.go", from: "slices.Contains(b.noted, last) || unsure && last < r.dirtyFrom", to: "unsure && false"},
	{name: "aborted-key-counts", mistake: "compaction lets an aborted record replace a committed one",
		file: "internal/storage/log/internal/abortindex/search.go", from: "if !h.IsTransactional() {\n\t\treturn false", to: "if true {\n\t\treturn false"},
	{name: "commits-unsettled", mistake: "compaction leaves committed batches transactional",
		file: "internal/storage/log/cleantransactions.go", from: "if kept == nil || err != nil {\n\t\treturn nil, err", to: "if true {\n\t\treturn kept, err"},
	{name: "aborts-outlive-truncation", mistake: "abort index entries beyond the end stay after a truncation",
		file: "internal/storage/log/truncate.go", from: "if err := last.aborts.Truncate(end); err != nil {", to: "if err := error(nil); err != nil {"},
}

func mutantNamed(name string) *mutant {
	for _, m := range mutants {
		if m.name == name {
			return m
		}
	}
	return nil
}

// disk is the disk as the mutant sees it.
func (m *mutant) disk(mem *vfs.Mem) vfs.FS {
	if m == nil || m.dropSync == nil && m.dropSyncDir == nil && !m.afterTruncate {
		return mem
	}
	return &lyingFS{mem, m}
}

type lyingFS struct {
	vfs.FS
	m *mutant
}

type lyingFile struct {
	vfs.File
	m         *mutant
	truncated bool
}

func (f *lyingFS) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	file, err := f.FS.OpenFile(name, flag, perm)
	if err != nil || flag&(os.O_WRONLY|os.O_RDWR) == 0 {
		return file, err
	}
	return &lyingFile{File: file, m: f.m}, nil
}

func (f *lyingFS) SyncDir(name string) error {
	if f.m.dropSyncDir != nil && f.m.dropSyncDir(name) {
		return nil
	}
	return f.FS.SyncDir(name)
}

func (f *lyingFile) Truncate(size int64) error {
	f.truncated = true
	return f.File.Truncate(size)
}

func (f *lyingFile) WriteAt(p []byte, off int64) (int, error) {
	f.truncated = false
	return f.File.WriteAt(p, off)
}

func (f *lyingFile) Sync() error {
	truncated := f.truncated
	f.truncated = false
	if f.m.afterTruncate && truncated || f.m.dropSync != nil && f.m.dropSync(f.Name()) {
		return nil
	}
	return f.File.Sync()
}
