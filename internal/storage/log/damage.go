package log

import "github.com/highwater-io/highwater/pkg/ident"

// Suspect has the segment that a CorruptError names checked first. It returns false if the log no longer has that
// segment.
func (l *Log) Suspect(err error) bool { return l.corruption.suspect(err) }

// SuspectOffset has the segment that contains an offset checked first. It is for readers that verify checksums.
func (l *Log) SuspectOffset(o ident.Offset) {
	if s := l.holding(o); s.base <= o {
		l.Suspect(&CorruptError{Segment: s.base})
	}
}

// SuspectAll has every segment checked from its beginning, as a suspect.
func (l *Log) SuspectAll() { l.corruption.suspectAll() }

// Suspects reports whether a segment waits to be checked before all others.
func (l *Log) Suspects() bool { return l.corruption.hasSuspects() }

// BeginScrub prepares to check about limitBytes of the log: first the suspect segments, then all in order,
// including those with known corruption. The owner may release its lock, call Run, and pass the result to EndScrub
// under the lock. It returns nil after the last segment, and the next call starts over.
func (l *Log) BeginScrub(limitBytes int64) *Scrub { return l.corruption.beginScrub(limitBytes) }

// EndScrub records the result of Run. found reports new corruption.
func (l *Log) EndScrub(s *Scrub, runErr error) (found bool, err error) {
	return l.corruption.endScrub(s, runErr, l.abortFinder.repair)
}

// Refilling returns the range that must be replicated again, if there is one.
func (l *Log) Refilling() (r Refill, ok bool) {
	if l.corruption.toReplicate == nil {
		return Refill{}, false
	}
	return *l.corruption.toReplicate, true
}

// Discard removes the records from an offset on, and leaves the log Refilling up to its former end. It is for a replica
// that cannot be elected, and has a leader to fetch them from again. It is durable when it returns. After a crash on the way,
// the log is Refilling even if it still has the records.
func (l *Log) Discard(from ident.Offset) error {
	if l.err != nil {
		return l.err
	}
	if err := l.corruption.beginReReplication(Refill{from, l.active().next}); err != nil {
		return err
	}
	return l.Truncate(from)
}

// QuarantinedBytes returns the size of the quarantined files.
func (l *Log) QuarantinedBytes() (int64, error) {
	total := int64(0)
	err := l.corruption.eachQuarantined(func(_ string, bytes int64) error { total += bytes; return nil })
	return total, err
}

// EndRefill records that the log has again all that Discard removed.
func (l *Log) EndRefill() error { return l.corruption.endReReplication() }
