package log

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/pkg/ident"
)

// quarantineSuffix marks the segments that were removed from a corrupt log, and are kept until it is re-replicated.
// Apache Kafka ignores such files.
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

// endReReplication deletes the quarantined files, and returns their size.
func (cr *corruption) endReReplication() (bytes int64, err error) {
	if cr.err != nil {
		return 0, cr.err
	}
	if cr.toReplicate == nil {
		return 0, nil
	}
	bytes, err = cr.removeQuarantined()
	if err != nil {
		return bytes, cr.poison("remove quarantined segment", err)
	}
	cr.toReplicate = nil
	return bytes, cr.save()
}

// intactPrefix returns the number of segments before the first corrupt one, and where they end.
func (cr *corruption) intactPrefix() (keep int, end ident.Offset) {
	ranges := cr.corruptRanges()
	for keep < len(cr.segments) && cr.segments[keep].next <= ranges[0].From && !cr.segments[keep].hasCorruptBytes() {
		keep++
	}
	for keep > 0 && cr.segments[keep-1].size == 0 {
		keep-- // that segment has no records
	}
	if keep == 0 || cr.segments[keep-1].next < cr.start {
		return 0, cr.start
	}
	return keep, cr.segments[keep-1].next
}

func (cr *corruption) removeQuarantined() (int64, error) {
	total := int64(0)
	err := cr.eachQuarantined(func(name string, bytes int64) error {
		total += bytes
		return logfile.RemoveIfThere(cr.fsys, name)
	})
	if err == nil {
		err = cr.fsys.SyncDir(cr.dir)
	}
	return total, err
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
