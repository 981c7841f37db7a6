package logdir

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// LogEndsFile has a slot for each open log: the topic id, the partition index, the log end offset and a CRC-32. The checksum
// also covers the host's boot id, because the file is never synced.
const LogEndsFile = "log-ends"

const (
	slotIndexAt    = len(ident.UUID{})
	slotEndAt      = slotIndexAt + 4
	slotChecksumAt = slotEndAt + 8
	slotBytes      = slotChecksumAt + 4
)

// LogEnds records where each log ends, before its records are acknowledged. After a process crash, the checkpoints are
// seconds old, so only this tells a log that has lost its last file, or part of it, from one that never had those
// records. It is safe for concurrent use.
type LogEnds struct {
	file vfs.File
	seed uint32 // the checksum of the boot id

	mu sync.Mutex
	// previous has the slots of the previous process that no log has taken over yet.
	previous map[ident.TopicPartition]*LogEnd
	free     []int64
	size     int64
}

// LogEnd is the slot of one log, whose owner serializes the calls.
type LogEnd struct {
	ends     *LogEnds
	position int64 // -1 after Release
	end      ident.Offset
	slot     [slotBytes]byte
}

// OpenLogEnds opens or creates the file of a data directory. It keeps the slots from this boot if crashed is set.
// After an error, the result has no slots, and Slot must not be called.
func OpenLogEnds(fsys vfs.FS, dir, bootID string, crashed bool) (*LogEnds, error) {
	e := &LogEnds{seed: crc32.ChecksumIEEE([]byte(bootID)), previous: map[ident.TopicPartition]*LogEnd{}}
	path, flags := filepath.Join(dir, LogEndsFile), os.O_RDWR|os.O_CREATE|os.O_TRUNC
	var content []byte
	if crashed {
		var err error
		if content, err = vfs.ReadFile(fsys, path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return e, err
		}
		flags &^= os.O_TRUNC
	}
	file, err := fsys.OpenFile(path, flags, 0o644)
	if err != nil {
		return e, err
	}
	e.file = file
	e.load(content)
	return e, nil
}

func (e *LogEnds) load(content []byte) {
	for ; len(content) >= slotBytes; content = content[slotBytes:] {
		l := &LogEnd{ends: e, position: e.size, slot: [slotBytes]byte(content)}
		e.size += int64(slotBytes)
		if binary.BigEndian.Uint32(l.slot[slotChecksumAt:]) != l.checksum() {
			e.free = append(e.free, l.position)
			continue
		}
		l.end = ident.Offset(binary.BigEndian.Uint64(l.slot[slotEndAt:]))
		index := int32(binary.BigEndian.Uint32(l.slot[slotIndexAt:]))
		e.previous[ident.TopicPartition{Topic: ident.UUID(l.slot[:slotIndexAt]), Index: index}] = l
	}
}

// Slot returns the slot of a log that is being opened. It has the end that the previous process recorded, or else 0.
func (e *LogEnds) Slot(id ident.TopicPartition) *LogEnd {
	e.mu.Lock()
	defer e.mu.Unlock()
	if l := e.previous[id]; l != nil {
		delete(e.previous, id)
		return l
	}
	l := &LogEnd{ends: e, position: e.size}
	if last := len(e.free) - 1; last >= 0 {
		l.position, e.free = e.free[last], e.free[:last]
	} else {
		e.size += int64(slotBytes)
	}
	copy(l.slot[:], id.Topic[:])
	binary.BigEndian.PutUint32(l.slot[slotIndexAt:], uint32(id.Index))
	return l
}

// ReleaseUnclaimed frees the slots of the previous process whose replicas have left this broker. They would otherwise apply
// to new replicas of those partitions after another crash.
func (e *LogEnds) ReleaseUnclaimed() {
	e.mu.Lock()
	unclaimed := e.previous
	e.previous = nil
	e.mu.Unlock()
	for _, l := range unclaimed {
		_ = l.Release() // A failure takes the data directory offline.
	}
}

// Close closes the file.
func (e *LogEnds) Close() {
	if e.file != nil {
		_ = e.file.Close() // Nothing relies on its content after that.
	}
}

// Offset returns the recorded end.
func (l *LogEnd) Offset() ident.Offset { return l.end }

// Set records the log's end. It must follow an append, and precede a truncation.
func (l *LogEnd) Set(end ident.Offset) error {
	if end == l.end || l.position < 0 {
		return nil
	}
	l.end = end
	binary.BigEndian.PutUint64(l.slot[slotEndAt:], uint64(end))
	binary.BigEndian.PutUint32(l.slot[slotChecksumAt:], l.checksum())
	_, err := l.ends.file.WriteAt(l.slot[:], l.position)
	return err
}

// Release frees the slot of a log that is closed. Later calls of Set do nothing.
func (l *LogEnd) Release() error {
	// An invalid checksum keeps the next process from finding 2 slots for a log that is opened again.
	_, err := l.ends.file.WriteAt(make([]byte, slotBytes), l.position)
	l.ends.mu.Lock()
	defer l.ends.mu.Unlock()
	l.ends.free = append(l.ends.free, l.position)
	l.position = -1
	return err
}

func (l *LogEnd) checksum() uint32 {
	return crc32.Update(l.ends.seed, crc32.IEEETable, l.slot[:slotChecksumAt])
}
