package fetchstream

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// SetWindow adds to a request the number of the session's requests that the leader may hold. Any value, even 1, also
// requests the time for which the leader held this one, and accepts a response that omits partitions of a new session.
// With a MaxBytes of 0, such a request gets no records.
func SetWindow(tags *kmsg.Tags, requests int) { set(tags, window, int64(requests)) }

// Window returns what SetWindow added, up to fetchstream.MaxWindow, or 0.
func Window(tags *kmsg.Tags) int {
	requests, _ := get(tags, window)
	return int(min(requests, MaxWindow))
}

// SetHeld adds to a response the time since its request arrived. That confirms that the session can be pipelined.
func SetHeld(tags *kmsg.Tags, held time.Duration) { set(tags, heldNanos, held) }

// Held returns what SetHeld added.
func Held(tags *kmsg.Tags) (time.Duration, bool) {
	held, ok := get(tags, heldNanos)
	return time.Duration(held), ok
}

// SetBacklog marks a response after which the leader has further records, so that the next one follows immediately.
func SetBacklog(tags *kmsg.Tags) { set(tags, backlog, int64(1)) }

// Backlog reports whether SetBacklog has marked a response.
func Backlog(tags *kmsg.Tags) bool {
	_, ok := get(tags, backlog)
	return ok
}

// SetStream adds a stream to a partition of a request.
func SetStream(tags *kmsg.Tags, id ID) { set(tags, stream, id) }

// StreamOf returns what SetStream added, or fetchstream.None.
func StreamOf(tags *kmsg.Tags) ID {
	id, _ := get(tags, stream)
	return ID(id)
}

// SetSpan adds a span to a partition of a response.
func SetSpan(tags *kmsg.Tags, span Span) {
	SetStream(tags, span.Stream)
	set(tags, spanFrom, span.From)
	set(tags, spanNext, span.Next)
}

// SpanOf returns what SetSpan added, or the zero value, which belongs to no stream.
func SpanOf(tags *kmsg.Tags) Span {
	from, hasFrom := get(tags, spanFrom)
	next, hasNext := get(tags, spanNext)
	if !hasFrom || !hasNext {
		return Span{}
	}
	return Span{Stream: StreamOf(tags), From: from, Next: next}
}
