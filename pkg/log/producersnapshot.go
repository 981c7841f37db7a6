package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sort"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// writeSnapshot writes the state as the one before offset o, unless it is written already. It is durable with the
// next flush.
func (p *Producers) writeSnapshot(o ident.Offset) error {
	if !p.noteSnapshot(o) {
		return nil
	}
	return vfs.WriteFile(p.fsys, p.path(o), p.encode(), false)
}

// noteSnapshot says whether the state before offset o is yet to be written, and counts it as written.
func (p *Producers) noteSnapshot(o ident.Offset) bool {
	if n := len(p.snapshots); n > 0 && p.snapshots[n-1] >= o {
		return false
	}
	p.snapshots, p.unsynced = append(p.snapshots, o), append(p.unsynced, o)
	return true
}

func (p *Producers) path(o ident.Offset) string {
	return filepath.Join(p.dir, fileName(o, snapshotSuffix))
}

// snapshotFile returns a snapshot's content. A missing or corrupt file is not intact, but no error.
func (p *Producers) snapshotFile(o ident.Offset) (data []byte, intact bool, err error) {
	data, err = vfs.ReadFile(p.fsys, p.path(o))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, false, err
	}
	return data, checkProducerSnapshot(data) == nil, nil
}

func (p *Producers) readSnapshot(o ident.Offset) error {
	data, err := vfs.ReadFile(p.fsys, p.path(o))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	if err != nil {
		return err
	}
	if err := p.decode(data); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrCorrupt, p.path(o), err)
	}
	return nil
}

// removeSnapshotsAbove removes the snapshot files that speak of records at or beyond the end o.
func (l *Log) removeSnapshotsAbove(o ident.Offset) error {
	p := l.producers
	keep := sort.Search(len(p.snapshots), func(i int) bool { return p.snapshots[i] > o })
	for i := len(p.snapshots) - 1; i >= keep; i-- {
		if err := removeIfThere(p.fsys, p.path(p.snapshots[i])); err != nil {
			return err
		}
		p.snapshots = p.snapshots[:i]
	}
	return nil
}

// removeSnapshotsBelow removes the snapshot files below an offset, except the newest.
func (l *Log) removeSnapshotsBelow(o ident.Offset) error {
	p := l.producers
	for len(p.snapshots) > 1 && p.snapshots[0] < o {
		if err := removeIfThere(p.fsys, p.path(p.snapshots[0])); err != nil {
			return err
		}
		p.snapshots = p.snapshots[1:]
	}
	return nil
}

// removeStraySnapshots removes those that are neither at the start of a segment nor the newest: each clean
// shutdown leaves one.
func (l *Log) removeStraySnapshots() error {
	p := l.producers
	var kept []ident.Offset
	for i, o := range p.snapshots {
		_, found := slices.BinarySearchFunc(l.segments, o, func(s *segment, o ident.Offset) int { return int(s.base - o) })
		if found || i == len(p.snapshots)-1 {
			kept = append(kept, o)
			continue
		}
		if err := removeIfThere(p.fsys, p.path(o)); err != nil {
			return err
		}
	}
	p.snapshots = kept
	return nil
}
