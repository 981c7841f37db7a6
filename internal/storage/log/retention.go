package log

import (
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Limits are the retention limits. A negative value means no limit.
type Limits struct {
	Ms    int64 // age of the youngest record of a segment (retention.ms)
	Bytes int64 // size of the log (retention.bytes)
}

// SetStartOffset advances the log start to o, and removes the segments that lie entirely below it. It ignores an offset
// below the current start, and returns ErrOffsetOutOfRange for one beyond the end. The owner must write
// log-start-offset-checkpoint.
func (l *Log) SetStartOffset(o ident.Offset) error {
	switch {
	case l.err != nil:
		return l.err
	case o > l.active().next:
		return fmt.Errorf("log %s: %w: start offset %d beyond the end %d",
			l.dir, ErrOffsetOutOfRange, o, l.active().next)
	case o <= l.start:
		return nil
	}
	gone := 0
	for gone < len(l.segments)-1 && l.endOf(gone) <= o {
		gone++
	}
	if err := l.dropFirst(gone, o); err != nil {
		return err
	}
	return l.corruption.saveTrimmed()
}

// DeleteOldSegments removes the oldest segments that exceed a limit, and advances the log start. It keeps those with
// records at or above upTo, the high watermark, which followers may still need (KAFKA-5634). The active segment is
// sealed and removed too if all its records have expired. It returns the number and size of the removed segments. nowMs
// is in ms since 1970.
func (l *Log) DeleteOldSegments(nowMs int64, limits Limits, upTo ident.Offset) (segments int, bytes int64, err error) {
	segments, bytes, err = l.oldSegments(nowMs, limits, upTo, l.isExpired)
	if err != nil || segments == 0 {
		return 0, 0, err
	}
	if segments == len(l.segments) {
		if err := l.roll(); err != nil {
			return 0, 0, err
		}
	}
	if err := l.dropFirst(segments, max(l.start, l.segments[segments].base)); err != nil {
		return 0, 0, err
	}
	return segments, bytes, l.corruption.saveTrimmed()
}

// RetentionEnd returns where the log would start after DeleteOldSegments. It belongs to the owner.
func (l *Log) RetentionEnd(nowMs int64, limits Limits, upTo ident.Offset) (ident.Offset, error) {
	return l.endOfOldSegments(nowMs, limits, upTo, l.isExpired)
}

// EvictionEnd is RetentionEnd for records that have a copy elsewhere. A segment also expires by the time of its last
// write, so that a timestamp in the future does not keep it and all later ones.
func (l *Log) EvictionEnd(nowMs int64, limits Limits, upTo ident.Offset) (ident.Offset, error) {
	return l.endOfOldSegments(nowMs, limits, upTo, func(i int, nowMs, ms int64) (bool, error) {
		if expired, err := l.isExpired(i, nowMs, ms); expired || err != nil || ms < 0 {
			return expired, err
		}
		modified, err := l.modifiedMs(l.segments[i])
		return modified >= 0 && nowMs-modified > ms, err
	})
}

// expiry reports whether segment i is older than ms.
type expiry func(i int, nowMs, ms int64) (bool, error)

func (l *Log) endOfOldSegments(nowMs int64, limits Limits, upTo ident.Offset, isExpired expiry) (ident.Offset, error) {
	segments, _, err := l.oldSegments(nowMs, limits, upTo, isExpired)
	if segments == 0 {
		return l.start, err
	}
	return max(l.start, l.endOf(segments-1)), nil
}

// oldSegments counts the segments that DeleteOldSegments removes.
func (l *Log) oldSegments(
	nowMs int64, limits Limits, upTo ident.Offset, isExpired expiry,
) (segments int, bytes int64, err error) {
	if l.err != nil {
		return 0, 0, l.err
	}
	size := l.Size()
	for segments < len(l.segments) {
		s := l.segments[segments]
		if s == l.active() && s.size == 0 || l.endOf(segments) > upTo {
			break
		}
		expired, err := isExpired(segments, nowMs, limits.Ms)
		if err != nil {
			return 0, 0, err
		}
		// A segment can lie below the start if it was still active when the start reached its end.
		belowStart := l.endOf(segments) <= l.start && s != l.active()
		if !expired && !belowStart && (limits.Bytes < 0 || size-s.size < limits.Bytes) {
			break
		}
		size -= s.size
		bytes += s.size
		segments++
	}
	return segments, bytes, nil
}

// dropFirst sets the log start and removes the first n segments, the oldest first, so that a crash leaves a log without
// gaps.
func (l *Log) dropFirst(n int, start ident.Offset) error {
	if n > 0 {
		// This can flush, and a flush must not make the new start durable while the segments below it exist.
		if err := l.secureSnapshot(l.segments[n].base); err != nil {
			return err
		}
	}
	l.start = start
	if l.epochs.TruncateFromStart(start) {
		l.epochsChanged()
	}
	gone := slices.Clone(l.segments[:n])
	l.dirDirty = l.dirDirty || n > 0
	clear(l.segments[:n])
	l.segments = l.segments[n:]
	l.publishDrop(n)
	for _, s := range gone {
		if err := l.deletions.add(s); err != nil {
			return l.poison("remove segment", err)
		}
	}
	if err := l.producers.RemoveSnapshotsBelow(l.segments[0].base); err != nil {
		return l.poison("remove producer snapshot", err)
	}
	return l.settle()
}
