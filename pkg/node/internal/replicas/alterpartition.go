package replicas

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/node/internal/ctrlclient"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
	"github.com/highwater-io/highwater/pkg/node/internal/replicas/host"
	"github.com/highwater-io/highwater/pkg/replication"
)

// alterPartitionManager sends the leaders' ISR proposals to the active controller: all that wait in one request, one request
// at a time, as Kafka's AlterPartitionManager does.
type alterPartitionManager struct {
	env        *host.Env
	controller Controller
	session    Session
	metrics    *isrMetrics
	activity   loop.Activity

	mu      sync.Mutex
	waiting map[*Replica]replication.Proposal
	kick    chan struct{}

	trouble string // that the log has already; the loop's
}

func newAlterPartitionManager(env *host.Env, c Controller, s Session, metrics *isrMetrics) *alterPartitionManager {
	return &alterPartitionManager{
		env: env, controller: c, session: s, metrics: metrics,
		waiting: map[*Replica]replication.Proposal{}, kick: make(chan struct{}, 1),
	}
}

// propose queues a proposal; a newer one of the same replica takes the place of one that was not sent yet.
func (a *alterPartitionManager) propose(r *Replica, p replication.Proposal) {
	a.mu.Lock()
	a.waiting[r] = p
	a.mu.Unlock()
	loop.Wake(a.kick)
}

func (a *alterPartitionManager) take() map[*Replica]replication.Proposal {
	a.mu.Lock()
	defer a.mu.Unlock()
	taken := a.waiting
	a.waiting = map[*Replica]replication.Proposal{}
	return taken
}

func (a *alterPartitionManager) run(ctx context.Context) {
	for loop.Wait(ctx, a.kick) {
		a.activity.Begin()
		if batch := a.take(); len(batch) > 0 {
			a.send(ctx, batch)
		}
		a.activity.Idle()
	}
}

func (a *alterPartitionManager) send(ctx context.Context, batch map[*Replica]replication.Proposal) {
	started := time.Now()
	resp, err := a.request(ctx, batch)
	a.metrics.altered(time.Since(started), err)
	a.settle(batch, resp, err)
}

// settle tells each replica what became of its proposal. One whose answer is not known is proposed again by the core,
// unchanged, after a pause. No lock is held: what a replica completes may belong to a request that other replicas of the
// batch answer, too (KAFKA-13254).
func (a *alterPartitionManager) settle(batch map[*Replica]replication.Proposal, resp *kmsg.AlterPartitionResponse, err error) {
	results := map[ident.TopicPartition]kmsg.AlterPartitionResponseTopicPartition{}
	code := replication.None
	switch {
	case err != nil:
		code = replication.NetworkException
		if err.Error() != a.trouble { // it is tried again many times a second
			a.trouble = err.Error()
			a.env.Logger.Info("AlterPartition failed; retrying", "error", err)
		}
	case resp.ErrorCode != 0:
		code = replication.Code(resp.ErrorCode)
		a.metrics.alterError(resp.ErrorCode)
		if resp.ErrorCode == kerr.StaleBrokerEpoch.Code && a.session.Epoch() >= 0 {
			// A heartbeat finds out now, and the life cycle registers anew.
			a.session.Wake()
		}
	default:
		a.trouble = ""
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				results[ident.TopicPartition{Topic: topic.TopidID, Index: p.Partition}] = p
				a.metrics.alterError(p.ErrorCode)
			}
		}
	}
	for r, proposal := range batch {
		a.activity.Advance()
		done := replication.AlterPartitionDone{
			LeaderEpoch: proposal.LeaderEpoch, PartitionEpoch: proposal.PartitionEpoch, Code: code,
		}
		if code == replication.None {
			if result, ok := results[r.id]; !ok {
				done.Code = replication.UnknownServerError
			} else {
				done.Code = replication.Code(result.ErrorCode)
				done.NowLeader, done.NowLeaderEpoch = ident.NodeID(result.LeaderID), ident.Epoch(result.LeaderEpoch)
				done.NowPartitionEpoch, done.NowRecovering = result.PartitionEpoch, result.LeaderRecoveryState == metadata.Recovering
				for _, id := range result.ISR {
					done.NowISR = append(done.NowISR, ident.NodeID(id))
				}
			}
		}
		r.do(func(now ident.Instant, p *exec.Partition) { p.AlterPartitionDone(now, done) })
	}
}

func (a *alterPartitionManager) request(ctx context.Context, batch map[*Replica]replication.Proposal) (*kmsg.AlterPartitionResponse, error) {
	req := kmsg.NewPtrAlterPartitionRequest()
	req.BrokerID, req.BrokerEpoch = int32(a.env.Config.NodeID), a.session.Epoch()
	replicas := make([]*Replica, 0, len(batch))
	for r := range batch {
		replicas = append(replicas, r)
	}
	slices.SortFunc(replicas, func(x, y *Replica) int { return x.id.Compare(y.id) })
	for _, r := range replicas {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].TopicID != r.id.Topic {
			topic := kmsg.NewAlterPartitionRequestTopic()
			topic.TopicID = r.id.Topic
			req.Topics = append(req.Topics, topic)
		}
		proposal := batch[r]
		part := kmsg.NewAlterPartitionRequestTopicPartition()
		part.Partition = r.id.Index
		part.LeaderEpoch, part.PartitionEpoch = int32(proposal.LeaderEpoch), proposal.PartitionEpoch
		for _, m := range proposal.ISR {
			member := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
			member.BrokerID, member.BrokerEpoch = int32(m.ID), m.BrokerEpoch
			part.NewEpochISR = append(part.NewEpochISR, member)
		}
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, part)
	}
	answer, err := a.controller.Request(ctx, ctrlclient.LaneAlter, req)
	if err != nil {
		return nil, err
	}
	resp, ok := answer.(*kmsg.AlterPartitionResponse)
	if !ok {
		return nil, errors.New("unexpected response type for AlterPartition")
	}
	return resp, nil
}
