package log

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
)

// quarantineSuffix marks a segment that is no longer part of the log, and is kept until the log is intact. Apache Kafka
// ignores such files.
const quarantineSuffix = ".quarantine"

// quarantine renames the segment's file, with a number if the name is taken. It removes the indexes, which can be
// rebuilt.
func (s *segment) quarantine() error {
	name := s.path(logSuffix + quarantineSuffix)
	for n := 1; ; n++ {
		if _, err := s.fsys.Stat(name); errors.Is(err, fs.ErrNotExist) {
			break
		} else if err != nil {
			return err
		}
		name = s.path(logSuffix) + "." + strconv.Itoa(n) + quarantineSuffix
	}
	if err := renameIfThere(s.fsys, s.path(logSuffix), name); err != nil {
		return err
	}
	for _, suffix := range indexSuffixes {
		if err := logfile.RemoveIfThere(s.fsys, s.path(suffix)); err != nil {
			return err
		}
	}
	return nil
}

func (cr *corruption) removeQuarantined() error {
	return cr.eachQuarantined(func(name string, _ int64) error { return logfile.RemoveIfThere(cr.fsys, name) })
}

func (cr *corruption) eachQuarantined(visit func(name string, bytes int64) error) error {
	entries, err := cr.fsys.ReadDir(cr.dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), quarantineSuffix) {
			continue
		}
		name := filepath.Join(cr.dir, e.Name())
		info, err := cr.fsys.Stat(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if err := visit(name, info.Size()); err != nil {
			return err
		}
	}
	return nil
}
