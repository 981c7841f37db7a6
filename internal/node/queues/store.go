package queues

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

const (
	// requestTimeout exceeds the time for which the receiver waits for a commit.
	requestTimeout = journal.CommitTimeout + time.Second
	// The pause after a failure doubles from minBackoff to maxBackoff.
	minBackoff, maxBackoff = 10 * time.Millisecond, time.Second
	// A request has at most partitionsPerRequest states. A write takes no further one once it has rangesPerRequest ranges.
	partitionsPerRequest, rangesPerRequest = 64, 4096
)

// queue is one group's partitions on this broker. They have one coordinator, so their loads and writes share requests.
// Changes that are made while a request is in flight share the next one.
type queue struct {
	service *Service
	group   string
	// connection is shared by the groups of one partition of the offsets topic, which can only stall together.
	connection string
	cached     atomic.Pointer[cachedConfig]

	// Guarded by Service.mu.
	partitions map[ident.TopicPartition]*partition
	pending    []*partition
	running    bool
}

type cachedConfig struct {
	image *metadata.Image
	share.Config
}

func newQueue(s *Service, id string) *queue {
	return &queue{
		service: s, group: id, partitions: map[ident.TopicPartition]*partition{},
		connection: "share-" + strconv.Itoa(int(group.PartitionFor(id, coordinatortopic.Partitions))),
	}
}

// appendPartitions accepts a nil queue. It requires Service.mu.
func (q *queue) appendPartitions(dst []*partition) []*partition {
	if q == nil {
		return dst
	}
	return slices.AppendSeq(dst, maps.Values(q.partitions))
}

func (q *queue) config() share.Config {
	image, c := q.service.o.Replicas.Image(), q.cached.Load()
	if c == nil || c.image != image {
		c = &cachedConfig{image, brokerconfig.ShareGroup(image, q.group)}
		q.cached.Store(c)
	}
	return c.Config
}

// schedule has a partition loaded or stored.
func (q *queue) schedule(p *partition) {
	q.service.mu.Lock()
	defer q.service.mu.Unlock()
	q.pending = append(q.pending, p)
	if !q.running {
		q.running = q.service.workers.Go(q.run)
	}
}

// next returns the partitions of the next round, or ends the goroutine's turn.
func (q *queue) next() []*partition {
	q.service.mu.Lock()
	defer q.service.mu.Unlock()
	n := min(len(q.pending), partitionsPerRequest)
	round := slices.Clone(q.pending[:n])
	q.pending, q.running = slices.Delete(q.pending, 0, n), n > 0
	return round
}

func (q *queue) run() {
	for round := q.next(); len(round) > 0; round = q.next() {
		var loads, writes []*partition
		request, ranges := &kmsg.WriteShareGroupStateRequest{GroupID: q.group}, 0
		for _, p := range round {
			p.mu.Lock()
			switch {
			case p.closed != nil:
			case p.core == nil:
				loads = append(loads, p)
			case ranges >= rangesPerRequest:
				q.schedule(p)
			default:
				state := p.core.NextWrite()
				writes, ranges = append(writes, p), ranges+len(state.Ranges)+len(state.Archived)
				request.Topics = append(request.Topics, kmsg.WriteShareGroupStateRequestTopic{
					TopicID: p.id.Topic, Partitions: []share.WriteEntry{state.WriteEntry(p.id.Index)},
				})
			}
			p.mu.Unlock()
		}
		if len(writes) > 0 {
			q.write(writes, request)
		}
		if len(loads) > 0 {
			q.load(loads)
		}
	}
}

// send returns the coordinator's response. Each entry of a request has one partition, and the response keeps their order.
func (q *queue) send(request kmsg.Request) (kmsg.Response, error) {
	s := q.service
	coordinator, known := s.o.Coordinator(s.o.Replicas.Image(), q.group)
	if !known {
		return nil, kerr.CoordinatorNotAvailable
	}
	ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
	defer cancel()
	return s.o.Send(ctx, coordinator, q.connection, request)
}

var (
	errOmitted         = errors.New("the response omits the partition")
	errCoordinatorFull = errors.New("the group's coordinator has no memory for its state; " +
		"delete unused groups or raise the memory limit")
)

func (q *queue) write(partitions []*partition, request *kmsg.WriteShareGroupStateRequest) {
	response, failed := q.send(request)
	for i, p := range partitions {
		err := failed
		if err == nil {
			err = errOmitted
			if topics := response.(*kmsg.WriteShareGroupStateResponse).Topics; i < len(topics) && len(topics[i].Partitions) == 1 {
				err = kerr.ErrorForCode(topics[i].Partitions[0].ErrorCode)
			}
		}
		switch {
		case err == nil:
			p.change(func(core *share.Partition) {
				core.Stored()
				close(p.progress)
				p.storing, p.progress, p.health.state = false, make(chan struct{}), failure{}
			})
		case errors.Is(err, kerr.FencedStateEpoch):
			p.fenced()
		case errors.Is(err, kerr.GroupMaxSizeReached):
			p.change(func(core *share.Partition) {
				core.Refused()
				core.Pause()
			})
			p.retry(errCoordinatorFull)
		default:
			// Records that are delivered while nothing can be stored would all be delivered again after a crash.
			p.change((*share.Partition).Pause)
			p.retry(fmt.Errorf("the group's coordinator cannot store its state: %w", err))
		}
	}
}

// fenced closes the partition. If it has never stored a write, it first waits, because a deposed leader would otherwise load
// the state in a loop until it learns of its successor.
func (p *partition) fenced() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.core.IsStored(1) {
		p.closeLocked(errReload)
		return
	}
	time.AfterFunc(10*minBackoff, func() { p.close(errReload) })
}

func (q *queue) load(partitions []*partition) {
	request := &kmsg.ReadShareGroupStateRequest{GroupID: q.group}
	for _, p := range partitions {
		request.Topics = append(request.Topics, kmsg.ReadShareGroupStateRequestTopic{
			TopicID:    p.id.Topic,
			Partitions: []kmsg.ReadShareGroupStateRequestTopicPartition{{Partition: p.id.Index, LeaderEpoch: int32(p.epoch)}},
		})
	}
	response, failed := q.send(request)
	for i, p := range partitions {
		var state share.State
		err := failed
		if err == nil {
			state, err = readResult(response.(*kmsg.ReadShareGroupStateResponse), i)
		}
		switch {
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			p.close(kerr.UnknownTopicOrPartition)
		case err != nil:
			p.retry(fmt.Errorf("the group's coordinator cannot provide its state: %w", err))
		default:
			q.service.workers.Go(func() {
				if err := p.start(state); err != nil {
					p.retry(err)
				}
			})
		}
	}
}

func readResult(response *kmsg.ReadShareGroupStateResponse, i int) (share.State, error) {
	if i >= len(response.Topics) || len(response.Topics[i].Partitions) != 1 {
		return share.State{}, errOmitted
	}
	result := response.Topics[i].Partitions[0]
	if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
		return share.State{}, err
	}
	return share.Read(result)
}

// retry schedules a partition again after a pause.
func (p *partition) retry(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	time.AfterFunc(p.health.state.note(p.o.Clock.Now(), err), func() { p.queue.schedule(p) })
}
