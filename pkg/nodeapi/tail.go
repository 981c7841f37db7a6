package nodeapi

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A ListOffsets request for a partition's latest offset can also ask for its Tail. These are the tagged fields (KIP-482) of the
// partition in the request and the response. Apache Kafka and earlier releases ignore them. Each value is an int64.
const (
	tagFloor uint32 = 10_000 + iota
	tagStable
	tagVisibleEnd
	tagAges
	tagLogStart
)

// Tail describes the end of a partition for the computation of consumer lag.
type Tail struct {
	// LogStart is 0 if the leader's release does not report it.
	LogStart      int64
	HighWatermark int64
	// Stable is the last stable offset.
	Stable int64
	// VisibleEnd is at most Stable. Only markers and aborted records lie between the two.
	VisibleEnd int64
}

// End returns the offset at which a group's lag ends. A broker does not know a consumer group's isolation level, so it
// assumes read_committed unless the group has passed the last stable offset.
func (t Tail) End(at Cursor) int64 {
	if at.Uncommitted || max(at.Offset, t.LogStart) > t.Stable {
		return t.HighWatermark
	}
	return t.VisibleEnd
}

// Lag returns the offsets that a consumer group at an offset has yet to consume.
func (t Tail) Lag(offset int64) int64 {
	return max(t.End(Cursor{Offset: offset})-max(offset, t.LogStart), 0)
}

// RequestTail makes a request for the latest offset ask for the Tail. The leader does not search for VisibleEnd below floor.
func RequestTail(p *kmsg.ListOffsetsRequestTopicPartition, floor int64) {
	setOffset(&p.UnknownTags, tagFloor, floor)
}

// TailRequested returns what RequestTail added.
func TailRequested(p *kmsg.ListOffsetsRequestTopicPartition) (floor int64, requested bool) {
	return offset(&p.UnknownTags, tagFloor)
}

// SetTail adds a Tail to a response.
func SetTail(p *kmsg.ListOffsetsResponseTopicPartition, t Tail) {
	p.Offset = t.HighWatermark
	setOffset(&p.UnknownTags, tagLogStart, t.LogStart)
	setOffset(&p.UnknownTags, tagStable, t.Stable)
	setOffset(&p.UnknownTags, tagVisibleEnd, t.VisibleEnd)
}

// TailOf returns the Tail in a response. If the broker sent none, all records up to the high watermark count as visible.
func TailOf(p *kmsg.ListOffsetsResponseTopicPartition) Tail {
	start, _ := offset(&p.UnknownTags, tagLogStart)
	stable, hasStable := offset(&p.UnknownTags, tagStable)
	if end, hasEnd := offset(&p.UnknownTags, tagVisibleEnd); hasStable && hasEnd {
		return Tail{LogStart: start, HighWatermark: p.Offset, Stable: stable, VisibleEnd: end}
	}
	return Tail{HighWatermark: p.Offset, Stable: p.Offset, VisibleEnd: p.Offset}
}

func setOffset(tags *kmsg.Tags, tag uint32, offset int64) {
	tags.Set(tag, binary.BigEndian.AppendUint64(nil, uint64(max(offset, 0))))
}

// offset treats a malformed or negative value as absent.
func offset(tags *kmsg.Tags, tag uint32) (offset int64, found bool) {
	tags.Each(func(t uint32, value []byte) {
		if t == tag && len(value) == 8 && value[0] < 0x80 {
			offset, found = int64(binary.BigEndian.Uint64(value)), true //nolint:gosec // the sign bit is clear
		}
	})
	return offset, found
}
