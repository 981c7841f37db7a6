package exec

import (
	"time"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// FlushPolicy specifies when appended records are flushed. The zero value leaves that to the operating system, as Kafka
// does by default.
type FlushPolicy struct {
	// Always is flush.messages=1: only flushed records are acknowledged, count for the high watermark, and are confirmed
	// by a follower's fetch.
	Always bool
	// Records is a higher flush.messages: that many unflushed records start a flush, for which nothing waits. 0 is never.
	Records int64
	// After is flush.ms: a record that stays unflushed for that long starts such a flush. 0 is never.
	After time.Duration
}

// Flusher is the part of a Partition that decides when its log is flushed. At most one flush is in progress. Records that
// are appended meanwhile share the next one (group commit).
type Flusher struct {
	log    *log.Log
	health *health
	events eventQueue
	// apart is PartitionConfig.FlushApart.
	apart  bool
	policy FlushPolicy

	// due is set from the request for a flush until it begins, and unshared if that flush cannot use the journal.
	due, unshared bool
	// inProgress is set between the beginning of a flush and End. That flush covers the offsets below covered.
	inProgress bool
	covered    ident.Offset
	// timing is set while the policy limits records that no flush covers. The oldest was appended at since.
	timing bool
	since  ident.Instant
}

// SetPolicy applies the topic's configs, also to the records that are waiting.
func (f *Flusher) SetPolicy(now ident.Instant, policy FlushPolicy) {
	f.policy = policy
	f.events.step(now, replication.FlushPolicyChanged{Always: policy.Always})
}

// request makes a flush due.
func (f *Flusher) request() { f.due = true }

// observe runs after each step, and requests the flush that the policy requires. A new log start needs one too, before
// it may be checkpointed.
func (f *Flusher) observe(now ident.Instant) {
	if !f.due && !f.inProgress && f.log.StartOffset() > f.log.DurableStartOffset() {
		f.request()
	}
	policy := &f.policy
	if policy.Records == 0 && policy.After == 0 || !f.health.usable() {
		f.timing = false
		return
	}
	covered := f.log.FlushedOffset()
	if f.inProgress {
		covered = max(covered, f.covered)
	}
	records := int64(f.log.EndOffset() - covered)
	if records <= 0 {
		f.timing = false
		return
	}
	if !f.timing {
		f.timing = true
		f.since = now
	}
	if policy.Records > 0 && records >= policy.Records || policy.After > 0 && now.Sub(f.since) >= policy.After {
		f.request()
	}
}

// deadline returns when FlushPolicy.After makes a flush due, or ident.Never if one is due already.
func (f *Flusher) deadline() ident.Instant {
	if f.due || !f.timing || f.policy.After == 0 {
		return ident.Never
	}
	return f.since.Add(f.policy.After)
}

// flushDue performs the flushes that are due, unless the caller does.
func (f *Flusher) flushDue(now ident.Instant) {
	for f.due && !f.apart {
		if flush, ok := f.Begin(now); ok {
			f.End(now, flush, flush.Sync())
		}
	}
}

// report requests the flush that is due from the caller.
func (f *Flusher) report(out *Output) {
	out.Flush = f.due && !f.inProgress && f.health.usable()
	out.SharedFlush = out.Flush && f.policy.Always && !f.unshared
}

// Begin starts the flush that is due, and returns false if there is none. The caller releases the mutex, calls Sync, and
// passes the result to End.
func (f *Flusher) Begin(now ident.Instant) (*log.PendingFlush, bool) {
	if !f.due || f.inProgress {
		return nil, false
	}
	f.due = false
	if !f.health.usable() {
		return nil, false
	}
	return f.start(now, f.log.BeginFlush)
}

// BeginShared is Begin through a journal. If the log declines, the next Output requests Begin.
func (f *Flusher) BeginShared(now ident.Instant, j log.Journal) (*log.PendingFlush, bool) {
	if !f.due || f.inProgress || !f.health.usable() {
		return nil, false
	}
	flush, ok := f.start(now, func() (*log.PendingFlush, error) { return f.log.BeginSharedFlush(j) })
	f.due = !ok
	f.unshared = !ok
	return flush, ok
}

// BeginSealed is Begin for a segment that was sealed since the last flush. Like Kafka's flush on roll, it limits the
// recovery after a crash to about the last segment, and nothing waits for it. It also lets compaction pass a transaction
// that was open at the last flush. It returns false if each append is flushed anyway.
func (f *Flusher) BeginSealed(now ident.Instant) (*log.PendingFlush, bool) {
	if f.inProgress || !f.health.usable() || f.policy.Always {
		return nil, false
	}
	if f.log.FlushedOffset() >= f.log.ActiveBase() && !f.log.CompactionAwaitsFlush() {
		return nil, false
	}
	return f.start(now, f.log.BeginFlush)
}

func (f *Flusher) start(now ident.Instant, begin func() (*log.PendingFlush, error)) (*log.PendingFlush, bool) {
	flush, err := begin()
	if err != nil {
		f.health.fail(now, "flush", err)
	}
	if flush == nil {
		return nil, false
	}
	f.inProgress = true
	f.covered = f.log.EndOffset()
	f.timing = false
	f.unshared = false
	return flush, true
}

// End takes the result of Sync. Acknowledgements, the high watermark and a follower's next fetch may be waiting for it.
func (f *Flusher) End(now ident.Instant, flush *log.PendingFlush, syncErr error) {
	f.inProgress = false
	_, err := f.log.EndFlush(flush, syncErr)
	switch {
	case f.health.closed:
	case err != nil:
		f.health.fail(now, "flush", err)
	default:
		f.events.step(now, replication.FlushDone{})
	}
}
