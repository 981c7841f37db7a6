package records

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// span is the range of offsets that remains to be read in a partition.
type span struct{ next, end int64 }

// spans has a span for each selected partition.
type spans map[int32]span

// narrow returns the part of a partition's log that the flags select. committed is the group's offset, or unset.
func (o *consumeOptions) narrow(log span, committed int64) (span, error) {
	switch {
	case o.offset != unset && (o.offset < log.next || o.offset > log.end):
		return log, fmt.Errorf("--offset=%d is out of range: the log starts at %d and ends at %d", o.offset, log.next, log.end)
	case o.offset != unset:
		log.next = o.offset
	case o.tail != unset:
		log.next = max(log.next, log.end-o.tail)
	case committed <= log.end:
		// Like auto.offset.reset=earliest, an offset outside the log means its start.
		log.next = max(log.next, committed)
	}
	return log, nil
}

// committedPart limits the result of narrow to what read_committed can return now. --tail then counts from the last record
// instead of a marker.
func (o *consumeOptions) committedPart(s span, logStart int64, tail nodeapi.Tail) span {
	if s.end = min(s.end, tail.VisibleEnd); o.tail != unset {
		s.next = max(logStart, s.end-o.tail)
	}
	return s
}

// unbound extends the spans to records that do not exist yet.
func (s spans) unbound() {
	for partition, remaining := range s {
		s[partition] = span{remaining.next, math.MaxInt64}
	}
}

// take returns the records that are within the spans, and advances the spans past them.
func (s spans) take(records []*kgo.Record) []*kgo.Record {
	return slices.DeleteFunc(records, func(record *kgo.Record) bool {
		s.advance(record.Partition, record.Offset+1)
		return record.Offset >= s[record.Partition].end
	})
}

func (s spans) advance(partition int32, next int64) {
	s[partition] = span{max(s[partition].next, next), s[partition].end}
}

// offsets returns the number of offsets that are left. The spans must be bounded.
func (s spans) offsets() (sum int64) {
	for _, remaining := range s {
		sum += max(remaining.end-remaining.next, 0)
	}
	return sum
}

// open returns the partitions that have offsets left.
func (s spans) open() []int32 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(p int32) bool { return s[p].next >= s[p].end })
}

// closed returns the other partitions.
func (s spans) closed() []int32 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(p int32) bool { return s[p].next < s[p].end })
}
