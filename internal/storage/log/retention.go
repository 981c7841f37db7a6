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

// retention advances the log start offset and removes the segments below it. The owner's lock guards it.
//
// Invariant: segments are removed from the oldest on, and only after the new start is recorded and the producer
// snapshot that follows them is durable.
type retention struct {
	*store
	corruption *corruption
	flusher    *flusher
	maintainer *maintainer
	roller     *roller
}

// SetStartOffset advances the log start to o, and removes the segments that lie entirely below it. It ignores an offset
// below the current start, and returns ErrOffsetOutOfRange for one beyond the end. The owner must write
// log-start-offset-checkpoint.
func (rt *retention) SetStartOffset(o ident.Offset) error {
	switch {
	case rt.err != nil:
		return rt.err
	case o > rt.active().next:
		return fmt.Errorf("log %s: %w: start offset %d beyond the end %d",
			rt.dir, ErrOffsetOutOfRange, o, rt.active().next)
	case o <= rt.start:
		return nil
	}
	gone := 0
	for gone < len(rt.segments)-1 && rt.endOf(gone) <= o {
		gone++
	}
	if err := rt.dropFirst(gone, o); err != nil {
		return err
	}
	return rt.corruption.saveTrimmed()
}

// DeleteOldSegments removes the oldest segments that exceed a limit, and advances the log start. It keeps those with
// records at or above upTo, the high watermark, which followers may still need (KAFKA-5634). The active segment is
// sealed and removed too if all its records have expired. It returns the number and size of the removed segments. nowMs
// is in ms since 1970.
func (rt *retention) DeleteOldSegments(nowMs int64, limits Limits, upTo ident.Offset) (segments int, bytes int64, err error) {
	segments, bytes, err = rt.oldSegments(nowMs, limits, upTo, rt.isExpired)
	if err != nil || segments == 0 {
		return 0, 0, err
	}
	if segments == len(rt.segments) {
		if err := rt.roller.roll(); err != nil {
			return 0, 0, err
		}
	}
	if err := rt.dropFirst(segments, max(rt.start, rt.segments[segments].base)); err != nil {
		return 0, 0, err
	}
	return segments, bytes, rt.corruption.saveTrimmed()
}

// RetentionEnd returns where the log would start after DeleteOldSegments. It belongs to the owner.
func (rt *retention) RetentionEnd(nowMs int64, limits Limits, upTo ident.Offset) (ident.Offset, error) {
	return rt.endOfOldSegments(nowMs, limits, upTo, rt.isExpired)
}

// EvictionEnd is RetentionEnd for records that have a copy elsewhere. A segment also expires by the time of its last
// write, so that a timestamp in the future does not keep it and all later ones.
func (rt *retention) EvictionEnd(nowMs int64, limits Limits, upTo ident.Offset) (ident.Offset, error) {
	return rt.endOfOldSegments(nowMs, limits, upTo, func(i int, nowMs, ms int64) (bool, error) {
		if expired, err := rt.isExpired(i, nowMs, ms); expired || err != nil || ms < 0 {
			return expired, err
		}
		modified, err := rt.modifiedMs(rt.segments[i])
		return modified >= 0 && nowMs-modified > ms, err
	})
}

// expiry reports whether segment i is older than ms.
type expiry func(i int, nowMs, ms int64) (bool, error)

func (rt *retention) endOfOldSegments(nowMs int64, limits Limits, upTo ident.Offset, isExpired expiry) (ident.Offset, error) {
	segments, _, err := rt.oldSegments(nowMs, limits, upTo, isExpired)
	if segments == 0 {
		return rt.start, err
	}
	return max(rt.start, rt.endOf(segments-1)), nil
}

// oldSegments counts the segments that DeleteOldSegments removes.
func (rt *retention) oldSegments(
	nowMs int64, limits Limits, upTo ident.Offset, isExpired expiry,
) (segments int, bytes int64, err error) {
	if rt.err != nil {
		return 0, 0, rt.err
	}
	size := rt.view.Load().size()
	for segments < len(rt.segments) {
		s := rt.segments[segments]
		if s == rt.active() && s.size == 0 || rt.endOf(segments) > upTo {
			break
		}
		expired, err := isExpired(segments, nowMs, limits.Ms)
		if err != nil {
			return 0, 0, err
		}
		// A segment can lie below the start if it was still active when the start reached its end.
		belowStart := rt.endOf(segments) <= rt.start && s != rt.active()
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
func (rt *retention) dropFirst(n int, start ident.Offset) error {
	if n > 0 {
		// This can flush, and a flush must not make the new start durable while the segments below it exist.
		if err := rt.flusher.secureSnapshot(rt.segments[n].base); err != nil {
			return err
		}
	}
	if err := rt.decideStart(start); err != nil {
		return err
	}
	rt.start = start
	if rt.epochs.TruncateFromStart(start) {
		rt.epochsChanged()
	}
	gone := slices.Clone(rt.segments[:n])
	rt.dirDirty = rt.dirDirty || n > 0
	clear(rt.segments[:n])
	rt.segments = rt.segments[n:]
	rt.publishDrop(n)
	for _, s := range gone {
		if err := rt.deletions.add(s); err != nil {
			return rt.poison("remove segment", err)
		}
	}
	if err := rt.producers.RemoveSnapshotsBelow(rt.segments[0].base); err != nil {
		return rt.poison("remove producer snapshot", err)
	}
	return rt.maintainer.settle()
}
