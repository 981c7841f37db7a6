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

// Suspects reports whether a segment waits to be checked before all others.
func (l *Log) Suspects() bool { return l.corruption.hasSuspects() }

// BeginScrub prepares to check about limitBytes of the log: first the suspect segments, then the sealed ones in order,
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

// Quarantined describes the segments that Quarantine removed from a log.
type Quarantined struct {
	Refill
	Segments []ident.Offset // base offsets
	Bytes    int64
}

// Quarantine ends the log before its first corrupt segment: that segment and all later ones are renamed aside, to be
// kept until EndRefill. It is for a replica that is out of the ISR and has a leader to fetch them from again. Without
// corruption it does nothing. It is durable when it returns; after a crash on the way the log is shorter or still
// corrupt, and Refilling in both cases.
func (l *Log) Quarantine() (Quarantined, error) {
	if l.err != nil {
		return Quarantined{}, l.err
	}
	if !l.Damaged() {
		return Quarantined{}, nil
	}
	keep, end := l.corruption.intactPrefix()
	if err := l.corruption.beginReReplication(Refill{end, l.active().next}); err != nil {
		return Quarantined{}, err
	}
	q := Quarantined{Refill: *l.corruption.toReplicate}
	if err := l.flusher.leaveJournal(); err != nil {
		return q, err
	}
	if err := l.lower(end, l.start); err != nil {
		return q, err
	}
	l.truncations++
	gone := l.segments[keep:]
	if err := l.seals.complete(gone[0].base); err != nil {
		return q, err
	}
	l.seals.cancel(gone[0].base)
	if keep > 0 {
		// A segment records the offsets that are missing after it, and those are about to be fetched again.
		l.segments[keep-1].setDamage(nil)
	}
	next := l.newActive(end)
	l.segments = append(l.segments[:keep:keep], next)
	l.flushed.Store(min(l.flushed.Load(), int64(end)))
	l.compactor.truncated(end)
	// Update the view first, because files that readers can open must keep their names.
	l.publish(true)
	for i := len(gone) - 1; i >= 0; i-- { // the last first: a crash leaves a log without gaps
		gone[i].drop()
		if err := gone[i].quarantine(); err != nil {
			return q, l.poison("quarantine segment", err)
		}
		q.Segments = append([]ident.Offset{gone[i].base}, q.Segments...)
		q.Bytes += gone[i].size
	}
	if err := l.fsys.SyncDir(l.dir); err != nil {
		return q, l.poison("sync directory", err)
	}
	if err := next.create(); err != nil {
		return q, l.poison("create segment", err)
	}
	if err := next.file().Sync(); err != nil {
		return q, l.poison("sync", err)
	}
	if err := l.producers.RemoveSnapshotsAbove(end); err != nil {
		return q, l.poison("truncate", err)
	}
	if err := l.corruption.examineAnd(func() error { return l.replayer.rebuild(nil) }); err != nil {
		return q, l.poison("rebuild producer state", err)
	}
	l.epochs.TruncateFromEnd(end)
	if err := l.leaderEpochs.checkpoint(); err != nil {
		return q, err
	}
	return q, l.corruption.save()
}

// QuarantineOffset returns where Quarantine would end the log, or 0 if nothing is corrupt. It belongs to the owner.
func (l *Log) QuarantineOffset() ident.Offset {
	if !l.Damaged() {
		return 0
	}
	_, end := l.corruption.intactPrefix()
	return end
}

// QuarantinedBytes returns the size of the quarantined files.
func (l *Log) QuarantinedBytes() (int64, error) {
	total := int64(0)
	err := l.corruption.eachQuarantined(func(_ string, bytes int64) error { total += bytes; return nil })
	return total, err
}

// EndRefill records that the log again holds intact copies of all that Quarantine removed. It deletes the quarantined
// files and returns their size. It does nothing unless the log is Refilling.
func (l *Log) EndRefill() (bytes int64, err error) { return l.corruption.endReReplication() }
