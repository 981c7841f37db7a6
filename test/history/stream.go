package history

import (
	"fmt"
	"time"
)

// The violations that only a Stream reports.
const (
	Resurrected Violation = "resurrected" // a replica has a value for a key whose tombstone it no longer has
	StartMoved  Violation = "start-moved" // a replica's log start is below one that DeleteRecords had acknowledged
)

// Cleanup describes which records a topic may remove. Zero values permit nothing.
type Cleanup struct {
	// Compact permits removing a record that a later one with its key replaces, and a tombstone of TombstoneAge.
	Compact      bool
	TombstoneAge time.Duration
	// Age is retention.ms.
	Age time.Duration
	// Records is the smallest number of records that can fill retention.bytes.
	Records int64
}

// streamWindow is how many recent records a Stream remembers. A producer must have fewer in flight.
const streamWindow = 8192

// Stream checks one partition while clients use it, in memory that does not grow with the length of the run. It applies
// the rules of Check to a log that retention, compaction and DeleteRecords shorten, so that no final read can serve as
// the reference.
//
// The reference is what was sent: the partition starts empty and has a single idempotent producer with acks=all, so its
// record n belongs at offset n. A Stream remembers the last 8,192 records and the last value of each key.
//
// A Stream is not safe for concurrent use.
type Stream struct {
	report    *Report
	topic     string
	partition int32
	cleanup   Cleanup

	base   int64            // offset of recent[0]
	recent []entry          // the last records sent
	older  map[int64]*entry // the table of a compacted partition as of base, by offset
	last   map[uint64]int64 // by key, its last offset; deleted keys are dropped when their tombstone leaves recent
	acked  int64            // the offset after the last acknowledged record

	deletable   int64 // the highest offset sent in a DeleteRecords
	starts      []ackedStart
	skewedUntil int64

	consumers map[string]int64 // next offsets
	groups    map[string]*streamGroup
	lastProbe Op
}

// entry is a record that was sent.
type entry struct {
	key, value  uint64 // a tombstone has the value 0
	sent, acked int64  // times; acked is 0 until then
	prev, next  int64  // offsets of the neighboring records with this key, or noRecord
	epoch       int32  // as first read, or unknownEpoch
}

const noRecord, unknownEpoch = -1, -1

type streamGroup struct {
	next             int64
	commits, fetches []*Op
}

// NewStream returns a Stream that adds its counts and violations to report, which several can share.
func NewStream(report *Report, topic string, partition int32, cleanup Cleanup) *Stream {
	if report.Violations == nil {
		report.Violations = map[Violation]int{}
	}
	return &Stream{
		report: report, topic: topic, partition: partition, cleanup: cleanup,
		older: map[int64]*entry{}, last: map[uint64]int64{}, consumers: map[string]int64{}, groups: map[string]*streamGroup{},
	}
}

func (s *Stream) violation(v Violation, format string, args ...any) {
	s.report.add(v, "%s-%d: %s", s.topic, s.partition, fmt.Sprintf(format, args...))
}

// Sent returns the offset of the next record to be sent.
func (s *Stream) Sent() int64 { return s.base + int64(len(s.recent)) }

// Acked returns the offset after the last acknowledged record.
func (s *Stream) Acked() int64 { return s.acked }

// Position returns the offset after the last record that a consumer has received.
func (s *Stream) Position(consumer string) int64 { return s.consumers[consumer] }

// at returns the record sent for an offset, or nil if there is none or it is forgotten.
func (s *Stream) at(offset int64) *entry {
	if offset >= s.base && offset < s.Sent() {
		return &s.recent[offset-s.base]
	}
	return s.older[offset]
}

// Send notes a record before it is sent, and returns the offset that it must get. The value 0 is a tombstone.
func (s *Stream) Send(key, value uint64, now int64) int64 {
	offset, e := s.Sent(), entry{key: key, value: value, sent: now, prev: noRecord, next: noRecord, epoch: unknownEpoch}
	if s.cleanup.Compact {
		if prev, known := s.last[key]; known {
			e.prev, s.at(prev).next = prev, offset
		}
		s.last[key] = offset
	}
	s.recent = append(s.recent, e)
	s.report.Sent++
	if len(s.recent) > streamWindow {
		s.evict()
	}
	return offset
}

func (s *Stream) evict() {
	e := s.recent[0]
	if s.cleanup.Compact {
		delete(s.older, e.prev)
		if e.value != 0 {
			s.older[s.base] = &e
		} else if e.next == noRecord {
			delete(s.last, e.key)
		}
	}
	s.base, s.recent = s.base+1, s.recent[1:]
}

// Ack notes that the record for which Send returned want was acknowledged at the offset got.
func (s *Stream) Ack(want, got, now int64) {
	s.report.Acked++
	switch {
	case got > want:
		s.violation(Duplicated, "record %d was acknowledged at offset %d, so the log has more records than were sent", want, got)
	case got < want:
		s.violation(Lost, "record %d was acknowledged at offset %d, which belongs to an earlier record", want, got)
	}
	if e := s.at(want); e != nil {
		e.acked = now
	}
	s.acked = max(s.acked, want+1)
}

// Add checks a Poll, a GroupPoll or a Probe, and keeps an OffsetCommit or an OffsetFetch for EndGroup. Polls must be
// added in the order in which they returned.
func (s *Stream) Add(op Op) {
	switch op.Kind {
	case Poll:
		s.report.Polls++
		s.report.Read += len(op.Records)
		if next := s.consumers[op.Client]; len(op.Records) > 0 && op.Records[0].Offset < next {
			s.violation(Gap, "%s received offset %d after %d", op.Client, op.Records[0].Offset, next-1)
		}
		s.consumers[op.Client] = s.checkPoll(op, s.consumers[op.Client], Unseen)
	case GroupPoll:
		s.report.GroupRead += len(op.Records)
		g := s.group(op.Group)
		g.next = s.checkPoll(op, g.next, Skipped)
	case OffsetCommit:
		if op.Outcome == OK {
			s.report.Commits++
		}
		g := s.group(op.Group)
		g.commits = append(g.commits, &op)
	case OffsetFetch:
		s.report.OffsetFetches++
		g := s.group(op.Group)
		g.fetches = append(g.fetches, &op)
	case Probe:
		s.report.Probes++
		s.checkProbe(op)
	}
}

func (s *Stream) group(id string) *streamGroup {
	if s.groups[id] == nil {
		s.groups[id] = &streamGroup{}
	}
	return s.groups[id]
}

// EndGroup checks the offsets of a group whose members have stopped, and forgets the group.
func (s *Stream) EndGroup(id string) {
	g := s.group(id)
	(&checker{Report: s.report, partition: s.partition}).checkOffsets(id, g.commits, g.fetches)
	delete(s.groups, id)
}

// checkPoll checks the records of a reader that had reached the offset next, and returns its new position.
func (s *Stream) checkPoll(op Op, next int64, skipped Violation) int64 {
	for i, r := range op.Records {
		if i > 0 && r.Offset <= op.Records[i-1].Offset {
			s.violation(Gap, "%s received offset %d after %d", op.Client, r.Offset, op.Records[i-1].Offset)
		}
		if offset, found := s.firstRequired(next, r.Offset, op.End, s.removable); found {
			s.violation(skipped, "%s received offset %d without %d, which no cleanup may remove", op.Client, r.Offset, offset)
		}
		s.checkRecord(op.Client, r)
		next = max(next, r.Offset+1)
	}
	return next
}

// checkRecord compares a record that was read with the one that was sent for its offset.
func (s *Stream) checkRecord(reader string, r Record) {
	switch e := s.at(r.Offset); {
	case r.Offset >= s.Sent():
		s.violation(Unwritten, "%s has offset %d, but only %d records were sent", reader, r.Offset, s.Sent())
	case e == nil:
	case e.value != r.Value:
		s.violation(Inconsistent, "%s has %#x at offset %d, want %#x", reader, r.Value, r.Offset, e.value)
	case e.epoch == unknownEpoch:
		e.epoch = r.Epoch
	case e.epoch != r.Epoch:
		s.violation(Retracted, "%s has offset %d in epoch %d, but it was read in epoch %d before", reader, r.Offset, r.Epoch, e.epoch)
	}
}

// checkProbe requires a high watermark not to decrease within an epoch, and to cover what was acknowledged in that epoch
// or earlier. As in ackEpoch, the epoch of a record that was sent after an acknowledgement bounds the latter's epoch.
func (s *Stream) checkProbe(op Op) {
	if last := s.lastProbe; last.End < op.Begin && last.Epoch == op.Epoch && op.HighWatermark < last.HighWatermark {
		s.violation(Stale, "the high watermark went from %d to %d in epoch %d", last.HighWatermark, op.HighWatermark, op.Epoch)
	}
	s.lastProbe = op
	uncovered := s.at(op.HighWatermark)
	if uncovered == nil || uncovered.acked == 0 || uncovered.acked >= op.Begin {
		return
	}
	for _, e := range s.recent {
		if e.sent > uncovered.acked && e.epoch != unknownEpoch && e.epoch <= op.Epoch {
			s.violation(Stale, "the high watermark is %d in epoch %d, but that offset had been acknowledged by epoch %d", op.HighWatermark, op.Epoch, e.epoch)
			return
		}
	}
}
