package replicas

import (
	"context"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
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

	leaderEpoch *ident.Epoch  // if set, the append fails in any other epoch
	waitUntil   ident.Instant // the end of the wait for leadership; 0 before the first wait
}

// AppendWaiter receives the results of appends. It is an interface with a slot number, rather than a closure, so that an
// append allocates nothing.
type AppendWaiter interface {
	// Appended is called once per append, from any goroutine, with no replica locked. in belongs to that goroutine and
	// may be nil.
	Appended(slot int, result exec.Produced, in *loop.Inline)
}

// UncheckedBatch is a batch that continues a producer's sequence, of which the leader's log does not have the previous batch.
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
func (r *Replica) Append(ctx context.Context, opts *AppendOptions, records batch.Validated, w AppendWaiter, slot int) (appended bool) {
	r.mu.Lock()
	r.awaitLeadership(ctx, opts)
	if r.closed || opts.leaderEpoch != nil && *opts.leaderEpoch != r.partition.Core().LeaderEpoch() {
		r.mu.Unlock()
		w.Appended(slot, exec.Produced{Code: replication.NotLeaderOrFollower, Base: -1, LogStart: -1, LogAppendTime: -1}, opts.Inline)
		return false
	}
	now := r.manager.clock.Now()
	if code, message := r.checkSequence(now, opts.Sequences, records.Header(), slot); code != replication.None {
		start := r.partition.Log().StartOffset()
		r.mu.Unlock()
		w.Appended(slot, exec.Produced{Code: code, Base: -1, LogStart: start, LogAppendTime: -1, Message: message}, opts.Inline)
		return false
	}
	ev := replication.Produce{Token: r.token(), Acks: opts.Acks, Timeout: opts.Timeout}
	r.produces[ev.Token] = produceWaiter{w, slot}
	before := r.partition.Log().EndOffset()
	work := r.manager.slowLeader.begin(replication.WriteWork, r.partition.Core().Role())
	r.partition.ProduceValidated(now, ev, records)
	appended = r.partition.Log().EndOffset() > before
	r.manager.slowLeader.end(work, appended)
	after := r.drain(now)
	r.mu.Unlock()
	r.act(after, opts.Inline)
	return appended
}

func (r *Replica) checkSequence(now ident.Instant, checker SequenceChecker, h batch.Header, slot int) (replication.Code, string) {
	core, l := r.partition.Core(), r.partition.Log()
	if checker == nil || !h.HasProducer() || h.BaseSequence == 0 || core.Role() != replication.Leader || l.ChecksSequence(h) {
		return replication.None, ""
	}
	return checker.CheckSequence(slot, UncheckedBatch{
		Header: h, Topic: r.topic, EmptyLog: l.EndOffset() == 0, Elected: core.LeaderEpoch() > 0, LeaderFor: now.Sub(r.leadershipWait.leadsSince),
	})
}

// Write validates and appends one record batch with acks=all, waits until it is committed and returns its base offset.
// It is for coordinators, which pass the leader epoch in which they loaded their state: in any other epoch it fails with
// NOT_LEADER_OR_FOLLOWER. Errors wrap a *kerr.Error or ctx's error. As with Produce, a batch may still be committed after
// a timeout or a leader change.
func (r *Replica) Write(ctx context.Context, epoch ident.Epoch, records []byte, timeout time.Duration) (ident.Offset, error) {
	done := make(appendResult, 1)
	rules, job := r.ProduceRules(), r.manager.DecompressionJob(ctx)
	valid, err := batch.Validate(records, rules, job)
	if err == nil {
		valid, err = valid.Recompress(rules, job)
	}
	if err != nil {
		done <- exec.Rejected(err)
	} else {
		r.Append(ctx, &AppendOptions{Acks: -1, Timeout: timeout, leaderEpoch: &epoch}, valid, done, 0)
		valid.Release()
	}
	select {
	case <-ctx.Done():
		return ident.UnknownOffset, ctx.Err()
	case result := <-done:
		if result.Code == replication.None {
			return result.Base, nil
		}
		err := fmt.Errorf("append to %s-%d: %w", r.topic, r.id.Index, kafkaError(int16(result.Code)))
		if result.Message != "" {
			err = fmt.Errorf("%w (%s)", err, result.Message)
		}
		return ident.UnknownOffset, err
	}
}

type appendResult chan exec.Produced

func (c appendResult) Appended(_ int, result exec.Produced, _ *loop.Inline) { c <- result }
