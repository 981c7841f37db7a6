package queues

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// Limits are those of one ShareFetch request.
type Limits struct {
	MaxWait                        time.Duration
	MinBytes, MaxBytes, MaxRecords int
	// Strict keeps MaxRecords from being rounded up to the end of a batch.
	Strict bool
	// Acknowledges is set if the response has the outcomes of acknowledgements.
	Acknowledges bool
	// Authorize returns the error for a topic that the client may not read, or that does not exist.
	Authorize func(topic ident.UUID) *kerr.Error
	// Measure calls read, and charges its CPU time to the client.
	Measure func(read func())
}

// Result is what a fetch has for one partition: records or an error.
type Result struct {
	ID  ident.TopicPartition
	Err *kerr.Error
	// Batches has the Locked records, and possibly others. Release, if set, must be called once they are sent.
	Batches []wire.Segment
	Locked  []share.Range
	Release func()
}

// fetch is one call of Request.Fetch. It holds the session's mutex.
type fetch struct {
	*session
	// limits has what remains.
	limits  Limits
	results []Result
	// delivered is set once there are records, and remoteHeld is their part of the cache of remote reads.
	delivered  bool
	remoteHeld int64
}

// ackWait bounds the wait of a fetch that has acknowledgements or follows a delivery. Clients have 1 request in flight,
// so a longer one would delay their commits, and could hold back the acknowledgement that a full window needs.
const ackWait = 20 * time.Millisecond

// Fetch locks records in the session's partitions. It waits until it has any, a partition has an error, the time is over
// or the session has another request.
func (r Request) Fetch(limits Limits) []Result {
	f := fetch{session: r.session, limits: limits}
	f.mu.Lock()
	defer f.mu.Unlock()
	if limits.MaxRecords <= 0 || len(f.entries) == 0 {
		return nil
	}
	f.turn++
	if limits.MinBytes <= 1 && (limits.Acknowledges || f.expectsAcks) {
		limits.MaxWait = min(limits.MaxWait, ackWait)
	}
	expired := time.NewTimer(limits.MaxWait)
	defer expired.Stop()
	wake := make(chan struct{}, 1)
	defer f.eachPartition(func(p *partition) { p.waiters.leave(wake) })
	last := limits.MaxWait <= 0
	var suspended, extended bool
	for r.ctx.Err() == nil {
		var poll <-chan time.Time
		var ready bool
		limits.Measure(func() {
			if ready = last || suspended || limits.MinBytes <= 1 || f.hasMinBytes(); ready {
				f.round(last || suspended)
			}
		})
		// An isolation usually takes 1 round trip, so even a fetch whose time is over waits for it once.
		if len(f.results) > 0 || last && (extended || !f.isolation.active()) {
			break
		}
		suspended = f.suspended(f.service.o.Clock.Now())
		switch {
		case suspended:
			f.eachPartition(func(p *partition) { p.waiters.leave(wake) })
			poll = time.After(ackWait)
			// The acknowledgements that end the suspension can only come with another request.
			last = last || f.service.hasLocks(f.Member)
		case ready:
			f.eachPartition(func(p *partition) { p.waiters.join(wake) })
		default:
			// A fetch that leaves records to accumulate must not keep a place in the line from those that want them.
			f.eachPartition(func(p *partition) { p.waiters.leave(wake) })
			poll = time.After(max(limits.MaxWait/10, 5*time.Millisecond))
		}
		if last {
			extended = true
			expired.Stop()
			poll = time.After(ackWait)
		}
		select {
		case <-wake:
		case <-f.drained:
		case <-poll:
		case <-expired.C:
			last = true
		case <-r.ctx.Done():
		}
	}
	f.expectsAcks = f.delivered
	return f.results
}

// suspended reports whether the member must receive nothing but the last attempt of its isolation.
func (x *session) suspended(now ident.Instant) bool {
	return x.isolation.active() || x.service.suspensions.has(now, x.Member)
}

func (f *fetch) eachPartition(do func(*partition)) {
	for _, e := range f.entries {
		if e.partition != nil {
			do(e.partition)
		}
	}
}

// hasMinBytes estimates whether a round would find MinBytes. It is true if a partition has yet to be found.
func (f *fetch) hasMinBytes() bool {
	missing := min(f.limits.MinBytes, f.limits.MaxBytes)
	for _, e := range f.entries {
		if e.partition == nil || e.partition.ended.Load() {
			return true
		}
		missing -= e.partition.backlog(missing)
		if missing <= 0 {
			return true
		}
	}
	return false
}

// round visits each partition once. With force, it also reads those that have reported no change, which applies changes of
// the group's config and of the log start.
func (f *fetch) round(force bool) {
	select {
	case <-f.drained: // This round sees what the notification reports.
	default:
	}
	var topic ident.UUID
	var denied *kerr.Error
	for i := range f.entries {
		e := &f.entries[(f.turn+i)%len(f.entries)]
		if i == 0 || e.id.Topic != topic {
			topic, denied = e.id.Topic, f.limits.Authorize(e.id.Topic)
		}
		result := Result{ID: e.id, Err: denied}
		if denied == nil {
			result = f.visit(e, force)
		}
		if result.Err != nil || len(result.Locked) > 0 {
			f.results = append(f.results, result)
		}
	}
}

func (f *fetch) visit(e *entry, force bool) Result {
	if e.partition != nil && e.partition.ended.Load() {
		p := e.partition
		if e.partition = nil; !errors.Is(p.closed, errReload) {
			code, _ := errors.AsType[*kerr.Error](p.closed)
			return Result{ID: e.id, Err: code}
		}
	}
	if e.partition == nil {
		var code *kerr.Error
		if e.partition, code = f.service.attach(f.Group, f.memory.principal, e.id); code != nil {
			return Result{ID: e.id, Err: code}
		}
	}
	if f.limits.MaxRecords <= 0 || f.delivered && f.limits.MaxBytes <= 0 || !e.partition.waiters.beginRead() && !force {
		return Result{}
	}
	return e.partition.take(f)
}
