package log

import (
	"errors"
	"io/fs"
)

// isExpired reports whether all records of segment i are older than ms. As in Kafka, a segment without timestamps
// ages from its last modification. If that is unknown or the segment is corrupt, it expires with the next segment
// that has a timestamp. Without such a segment, a corrupt one ages from its last modification too.
func (rt *retention) isExpired(i int, nowMs, ms int64) (bool, error) {
	if ms < 0 {
		return false, nil
	}
	// Kafka's cleaner may leave a segment empty. One whose records are missing is not: deleting it would move the log
	// start past records that other replicas still retain.
	if s := rt.segments[i]; s.size == 0 && len(s.damage()) == 0 {
		return true, nil
	}
	s, cutoffMs := rt.segments[i], nowMs-ms-1
	newest, err := rt.newestRecord(s, cutoffMs)
	if err != nil || newest > cutoffMs {
		return false, err
	}
	// Missing and corrupt records may be younger than the others.
	truncated, corrupt := s.next < rt.endOf(i), len(s.damage()) > 0
	if newest >= 0 && !truncated && !s.corruptBetween(rt.start, s.next) {
		return true, nil
	}
	modified, err := rt.modifiedMs(s)
	if err != nil {
		return false, err
	}
	if !corrupt {
		if records, err := s.hasRecords(); err != nil || !records {
			return !records, s.readError(err)
		}
	}
	if corrupt || modified < 0 {
		for _, later := range rt.segments[i+1:] {
			if newest, err := rt.newestRecord(later, cutoffMs); err != nil || newest >= 0 {
				return err == nil && newest <= cutoffMs, err
			}
		}
	}
	return modified >= 0 && modified <= cutoffMs && (!corrupt || !truncated), nil
}

// modifiedMs returns the latest time at which a segment's file may have been modified, or -1 if that is unknown.
func (rt *retention) modifiedMs(s *segment) (int64, error) {
	switch info, err := rt.fsys.Stat(s.path(logSuffix)); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return -1, s.readError(err)
	case info.ModTime().IsZero():
	case rt.cfg.HostClockError != nil:
		return info.ModTime().Add(rt.cfg.HostClockError()).UnixMilli(), nil
	default:
		return info.ModTime().UnixMilli(), nil
	}
	return -1, nil
}
