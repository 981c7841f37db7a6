package history

import (
	"maps"
	"slices"
	"time"
)

// Snapshot is what one in-sync replica served at one instant: its records from the log start to its high watermark.
type Snapshot struct {
	Replica                 string
	LogStart, HighWatermark int64
	// LocalStart is set for a follower of a tiered log, which leaves the records below it to the leader.
	LocalStart int64
	Records    []KeyedRecord
	// End is the time at which the read returned.
	End int64
}

// Compacted returns the number of records from an offset on that compaction has removed. Retention and DeleteRecords
// only move the log start, so their removals do not count.
func (s Snapshot) Compacted(from int64) int64 {
	from = max(from, s.LogStart)
	n := max(0, s.HighWatermark-from)
	for _, r := range s.Records {
		if r.Offset >= from {
			n--
		}
	}
	return n
}

// KeyedRecord is a Record with its key. A tombstone has the Value 0.
type KeyedRecord struct {
	Record
	Key uint64
}

// ackedStart is a log start that DeleteRecords acknowledged before the record with the offset sent was sent.
type ackedStart struct{ start, sent int64 }

// maxAckedStarts bounds Stream.starts. Only a replica that lags behind all of them is not checked.
const maxAckedStarts = 64

// Delete notes a DeleteRecords before it is sent.
func (s *Stream) Delete(before int64) { s.deletable = max(s.deletable, before) }

// Deleted notes the low watermark of a successful DeleteRecords.
func (s *Stream) Deleted(lowWatermark int64) {
	s.starts = append(s.starts[max(0, len(s.starts)-maxAckedStarts+1):], ackedStart{lowWatermark, s.Sent()})
}

// Skew notes that a broker's clock may be wrong until the given time. Records sent before then can expire at any age.
func (s *Stream) Skew(until int64) { s.skewedUntil = max(s.skewedUntil, until) }

// expired allows for timestamps in whole milliseconds, and for drift between the wall clock and the history's clock.
func (s *Stream) expired(e *entry, age time.Duration, now int64) bool {
	return e.sent < s.skewedUntil || time.Duration(now-e.sent)+time.Second >= age
}

// compactable reports whether compaction may have removed a record by now.
func (s *Stream) compactable(_ int64, e *entry, now int64) bool {
	return s.cleanup.Compact && (e.next != noRecord || e.value == 0 && s.expired(e, s.cleanup.TombstoneAge, now))
}

// removable reports whether compaction, retention or DeleteRecords may have removed a record by now.
func (s *Stream) removable(offset int64, e *entry, now int64) bool {
	return offset < s.deletable || s.compactable(offset, e, now) ||
		s.cleanup.Age > 0 && s.expired(e, s.cleanup.Age, now) ||
		s.cleanup.Records > 0 && s.Sent()-offset > s.cleanup.Records
}

// firstRequired finds a remembered record in [from, to) whose absence is not excused.
func (s *Stream) firstRequired(from, to, now int64, excused func(int64, *entry, int64) bool) (offset int64, found bool) {
	if from < min(to, s.base) {
		for _, offset := range slices.Sorted(maps.Keys(s.older)) {
			if offset >= from && offset < to && !excused(offset, s.older[offset], now) {
				return offset, true
			}
		}
	}
	for offset := max(from, s.base); offset < min(to, s.Sent()); offset++ {
		if !excused(offset, s.at(offset), now) {
			return offset, true
		}
	}
	return 0, false
}

// CheckSnapshot compares a replica with what was sent. If it passes, the replica's table has the last value of each key
// that retention has kept, and no deleted key; so all in-sync replicas that pass have the same table.
func (s *Stream) CheckSnapshot(snap Snapshot) {
	s.report.Drained += len(snap.Records)
	// A fenced replica can miss a DeleteRecords, but not if it has a record that was sent after the acknowledgement.
	for _, a := range slices.Backward(s.starts) {
		if snap.HighWatermark > a.sent && snap.LogStart < a.start {
			s.violation(StartMoved, "%s starts at offset %d, but DeleteRecords had acknowledged %d", snap.Replica, snap.LogStart, a.start)
			break
		}
	}
	if offset, found := s.firstRequired(0, snap.LogStart, snap.End, s.removable); found {
		s.violation(Lost, "%s starts at offset %d, but no cleanup may remove %d", snap.Replica, snap.LogStart, offset)
	}
	next, table := max(snap.LogStart, snap.LocalStart), map[uint64]KeyedRecord{}
	requireUpTo := func(to int64) {
		if offset, found := s.firstRequired(next, to, snap.End, s.compactable); found {
			s.violation(Lost, "%s lacks offset %d, between its log start %d and high watermark %d", snap.Replica, offset, snap.LogStart, snap.HighWatermark)
		}
	}
	for _, r := range snap.Records {
		requireUpTo(r.Offset)
		s.checkRecord(snap.Replica, r.Record)
		if e := s.at(r.Offset); e != nil && e.key != r.Key {
			s.violation(Inconsistent, "%s has the key %d at offset %d, want %d", snap.Replica, r.Key, r.Offset, e.key)
		}
		next, table[r.Key] = r.Offset+1, r
	}
	requireUpTo(snap.HighWatermark)
	if !s.cleanup.Compact || snap.HighWatermark < s.base {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(table)) {
		if r := table[key]; r.Value != 0 && s.deletedAsOf(key, snap.HighWatermark) {
			s.violation(Resurrected, "%s has the key %d at offset %d, but not the tombstone that deleted it below the high watermark %d",
				snap.Replica, key, r.Offset, snap.HighWatermark)
		}
	}
}

// deletedAsOf reports whether a key has no value after the records below end, which must be at least base.
func (s *Stream) deletedAsOf(key uint64, end int64) bool {
	offset, known := s.last[key]
	if !known {
		return true
	}
	for offset >= end {
		offset = s.at(offset).prev
	}
	e := s.at(offset)
	return e == nil || e.value == 0
}

// Uncompacted returns the number of values in a snapshot that records below the offset end have replaced or deleted.
func (s *Stream) Uncompacted(snap Snapshot, end int64) (n int) {
	for _, r := range snap.Records {
		if e := s.at(r.Offset); s.cleanup.Compact && r.Value != 0 && (e == nil || e.next != noRecord && e.next < end) {
			n++
		}
	}
	return n
}
