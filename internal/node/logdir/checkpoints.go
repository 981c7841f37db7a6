package logdir

import (
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"sync"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Checkpoints caches the 4 offset checkpoint files of a data directory. Partitions that are never opened keep their entries.
// It is safe for concurrent use.
type Checkpoints struct {
	fs  vfs.FS
	dir string

	mu    sync.Mutex
	files map[string]map[log.TopicIndex]ident.Offset
	dirty map[string]bool // differs from the file
	// forgotten are the partitions that were dropped and that the file may still name, with the drop that was the last.
	forgotten map[string]map[log.TopicIndex]int
	drops     int
	// writtenStarts is the content of the log start file after its last write.
	writtenStarts map[log.TopicIndex]ident.Offset

	writing sync.Mutex // one write at a time; never taken under mu
}

// CheckpointFiles lists the checkpoint files in the order in which they are written.
var CheckpointFiles = []string{
	log.CleanerCheckpointFile, log.RecoveryPointCheckpointFile, log.LogStartCheckpointFile, log.HighWatermarkCheckpointFile,
}

// LoadCheckpoints reads the checkpoint files. A corrupt file is logged and treated as missing: a log without a recovery point is
// scanned in full, and one without a high watermark uses its log start offset. On error, the store holds what could be
// read.
func LoadCheckpoints(fsys vfs.FS, dir string, logger *slog.Logger) (*Checkpoints, error) {
	c := &Checkpoints{
		fs: fsys, dir: dir,
		files: map[string]map[log.TopicIndex]ident.Offset{}, dirty: map[string]bool{},
		forgotten: map[string]map[log.TopicIndex]int{},
	}
	var failed error
	for _, name := range CheckpointFiles {
		offsets, err := log.ReadOffsetCheckpoint(fsys, dir, name)
		switch {
		case errors.Is(err, log.ErrCorrupt):
			logger.Warn("ignoring a corrupt checkpoint file", "dir", dir, "error", err)
			offsets, c.dirty[name] = map[log.TopicIndex]ident.Offset{}, true
		case err != nil:
			offsets, failed = map[log.TopicIndex]ident.Offset{}, errors.Join(failed, err)
		}
		c.files[name], c.forgotten[name] = offsets, map[log.TopicIndex]int{}
	}
	_, err := fsys.Stat(filepath.Join(dir, log.LogStartCheckpointFile))
	if c.dirty[log.LogStartCheckpointFile] || errors.Is(err, fs.ErrNotExist) {
		c.recoverLogStarts()
	}
	c.writtenStarts = maps.Clone(c.files[log.LogStartCheckpointFile])
	return c, failed
}

// recoverLogStarts keeps deleted records from returning after the loss of the log start file. A log's first leader
// epoch begins at its start, and is flushed before that start is checkpointed. This cannot wait until each log is
// opened, because the next write of the file would record a start of 0 for the logs that are still closed.
func (c *Checkpoints) recoverLogStarts() {
	for p := range c.Partitions() {
		epochs, err := log.ReadEpochCheckpoint(c.fs, filepath.Join(c.dir, log.DirName(p.Topic, p.Index)))
		if err != nil || epochs == nil {
			continue // opening the log reports it
		}
		if entries := epochs.Entries(); len(entries) > 0 && entries[0].Start > 0 {
			c.SetLogStart(p.Topic, p.Index, entries[0].Start)
		}
	}
}

func (c *Checkpoints) get(file, topic string, index int32) ident.Offset {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.files[file][log.TopicIndex{Topic: topic, Index: index}]
}

// HighWatermark returns a partition's checkpointed high watermark, or 0.
func (c *Checkpoints) HighWatermark(topic string, index int32) ident.Offset {
	return c.get(log.HighWatermarkCheckpointFile, topic, index)
}

// RecoveryPoint returns a partition's recovery point, or 0.
func (c *Checkpoints) RecoveryPoint(topic string, index int32) ident.Offset {
	return c.get(log.RecoveryPointCheckpointFile, topic, index)
}

// LookupRecoveryPoint also reports whether the partition has a recovery point.
func (c *Checkpoints) LookupRecoveryPoint(topic string, index int32) (ident.Offset, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	o, ok := c.files[log.RecoveryPointCheckpointFile][log.TopicIndex{Topic: topic, Index: index}]
	return o, ok
}

// LogStart returns a partition's checkpointed log start offset, or 0.
func (c *Checkpoints) LogStart(topic string, index int32) ident.Offset {
	return c.get(log.LogStartCheckpointFile, topic, index)
}

// WrittenLogStart returns the log start offset that a restart would read, or 0.
func (c *Checkpoints) WrittenLogStart(topic string, index int32) ident.Offset {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writtenStarts[log.TopicIndex{Topic: topic, Index: index}]
}

// CleanOffset returns the offset up to which a partition is compacted, or 0.
func (c *Checkpoints) CleanOffset(topic string, index int32) ident.Offset {
	return c.get(log.CleanerCheckpointFile, topic, index)
}

// RaiseRecoveryPoint raises the recovery point of a missing log to its high watermark and returns it. The log held at
// least these records, flushed or not.
func (c *Checkpoints) RaiseRecoveryPoint(topic string, index int32) ident.Offset {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := log.TopicIndex{Topic: topic, Index: index}
	point := max(c.files[log.RecoveryPointCheckpointFile][key], c.files[log.HighWatermarkCheckpointFile][key])
	if point > 0 {
		c.set(log.RecoveryPointCheckpointFile, topic, index, point)
	}
	return point
}

// Partitions returns the partitions that appear in any checkpoint.
func (c *Checkpoints) Partitions() map[log.TopicIndex]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := map[log.TopicIndex]bool{}
	for _, name := range CheckpointFiles {
		for key := range c.files[name] {
			all[key] = true
		}
	}
	return all
}

// SetCleanOffset records the offset up to which a partition is compacted.
func (c *Checkpoints) SetCleanOffset(topic string, index int32, clean ident.Offset) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if clean > 0 {
		c.set(log.CleanerCheckpointFile, topic, index, clean)
		return
	}
	// As Kafka has only those that were compacted.
	key := log.TopicIndex{Topic: topic, Index: index}
	if _, ok := c.files[log.CleanerCheckpointFile][key]; ok {
		delete(c.files[log.CleanerCheckpointFile], key)
		c.dirty[log.CleanerCheckpointFile] = true
	}
}

// Remove drops a partition, so that a recreated topic does not inherit its offsets. The files may list it until
// SyncRemoval.
func (c *Checkpoints) Remove(topic string, index int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := log.TopicIndex{Topic: topic, Index: index}
	for _, name := range CheckpointFiles {
		if _, ok := c.files[name][key]; ok {
			delete(c.files[name], key)
			c.dirty[name] = true
			c.drops++
			c.forgotten[name][key] = c.drops
		}
	}
}

// SyncRemoval rewrites the files that still list a removed partition. It must precede the creation of a log with the
// same name, which after a crash would otherwise be truncated to the old log start offset.
func (c *Checkpoints) SyncRemoval(topic string, index int32) error {
	for _, name := range CheckpointFiles {
		c.mu.Lock()
		_, named := c.forgotten[name][log.TopicIndex{Topic: topic, Index: index}]
		c.mu.Unlock()
		if !named {
			continue
		}
		if err := c.WriteFile(name); err != nil {
			return err
		}
	}
	return nil
}

// Set records a partition's offsets for the next write.
func (c *Checkpoints) Set(topic string, index int32, highWatermark, recoveryPoint, logStart ident.Offset) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.set(log.HighWatermarkCheckpointFile, topic, index, highWatermark)
	c.set(log.RecoveryPointCheckpointFile, topic, index, recoveryPoint)
	c.set(log.LogStartCheckpointFile, topic, index, logStart)
}

// Lower durably lowers a partition's offsets before its log is truncated.
func (c *Checkpoints) Lower(topic string, index int32, recoveryPoint, logStart ident.Offset) error {
	for _, lowered := range []struct {
		file string
		to   ident.Offset
	}{
		{log.RecoveryPointCheckpointFile, recoveryPoint}, {log.CleanerCheckpointFile, recoveryPoint}, {log.LogStartCheckpointFile, logStart},
		{log.HighWatermarkCheckpointFile, recoveryPoint}, // a log that ends below it would count as one that lost records
	} {
		c.mu.Lock()
		higher := c.files[lowered.file][log.TopicIndex{Topic: topic, Index: index}] > lowered.to
		if higher {
			c.set(lowered.file, topic, index, lowered.to)
		}
		c.mu.Unlock()
		if !higher {
			continue
		}
		if err := c.WriteFile(lowered.file); err != nil {
			return err
		}
	}
	return nil
}

// SetLogStart records a partition's log start offset for the next write.
func (c *Checkpoints) SetLogStart(topic string, index int32, logStart ident.Offset) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.set(log.LogStartCheckpointFile, topic, index, logStart)
}

func (c *Checkpoints) set(file, topic string, index int32, o ident.Offset) {
	key := log.TopicIndex{Topic: topic, Index: index}
	if old, ok := c.files[file][key]; !ok || old != o {
		c.files[file][key] = o
		c.dirty[file] = true
	}
}

// Write writes the files that have changed.
func (c *Checkpoints) Write() error {
	for _, name := range CheckpointFiles {
		if err := c.WriteFile(name); err != nil {
			return err
		}
	}
	return nil
}

// WriteFile makes all earlier changes to one file durable. Concurrent callers share a write.
func (c *Checkpoints) WriteFile(name string) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.mu.Lock()
	if !c.dirty[name] {
		c.mu.Unlock()
		return nil
	}
	offsets, drops := maps.Clone(c.files[name]), c.drops
	c.dirty[name] = false
	c.mu.Unlock()
	err := log.WriteOffsetCheckpoint(c.fs, c.dir, name, offsets)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.dirty[name] = true
		return err
	}
	if name == log.LogStartCheckpointFile {
		c.writtenStarts = offsets
	}
	maps.DeleteFunc(c.forgotten[name], func(_ log.TopicIndex, drop int) bool { return drop <= drops })
	return nil
}

// MarkDirty makes the next Write write all files, as a clean shutdown requires.
func (c *Checkpoints) MarkDirty() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range CheckpointFiles {
		c.dirty[name] = true
	}
}
