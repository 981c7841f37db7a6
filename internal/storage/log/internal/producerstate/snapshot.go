package producerstate

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sort"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// SnapshotSuffix ends the name of a snapshot file.
const SnapshotSuffix = ".snapshot"

// Snapshots returns the offsets of the snapshots in order. The caller must not change them.
func (p *State) Snapshots() []ident.Offset { return p.snapshots }

// FoundSnapshot records a file of the directory. Offsets must rise.
func (p *State) FoundSnapshot(o ident.Offset) { p.snapshots = append(p.snapshots, o) }

// MarkUnsynced makes the next flush sync a snapshot.
func (p *State) MarkUnsynced(o ident.Offset) { p.unsynced = append(p.unsynced, o) }

// TakeUnsynced appends the paths of the unsynced snapshots to paths. The caller must sync them.
func (p *State) TakeUnsynced(paths []string) []string {
	for _, o := range p.unsynced {
		paths = append(paths, p.SnapshotPath(o))
	}
	p.unsynced = nil
	return paths
}

// InsertSnapshot durably writes an encoded state as the snapshot at an offset, which need not be the newest. The caller
// syncs the directory.
func (p *State) InsertSnapshot(at ident.Offset, data []byte) error {
	if i, listed := slices.BinarySearch(p.snapshots, at); !listed {
		p.snapshots = slices.Insert(p.snapshots, i, at)
	}
	return vfs.WriteFile(p.fsys, p.SnapshotPath(at), data, true)
}

// WriteSnapshot writes the state as the one before offset o, unless it is written already. It is durable with the
// next flush.
func (p *State) WriteSnapshot(o ident.Offset) error {
	if !p.NoteSnapshot(o) {
		return nil
	}
	return vfs.WriteFile(p.fsys, p.SnapshotPath(o), p.Encode(), false)
}

// NoteSnapshot reports whether the caller must write the state before offset o, and counts it as written.
func (p *State) NoteSnapshot(o ident.Offset) bool {
	if n := len(p.snapshots); n > 0 && p.snapshots[n-1] >= o {
		return false
	}
	p.snapshots = append(p.snapshots, o)
	p.MarkUnsynced(o)
	return true
}

// SnapshotPath returns the path of the snapshot at an offset.
func (p *State) SnapshotPath(o ident.Offset) string {
	return filepath.Join(p.dir, logfile.Name(o, SnapshotSuffix))
}

// SnapshotFile returns a snapshot's content. A missing or corrupt file is not intact, but no error.
func (p *State) SnapshotFile(o ident.Offset) (data []byte, intact bool, err error) {
	data, err = vfs.ReadFile(p.fsys, p.SnapshotPath(o))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, false, err
	}
	return data, checkSnapshot(data) == nil, nil
}

// ReadSnapshot loads the snapshot at an offset into an empty state.
func (p *State) ReadSnapshot(o ident.Offset) error {
	data, err := vfs.ReadFile(p.fsys, p.SnapshotPath(o))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %w", logfile.ErrCorrupt, err)
	}
	if err != nil {
		return err
	}
	if err := p.decode(data); err != nil {
		return fmt.Errorf("%w: %s: %w", logfile.ErrCorrupt, p.SnapshotPath(o), err)
	}
	for _, s := range p.transactions.open {
		if s.txnLast < 0 { // It is from EncodeOpen, and can extend to the snapshot.
			s.txnLast = o - 1
		}
	}
	return nil
}

// NewestSnapshot returns the offset of the newest snapshot, or 0. The log once ended there. Closing a log writes one.
func (p *State) NewestSnapshot() ident.Offset {
	if n := len(p.snapshots); n > 0 {
		return p.snapshots[n-1]
	}
	return 0
}

// RemoveSnapshotsAbove removes the snapshots that cover records at or after offset o.
func (p *State) RemoveSnapshotsAbove(o ident.Offset) error {
	keep := sort.Search(len(p.snapshots), func(i int) bool { return p.snapshots[i] > o })
	for i := len(p.snapshots) - 1; i >= keep; i-- {
		if err := logfile.RemoveIfThere(p.fsys, p.SnapshotPath(p.snapshots[i])); err != nil {
			return err
		}
		p.snapshots = p.snapshots[:i]
	}
	return nil
}

// RemoveSnapshotsBelow removes the snapshot files below an offset, except the newest.
func (p *State) RemoveSnapshotsBelow(o ident.Offset) error {
	for len(p.snapshots) > 1 && p.snapshots[0] < o {
		if err := logfile.RemoveIfThere(p.fsys, p.SnapshotPath(p.snapshots[0])); err != nil {
			return err
		}
		p.snapshots = p.snapshots[1:]
	}
	return nil
}

// RemoveStraySnapshots removes those that are neither at the start of a segment nor the newest: each clean
// shutdown leaves one.
func (p *State) RemoveStraySnapshots(isBase func(ident.Offset) bool) error {
	var kept []ident.Offset
	for i, o := range p.snapshots {
		if isBase(o) || i == len(p.snapshots)-1 {
			kept = append(kept, o)
			continue
		}
		if err := logfile.RemoveIfThere(p.fsys, p.SnapshotPath(o)); err != nil {
			return err
		}
	}
	p.snapshots = kept
	return nil
}
