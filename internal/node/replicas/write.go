package replicas

import (
	"context"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Write validates and appends record batches with acks=all, waits until they are committed and returns their first
// offset. It is for coordinators, which pass the leader epoch in which they loaded their state: in any other epoch it
// fails with NOT_LEADER_OR_FOLLOWER. Errors wrap a *kerr.Error or ctx's error.
//
// With a *kerr.Error, the offset is ident.UnknownOffset if nothing was appended. Otherwise all batches are in the log,
// and will be committed if this replica stays the leader.
func (r *Replica) Write(
	ctx context.Context, epoch ident.Epoch, batches []byte, timeout time.Duration,
) (ident.Offset, error) {
	done := make(appendResult, 1)
	if prepared, err := r.prepare(ctx, batches); err != nil {
		done <- exec.Rejected(err)
	} else {
		opts := &AppendOptions{Acks: -1, Timeout: timeout, leaderEpoch: &epoch}
		r.append(ctx, opts, produceWaiter{done, 0}, batch.Header{ProducerID: -1}, batch.Validated{},
			func(now ident.Instant, ev replication.Produce) { r.partition.ProduceAsCoordinator(now, ev, prepared) })
	}
	select {
	case <-ctx.Done():
		return ident.UnknownOffset, ctx.Err()
	case result := <-done:
		if result.Code == replication.None {
			r.CountTraffic(nodeapi.FlowWrite, int64(len(batches)))
			return result.Base, nil
		}
		err := fmt.Errorf("append to %s-%d: %w", r.topic, r.id.Index, kafkaError(int16(result.Code)))
		if result.Message != "" {
			err = fmt.Errorf("%w (%s)", err, result.Message)
		}
		return result.Base, err
	}
}

// prepare returns a copy of the batches, in which those with records follow the topic's rules and codec.
func (r *Replica) prepare(ctx context.Context, batches []byte) ([]byte, error) {
	rules, job := r.ProduceRules(), r.env.Decompression.BoundedJob(ctx)
	prepared := make([]byte, 0, len(batches))
	for len(batches) > 0 {
		one, rest, h, err := batch.Next(batches)
		if err != nil {
			return nil, err
		}
		batches = rest
		if h.IsControl() {
			prepared = append(prepared, one...)
			continue
		}
		valid, err := batch.Validate(one, rules, job)
		if err == nil {
			valid, err = valid.Recompress(rules, job)
		}
		if err != nil {
			return nil, err
		}
		prepared = append(prepared, valid.Bytes()...)
		valid.Release()
	}
	return prepared, nil
}

type appendResult chan exec.Produced

func (c appendResult) Appended(_ int, result exec.Produced, _ *loop.Inline) { c <- result }
