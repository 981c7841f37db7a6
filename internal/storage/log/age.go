package log

import (
	"errors"
	"io/fs"

	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// VerifyTimestamps reads record timestamps, starting with the segment that holds offset from, until it finds one after
// cutoffMs. With Config.VerifyTimestampsApart, the owner calls it before it applies retention.ms or
// min.compaction.lag.ms. Like Read it needs no lock. If job, which may be nil, ends early, the next call resumes.
func (l *Log) VerifyTimestamps(from ident.Offset, cutoffMs int64, job *compression.Job) error {
	return l.onView(func(v *view) error {
		for i := v.find(from); i < v.count(); i++ {
			s := v.at(i)
			if err := s.verifyUntil(cutoffMs, job); err != nil {
				return s.readError(err)
			}
			if s.next > v.start && s.times.verified().largest > cutoffMs {
				break
			}
		}
		return nil
	})
}

// isExpired reports whether all records of segment i are older than ms. As in Kafka, a segment without timestamps
// ages from its last modification. If that is unknown or the segment is corrupt, it expires with the next segment
// that has a timestamp. Without such a segment, a corrupt one ages from its last modification too.
func (l *Log) isExpired(i int, nowMs, ms int64) (bool, error) {
	if ms < 0 {
		return false, nil
	}
	// Kafka's cleaner may leave a segment empty. One whose records are missing is not: deleting it would move the log
	// start past records that other replicas still retain.
	if s := l.segments[i]; s.size == 0 && len(s.damage()) == 0 {
		return true, nil
	}
	s, cutoffMs := l.segments[i], nowMs-ms-1
	newest, err := l.newestRecord(s, cutoffMs)
	if err != nil || newest > cutoffMs {
		return false, err
	}
	// Missing and corrupt records may be younger than the others.
	truncated, corrupt := s.next < l.endOf(i), len(s.damage()) > 0
	if newest >= 0 && !truncated && !s.corruptBetween(l.start, s.next) {
		return true, nil
	}
	modified, err := l.modifiedMs(s)
	if err != nil {
		return false, err
	}
	if !corrupt {
		if records, err := s.hasRecords(); err != nil || !records {
			return !records, s.readError(err)
		}
	}
	if corrupt || modified < 0 {
		for _, later := range l.segments[i+1:] {
			if newest, err := l.newestRecord(later, cutoffMs); err != nil || newest >= 0 {
				return err == nil && newest <= cutoffMs, err
			}
		}
	}
	return modified >= 0 && modified <= cutoffMs && (!corrupt || !truncated), nil
}

// modifiedMs returns when a segment's file was last modified, or -1 if that is unknown.
func (l *Log) modifiedMs(s *segment) (int64, error) {
	switch info, err := l.fsys.Stat(s.path(logSuffix)); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return -1, s.readError(err)
	case !info.ModTime().IsZero():
		return info.ModTime().UnixMilli(), nil
	}
	return -1, nil
}
