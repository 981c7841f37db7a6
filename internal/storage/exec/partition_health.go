package exec

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// eventQueue lets a part of a Partition report to the core what it has done to the log.
type eventQueue interface {
	// step delivers an event, and performs the effects that result.
	step(now ident.Instant, ev replication.Event)
	// enqueue adds an event to the step that is in progress, or else to the next one.
	enqueue(ev replication.Event)
}

// health records whether a partition's log may still be used. Neither a failure nor a close is ever reversed.
type health struct {
	events eventQueue
	topic  string
	index  int32

	closed bool
	// failure is the first disk error. After a failed write or flush, the contents of the disk are unknown, and a
	// retry that succeeds proves nothing about them.
	failure  error
	reported bool
}

func (h *health) usable() bool { return !h.closed && h.failure == nil }

// record notes a disk error, and returns the event that the caller must pass to the core.
func (h *health) record(operation string, err error) replication.Event {
	if h.failure == nil {
		h.failure = fmt.Errorf("%s of %s-%d: %w", operation, h.topic, h.index, err)
	}
	return replication.DirFailed{}
}

// fail notes a disk error that occurred outside a step.
func (h *health) fail(now ident.Instant, operation string, err error) {
	h.events.step(now, h.record(operation, err))
}

// check notes the error, if any, of an effect that a step is performing.
func (h *health) check(operation string, err error) {
	if err != nil {
		h.events.enqueue(h.record(operation, err))
	}
}

// close has the core complete everything that waits.
func (h *health) close(now ident.Instant) {
	h.events.step(now, replication.Removed{})
	h.closed = true
}

// takeFailure returns the failure once.
func (h *health) takeFailure() error {
	if h.failure == nil || h.reported {
		return nil
	}
	h.reported = true
	return h.failure
}
