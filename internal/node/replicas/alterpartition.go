package replicas

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// alterPartitionManager sends the leaders' ISR proposals to the active controller. Like Kafka's AlterPartitionManager,
// it batches all waiting proposals and has one request in flight.
type alterPartitionManager struct {
	env        *host.Env
	controller Controller
	session    Session
	metrics    *isrMetrics
	activity   loop.Activity

	mu      sync.Mutex
	waiting map[*Replica]replication.Proposal
	kick    chan struct{}

	lastError string // the last logged error; used only by the loop
}

func newAlterPartitionManager(env *host.Env, c Controller, s Session, metrics *isrMetrics) *alterPartitionManager {
	return &alterPartitionManager{
		env: env, controller: c, session: s, metrics: metrics,
		waiting: map[*Replica]replication.Proposal{}, kick: make(chan struct{}, 1),
	}
}

// propose queues a proposal, and replaces an unsent one of the same replica.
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

// settle reports each proposal's outcome to its replica. If the outcome is unknown, the core repeats the proposal after
// a pause. No lock is held, because a replica may complete a request that also waits for other replicas of the batch
// (KAFKA-13254).
func (a *alterPartitionManager) settle(
	batch map[*Replica]replication.Proposal, resp *kmsg.AlterPartitionResponse, err error,
) {
	results := map[ident.TopicPartition]kmsg.AlterPartitionResponseTopicPartition{}
	code := replication.None
	switch {
	case err != nil:
		code = replication.NetworkException
		if err.Error() != a.lastError { // retries occur many times a second
			a.lastError = err.Error()
			a.env.Logger.Info("AlterPartition failed; retrying", "error", err)
		}
	case resp.ErrorCode != 0:
		code = replication.Code(resp.ErrorCode)
		a.metrics.alterError(resp.ErrorCode)
		if resp.ErrorCode == kerr.StaleBrokerEpoch.Code && a.session.Epoch() >= 0 {
			// An immediate heartbeat detects the stale epoch, and the broker re-registers.
			a.session.Wake()
		}
	default:
		a.lastError = ""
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
				done.NowPartitionEpoch = result.PartitionEpoch
				done.NowRecovering = result.LeaderRecoveryState == metadata.Recovering
				for _, id := range result.ISR {
					done.NowISR = append(done.NowISR, ident.NodeID(id))
				}
			}
		}
		r.do(func(now ident.Instant, p *exec.Partition) { p.AlterPartitionDone(now, done) })
	}
}

func (a *alterPartitionManager) request(
	ctx context.Context, batch map[*Replica]replication.Proposal,
) (*kmsg.AlterPartitionResponse, error) {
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
	response, err := a.controller.Request(ctx, ctrlclient.LaneAlter, req)
	if err != nil {
		return nil, err
	}
	resp, ok := response.(*kmsg.AlterPartitionResponse)
	if !ok {
		return nil, errors.New("unexpected response type for AlterPartition")
	}
	return resp, nil
}
