package queues

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/node/tiering"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/membudget/ledger"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/share"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Replicas gives access to the partitions on this broker. replicas.Manager documents the methods.
type Replicas interface {
	Image() *metadata.Image
	Hosted(topic *metadata.Topic, index int32) (*replicas.Replica, *kerr.Error)
	DecompressionJob(context.Context) *compression.Job
}

// Options are the dependencies of a Service.
type Options struct {
	NodeID        ident.NodeID
	Logger        *slog.Logger
	Clock         loop.Clock
	Memory        *membudget.Budget
	TopicDefaults topicconfig.Defaults
	Replicas      Replicas
	// Remote returns records that only the bucket has. It is nil without a bucket.
	Remote func(tiering.Query) tiering.Records
	// Coordinator returns the broker that coordinates a group.
	Coordinator func(image *metadata.Image, group string) (ident.NodeID, bool)
	// EachShard visits the groups that this broker coordinates.
	EachShard func(func(*group.Shard)) (loading int)
	// Send sends a request to a broker, which may be this one, on the connection with a given name.
	Send func(ctx context.Context, broker ident.NodeID, connection string, request kmsg.Request) (kmsg.Response, error)
	// Notify, if set, reports that the result of Blocked has changed.
	Notify func(nodeapi.Fact) int64
	// MultiTenant limits each principal to a share of the sessions and the memory.
	MultiTenant bool
}

// Service holds this broker's share sessions and share-partitions. It is safe for concurrent use.
type Service struct {
	o       Options
	ctx     context.Context
	stop    context.CancelFunc
	workers loop.Group
	// couriers limits the dead letters in memory.
	couriers    *semaphore.Weighted
	suspensions suspensions
	*monitor

	mu         sync.Mutex
	sessions   map[Member]*session
	queues     map[string]*queue // by group, while it has partitions
	principals ledger.Ledger[string, usage]
	unloaded   map[unloadedKey]ident.Instant // with the time of the last reminder
	lastHolder share.Holder
	// overdrawn is what forced reservations hold beyond their principals' shares. It does not count against others.
	overdrawn int64
}

// New returns a service without sessions. The caller calls Run.
func New(o Options) *Service {
	s := &Service{
		o: o, couriers: semaphore.NewWeighted(maxCouriers), monitor: newMonitor(),
		sessions: map[Member]*session{}, queues: map[string]*queue{}, unloaded: map[unloadedKey]ident.Instant{},
	}
	s.ctx, s.stop = context.WithCancel(context.Background())
	return s
}

// Run checks the partitions periodically. When ctx ends, it closes them and ends all goroutines.
func (s *Service) Run(ctx context.Context) {
	s.workers.Go(func() { loop.Every(ctx, reminderInterval, s.sendReminders) })
	loop.Every(ctx, checkInterval, s.check)
	s.stop()
	s.workers.Stop()
	for _, p := range s.all() {
		p.close(kerr.NotLeaderForPartition)
	}
}

// The memory of a session, and of a partition. A session pays for each of its partitions as if it were the only one, which
// keeps the partitions that its fetches load within twice the budget.
const (
	sessionBytes   = 2 << 10
	partitionBytes = 1<<10 + minWindow*share.SlotBytes
	// minWindow is the window that a partition has even without free memory.
	minWindow = 32
)

// usage is what a principal holds.
type usage struct{ bytes, sessions int64 }

// Plus implements ledger.Usage.
func (u usage) Plus(other usage) usage {
	return usage{u.bytes + other.bytes, u.sessions + other.sessions}
}

// reservation is the memory of a session or a partition. Its owner's mutex guards it.
type reservation struct {
	// principal is a journal.OwnerName, because a coordinator knows the owner of a group only in that form.
	principal string
	bytes     int64
}

// urgency is how much of the memory a reservation may use.
type urgency int

const (
	// optional growth leaves a quarter free, so that windows cannot keep members from opening sessions.
	optional urgency = iota
	needed
	forced
)

// resize reports whether a reservation could be changed. Shrinking always succeeds.
func (s *Service) resize(r *reservation, bytes int64, u urgency) bool {
	growth, quota := bytes-r.bytes, s.o.Memory.Queues
	if growth == 0 {
		return true
	}
	capacity := quota.Capacity()
	if u == optional {
		capacity -= capacity / 4
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	held := s.principals.Of(r.principal).bytes
	switch {
	case growth < 0:
		quota.Release(-growth)
	case u == forced || quota.Used()-s.overdrawn+growth <= capacity && s.withinShare(held+growth, capacity):
		quota.Overdraw(growth)
	default:
		return false
	}
	s.principals.Add(r.principal, usage{bytes: growth})
	if limit := membudget.PrincipalShare(quota.Capacity()); s.o.MultiTenant {
		s.overdrawn += max(held+growth-limit, 0) - max(held-limit, 0)
	}
	r.bytes = bytes
	return true
}

func (s *Service) withinShare(held, capacity int64) bool {
	return !s.o.MultiTenant || held <= max(membudget.PrincipalShare(capacity), 1)
}

// errReload closes a partition that the next fetch should load again.
var errReload = errors.New("the group's state must be loaded again")

// led returns the local replica of a partition that this broker leads, and its leader epoch.
func (s *Service) led(id ident.TopicPartition) (*metadata.Topic, *replicas.Replica, ident.Epoch, *kerr.Error) {
	topic, exists := s.o.Replicas.Image().TopicByID(id.Topic)
	if !exists {
		return nil, nil, 0, kerr.UnknownTopicID
	}
	replica, code := s.o.Replicas.Hosted(topic, id.Index)
	if code != nil {
		return nil, nil, 0, code
	}
	state, _ := topic.Partition(id.Index)
	if state.Leader != s.o.NodeID {
		return nil, nil, 0, kerr.NotLeaderForPartition
	}
	return topic, replica, state.LeaderEpoch, nil
}

// attach returns a group's partition for a session that has not used it yet, and starts loading it if necessary. The
// caller must detach it.
func (s *Service) attach(group, principal string, id ident.TopicPartition) (*partition, *kerr.Error) {
	topic, replica, epoch, code := s.led(id)
	if code != nil {
		return nil, code
	}
	s.mu.Lock()
	q := s.queues[group]
	if q == nil {
		q = newQueue(s, group)
		s.queues[group] = q
	}
	p := q.partitions[id]
	if p == nil {
		p = newPartition(q, id, topic.Name, replica, epoch, principal)
		q.partitions[id] = p
	}
	s.mu.Unlock()
	p.attached()
	return p, nil
}

// remove deletes a closed partition from the table.
func (s *Service) remove(p *partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(p.queue.partitions, p.id)
	if len(p.queue.partitions) == 0 {
		delete(s.queues, p.queue.group)
	}
}

// find returns a group's partition, or nil.
func (s *Service) find(group string, id ident.TopicPartition) *partition {
	s.mu.Lock()
	defer s.mu.Unlock()
	if q := s.queues[group]; q != nil {
		return q.partitions[id]
	}
	return nil
}

// partitionsOf returns the partitions of one group.
func (s *Service) partitionsOf(group string) []*partition {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queues[group].appendPartitions(nil)
}

func (s *Service) all() (partitions []*partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, q := range s.queues {
		partitions = q.appendPartitions(partitions)
	}
	return partitions
}
