package replicas

import (
	"context"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

// AppendOptions control an append. The appends of one request share one value, so that they wait for a leadership
// change only once. It must not be used concurrently.
type AppendOptions struct {
	// Acks is 0, 1 or -1 (all in-sync replicas).
	Acks int16
	// Timeout limits the wait for acknowledgements.
	Timeout time.Duration
	// Inline, if set, receives the tasks of the requests that an append completes or wakes.
	Inline *loop.Inline
	// Sequences, if set, decides on the batches whose sequence numbers the log cannot check.
	Sequences SequenceChecker
	// Verification is that of the next batch, if it is transactional.
	Verification exec.Verification
	// NotAfter, unless 0, makes an append fail with REQUEST_TIMED_OUT if it would start later.
	NotAfter ident.Instant

	leaderEpoch *ident.Epoch  // if set, the append fails in any other epoch
	waitUntil   ident.Instant // the end of the wait for leadership; 0 before the first wait
}

// AppendWaiter receives the results of appends. It is an interface with a slot number, rather than a closure, so that
// an append allocates nothing.
type AppendWaiter interface {
	// Appended is called once per append, from any goroutine, with no replica locked. in belongs to that goroutine and
	// may be nil.
	Appended(slot int, result exec.Produced, in *loop.Inline)
}

// UncheckedBatch is a batch that continues a producer's sequence, of which the leader's log does not have the previous
// batch.
type UncheckedBatch struct {
	Header batch.Header
	Topic  string
	// EmptyLog is set if the partition never had a record.
	EmptyLog bool
	// Elected is set unless the replica has led since the partition was created, and LeaderFor is how long it has led.
	Elected   bool
	LeaderFor time.Duration
}

// SequenceChecker decides whether an UncheckedBatch is appended.
type SequenceChecker interface {
	// CheckSequence returns replication.None or the error for the producer. It is called with the replica locked.
	CheckSequence(slot int, b UncheckedBatch) (code replication.Code, message string)
}

type produceWaiter struct {
	AppendWaiter
	slot int
}

// ProduceRules returns the rules for batch.Validate. Validation may block, so it runs outside the replica's lock.
func (r *Replica) ProduceRules() batch.Rules {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.partition.ProduceRules()
}

// Append writes a batch to the log before it returns, and reports the result to w once opts.Acks is satisfied. An
// in-sync follower first waits up to 100 ms in case it is about to become leader. The batch is not retained.
// Append reports whether the log grew, which it does not for a rejected or duplicate batch.
func (r *Replica) Append(
	ctx context.Context, opts *AppendOptions, records batch.Validated, w AppendWaiter, slot int,
) (appended bool) {
	appended = r.append(ctx, opts, produceWaiter{w, slot}, records.Header(), records,
		func(now ident.Instant, ev replication.Produce) { r.partition.ProduceValidated(now, ev, records) })
	if appended {
		r.CountTraffic(nodeapi.FlowWrite, int64(len(records.Bytes())))
	}
	return appended
}

// BeginVerification reports whether a transactional batch needs its coordinator's confirmation before Append.
func (r *Replica) BeginVerification(h batch.Header) (v exec.Verification, needed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.partition.BeginVerification(h)
}

// AppendMarker is Append for a transaction marker.
func (r *Replica) AppendMarker(ctx context.Context, opts *AppendOptions, m batch.Marker, w AppendWaiter, slot int) {
	r.append(ctx, opts, produceWaiter{w, slot}, batch.Header{ProducerID: -1}, batch.Validated{},
		func(now ident.Instant, ev replication.Produce) {
			r.partition.ProduceMarker(now, r.env.Clock.WallMillis(), ev, m)
		})
}

// append checks the producer of a client's batch, whose header is h, and calls produce with the replica locked.
// records is zero for the writes of coordinators, which need no room in a quota.
func (r *Replica) append(
	ctx context.Context, opts *AppendOptions, w produceWaiter, h batch.Header, records batch.Validated,
	produce func(ident.Instant, replication.Produce),
) (appended bool) {
	r.mu.Lock()
	r.awaitLeadership(ctx, opts)
	if r.closed || opts.leaderEpoch != nil && *opts.leaderEpoch != r.partition.Core().LeaderEpoch() {
		r.mu.Unlock()
		result := exec.Produced{Code: replication.NotLeaderOrFollower, Base: -1, LogStart: -1, LogAppendTime: -1}
		w.Appended(w.slot, result, opts.Inline)
		return false
	}
	now := r.env.Clock.Now()
	code, message := r.partition.CheckTransaction(h, opts.Verification)
	if opts.NotAfter != 0 && now > opts.NotAfter {
		code = replication.RequestTimedOut
	} else if code == replication.None {
		code, message = r.checkSequence(now, opts.Sequences, h, w.slot)
	}
	if code == replication.None && r.partition.Core().Role() == replication.Leader {
		code, message = r.quota.check(r.partition.Log(), records)
	}
	if code != replication.None {
		start := r.partition.StartOffset()
		r.mu.Unlock()
		result := exec.Produced{Code: code, Base: -1, LogStart: start, LogAppendTime: -1, Message: message}
		w.Appended(w.slot, result, opts.Inline)
		return false
	}
	ev := replication.Produce{Token: r.token(), Acks: opts.Acks, Timeout: opts.Timeout}
	r.produces[ev.Token] = w
	before := r.partition.Log().EndOffset()
	work := r.services.slowLeader.begin(replication.WriteWork, r.partition.Core().Role())
	produce(now, ev)
	appended = r.partition.Log().EndOffset() > before
	r.services.slowLeader.end(work, appended)
	after := r.drain(now)
	r.mu.Unlock()
	r.act(after, opts.Inline)
	return appended
}

func (r *Replica) checkSequence(
	now ident.Instant, checker SequenceChecker, h batch.Header, slot int,
) (replication.Code, string) {
	core, l := r.partition.Core(), r.partition.Log()
	if checker == nil || !h.HasProducer() || h.BaseSequence == 0 {
		return replication.None, ""
	}
	if core.Role() != replication.Leader || r.partition.Mirror().ReadOnly() || l.ChecksSequence(h) {
		return replication.None, ""
	}
	return checker.CheckSequence(slot, UncheckedBatch{
		Header: h, Topic: r.topic, EmptyLog: l.EndOffset() == 0,
		Elected: core.LeaderEpoch() > 0, LeaderFor: now.Sub(r.leadershipWait.leadsSince),
	})
}
