package kafkaapi

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/queues"
	"github.com/highwater-io/highwater/internal/node/quota"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/node/sequence"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Replicas gives the handlers access to the partitions on this broker.
type Replicas interface {
	// Image returns the committed metadata that the replicas follow.
	Image() *metadata.Image
	// Hosted returns the local replica of a partition, or the error for the client.
	Hosted(topic *metadata.Topic, index int32) (*replicas.Replica, *kerr.Error)
	// Settled reports whether every replica is open and has applied the image.
	Settled() bool
	// AwaitLeader waits, at most until the given time, for a replica that the image names as leader to be ready.
	AwaitLeader(ctx context.Context, id ident.TopicPartition, until ident.Instant)
	// DecompressionJob returns the decompression budget for one request.
	DecompressionJob(context.Context) *compression.Job
	// PersistLogStarts makes the log start offsets durable and then calls done.
	PersistLogStarts(done func(error))
	// Count returns the number of local replicas.
	Count() int64
	// Usage describes the data directory and the selected logs in it.
	Usage(selected func(topic string, index int32) bool) replicas.DirUsage
}

// FollowerObserver times the fetches of followers for slow leader detection.
type FollowerObserver interface {
	FollowerRequested(follower ident.NodeID, request *kmsg.FetchRequest)
	FollowerServed(follower ident.NodeID, id ident.TopicPartition, from ident.Offset, ahead bool)
}

// BrokerOptions are the dependencies of a Broker.
type BrokerOptions struct {
	Config       config.Config
	Logger       *slog.Logger
	Clock        loop.Clock
	Memory       *membudget.Budget
	Metrics      *Metrics
	Controller   *ctrlclient.Client
	Replicas     Replicas
	Followers    FollowerObserver
	Unreachable  *UnreachableLeaders
	Groups       Groups
	Transactions Transactions
	Queues       *queues.Service
	LogBounds    LogBounds
	Settings     *config.Live
	// Remote is nil without a bucket.
	Remote RemoteReader
	// MultiTenant limits each client principal to a share of the fetch sessions and of decompression.
	MultiTenant bool
	// Epoch returns the broker epoch, or -1 before registration.
	Epoch func() int64
}

// Broker holds the handlers of the INTERNAL and EXTERNAL listeners and the state that they share.
type Broker struct {
	cfg          config.Config
	logger       *slog.Logger
	clock        loop.Clock
	defaults     topicconfig.Defaults
	memory       *membudget.Budget
	metrics      *Metrics
	controllers  *ctrlclient.Client
	replicas     Replicas
	followers    FollowerObserver
	unreachable  *UnreachableLeaders
	epoch        func() int64
	groups       Groups
	transactions Transactions
	queues       *queues.Service
	logBounds    LogBounds
	settings     *config.Live
	multiTenant  bool
	remote       RemoteReader

	sessions       *fetchSessions
	quotas         *quota.Limiter
	producerIDs    *producerIDs
	sequences      *sequence.Guard
	creator        *topicCreator
	zones          *zoneTraffic
	confirmer      *leaderConfirmer
	readAsFollower atomic.Bool
	aclChanges     atomic.Uint64
}

// NewBroker returns the handlers of a broker. They are served through a Router.
func NewBroker(o BrokerOptions) *Broker {
	b := &Broker{
		cfg: o.Config, logger: o.Logger, clock: o.Clock, defaults: o.Config.TopicDefaults, memory: o.Memory, metrics: o.Metrics,
		controllers: o.Controller, replicas: o.Replicas, followers: o.Followers, unreachable: o.Unreachable, epoch: o.Epoch,
		groups: o.Groups, transactions: o.Transactions, settings: cmp.Or(o.Settings, config.NewLive(config.Settings{})),
		sessions: newFetchSessions(o.Clock), creator: newTopicCreator(o), quotas: quota.NewLimiter(o.Clock.Now, o.Logger),
		sequences: sequence.NewGuard(), multiTenant: o.MultiTenant, remote: o.Remote, zones: newZoneTraffic(o.Config.Rack),
		confirmer: newLeaderConfirmer(o), queues: o.Queues, logBounds: o.LogBounds,
	}
	b.producerIDs = newProducerIDs(b)
	return b
}

// ACLsChanged makes fetch sessions authorize their idle partitions again if the change affects ACLs. Call it once the
// authorizer sees the image. It takes constant time.
func (b *Broker) ACLsChanged(delta *metadata.Delta, image *metadata.Image) {
	if !image.SameACLs(delta.Base()) {
		b.aclChanges.Add(1)
	}
}

// MetadataChanged records the allocated producer ids, the deleted topics and the brokers' racks, and applies the client quotas.
func (b *Broker) MetadataChanged(delta *metadata.Delta, image *metadata.Image) {
	b.producerIDs.allocated.advance(image.NextProducerID())
	for _, topic := range delta.DeletedTopics() {
		b.sequences.TopicDeleted(topic.Name)
	}
	b.quotas.Update(image)
	if len(delta.ChangedBrokers()) > 0 {
		b.zones.update(image)
	}
}

// limitedToShare reports whether a request may use only its principal's share of a pool.
func (b *Broker) limitedToShare(req *wire.Request) bool {
	return b.multiTenant && req.Listener == wire.External
}

func (b *Broker) decompressionJob(req *wire.Request) *compression.Job {
	job := b.replicas.DecompressionJob(req.Context())
	if b.limitedToShare(req) {
		job.LimitToShareOf(req.Principal.Name)
	}
	return job
}

// ServedFollowerRead reports whether a consumer has ever read from a follower on this broker (KIP-392). It never resets:
// fetch sessions skip idle partitions, so inactivity does not prove that the consumer has left.
func (b *Broker) ServedFollowerRead() bool { return b.readAsFollower.Load() }
