package log

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// markKind selects one of a log's marks.
type markKind uint8

const (
	// startMark has the last log start that was decided.
	startMark markKind = iota
	// contiguousMark has the offset above which each segment of a compacted log begins where the previous one ends.
	contiguousMark
	// skippedMark has the first corrupt offset that the producer state and the abort indexes were derived without.
	skippedMark
	// splicedMark has the first offset of a repair's copy until the producer state and the abort indexes include it.
	splicedMark
	// guessedMark has the offset from which the leader epochs of corrupt records are unknown, because their file was
	// lost or outdated.
	guessedMark
)

// markSuffixes end the names of the marks. Apache Kafka and earlier releases remove such files as leftovers, so a mark
// never survives a program that would not maintain it.
var markSuffixes = [...]string{
	startMark:      ".start" + deletedSuffix,
	contiguousMark: ".contiguous" + deletedSuffix,
	skippedMark:    ".skipped" + deletedSuffix,
	splicedMark:    ".spliced" + deletedSuffix,
	guessedMark:    ".guessed" + deletedSuffix,
}

// IsMark reports whether a file in a log's directory is an empty one whose name records an offset.
func IsMark(name string) bool {
	return slices.ContainsFunc(markSuffixes[:], func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// offsetMark stores one offset in the name of an empty file. It has no content that could be torn or corrupt, and a
// full disk can still rename it. It needs no sync either: a crash keeps a prefix of a directory's operations, so the mark
// survives whenever a later change of the directory does.
type offsetMark struct {
	log    *store
	kind   markKind
	exists bool
	offset ident.Offset // 0 unless it exists
}

func (m *offsetMark) path(o ident.Offset) string {
	return filepath.Join(m.log.dir, logfile.Name(o, markSuffixes[m.kind]))
}

// load takes the mark from the sorted names of its directory, and removes any lower one.
func (m *offsetMark) load(names []string) error {
	for _, name := range names {
		o, ok := parseFileName(name, markSuffixes[m.kind])
		if !ok {
			continue
		}
		if err := m.clear(); err != nil {
			return err
		}
		m.exists = true
		m.offset = o
	}
	return nil
}

// set moves the mark. It creates the file if there is none, or if that has disappeared.
func (m *offsetMark) set(o ident.Offset) error {
	if m.exists && m.offset == o {
		return nil
	}
	err := fs.ErrNotExist
	if m.exists {
		err = m.log.fsys.Rename(m.path(m.offset), m.path(o))
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = vfs.WriteFile(m.log.fsys, m.path(o), nil, false)
	}
	if err != nil {
		return err
	}
	m.exists = true
	m.offset = o
	return nil
}

func (m *offsetMark) clear() error {
	if !m.exists {
		return nil
	}
	if err := logfile.RemoveIfThere(m.log.fsys, m.path(m.offset)); err != nil {
		return err
	}
	m.exists = false
	m.offset = 0
	return nil
}
