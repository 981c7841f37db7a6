package kafkaapi

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/meter"
	"github.com/highwater-io/highwater/internal/node/queues"
	"github.com/highwater-io/highwater/internal/node/quota"
	"github.com/highwater-io/highwater/internal/node/relaying"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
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
	// View describes the selected replicas.
	View(selected func(topic string, index int32) bool) nodeapi.Broker
}

// FollowerObserver times the fetches of followers for slow leader detection.
type FollowerObserver interface {
	FollowerRequested(follower ident.NodeID, arrived ident.Instant, request *kmsg.FetchRequest)
	FollowerServed(follower ident.NodeID, arrived ident.Instant, id ident.TopicPartition, from ident.Offset, ahead bool)
}

// BrokerOptions are the dependencies of a Broker.
type BrokerOptions struct {
	// Relay is nil without a bucket.
	Relay        *relaying.Service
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
	Meter        *meter.Meter
	Access       access.Policy
	// Remote is nil without a bucket.
	Remote RemoteReader
	// MultiTenant limits each client principal to a share of the fetch sessions and of decompression.
	MultiTenant bool
	// Epoch returns the broker epoch, or -1 before registration.
	Epoch func() int64
	// ReachesQuorum reports whether the broker's last heartbeat succeeded.
	ReachesQuorum func() bool
}

// Broker connects the handlers of the INTERNAL and EXTERNAL listeners to the node. It serves no request itself, and no
// handler refers to it.
type Broker struct {
	produce      *produceHandler
	fetch        *fetchHandler
	offsets      *offsetHandler
	logs         *logHandler
	metadata     *metadataHandler
	configs      *configHandler
	access       *accessHandler
	finder       *coordinatorFinder
	groups       *groupHandler
	shareGroups  *shareGroupHandler
	shareFetch   *shareFetchHandler
	transactions *transactionHandler
	markers      *markerHandler
	forwarder    *forwarder

	// Several handlers use these, and MetadataChanged updates them.
	quotas      *quota.Limiter
	producerIDs *producerIDs
	zones       *zoneDirectory

	meter *meter.Meter
}

// NewBroker returns the handlers of a broker. They are served through a Router.
func NewBroker(o BrokerOptions) *Broker {
	var (
		cfg            = o.Config
		image          = o.Replicas.Image
		tenancy        = tenancy{multiTenant: o.MultiTenant}
		settings       = cmp.Or(o.Settings, config.NewLive(config.Settings{}))
		quotas         = quota.NewLimiter(o.Clock.Now, o.Logger)
		producerIDs    = newProducerIDs(cfg.ClusterID, cfg.NodeID, o.Epoch, o.Controller)
		zones          = newZoneDirectory(cfg.Rack, o.Clock.Now)
		confirmer      = newLeaderConfirmer(o)
		priority       = new(producerPriority)
		readAsFollower = new(atomic.Bool)
		isolated       = &isolation{clock: o.Clock, reachesQuorum: o.ReachesQuorum}
	)
	return &Broker{
		produce: &produceHandler{
			replicas: o.Replicas, clock: o.Clock, tenancy: tenancy, quotas: quotas, metrics: o.Metrics, zones: zones,
			transactions: o.Transactions, producerIDs: &producerIDs.allocated, sequences: newSequenceGuard(), priority: priority,
		},
		fetch: &fetchHandler{
			replicas: o.Replicas, followers: o.Followers, remote: o.Remote, confirmer: confirmer, clock: o.Clock,
			tenancy: tenancy, memory: o.Memory, quotas: quotas, metrics: o.Metrics, zones: zones,
			self: cfg.NodeID, sessions: newFetchSessions(o.Clock), producers: priority, relay: o.Relay,
			readAsFollower: readAsFollower, isolation: isolated,
		},
		offsets: &offsetHandler{replicas: o.Replicas, confirmer: confirmer, clock: o.Clock, tenancy: tenancy},
		logs:    &logHandler{replicas: o.Replicas, clock: o.Clock, metrics: o.Metrics},
		metadata: &metadataHandler{
			clusterID: cfg.ClusterID, nodeID: cfg.NodeID, image: image, unreachable: o.Unreachable, isolation: isolated,
			readAsFollower: readAsFollower, settings: settings, creator: newTopicCreator(o),
			queries: &queryHandler{
				clusterID: cfg.ClusterID, replicas: o.Replicas, image: image, meter: o.Meter, policy: o.Access,
				groups: o.Groups, topicDefaults: cfg.TopicDefaults, confirmer: confirmer, windows: o.Queues, zones: zones,
			},
		},
		configs:     &configHandler{image: image, cfg: cfg, settings: settings, memory: o.Memory},
		access:      &accessHandler{image: image},
		finder:      &coordinatorFinder{image: image, groups: o.Groups, transactions: o.Transactions},
		groups:      &groupHandler{image: image, groups: o.Groups},
		shareGroups: &shareGroupHandler{image: image, groups: o.Groups, logBounds: o.LogBounds},
		shareFetch:  &shareFetchHandler{image: image, queues: o.Queues, quotas: quotas, metrics: o.Metrics, zones: zones},
		transactions: &transactionHandler{
			image: image, transactions: o.Transactions, groups: o.Groups, producerIDs: producerIDs,
			clock: o.Clock, logger: o.Logger,
		},
		markers:   &markerHandler{replicas: o.Replicas, groups: o.Groups, clock: o.Clock},
		forwarder: &forwarder{controllers: o.Controller, retryBackoff: cfg.Timing.RetryBackoff, logger: o.Logger},

		quotas: quotas, producerIDs: producerIDs, zones: zones, meter: o.Meter,
	}
}

// Observe fits wire.ServerConfig.Observe. Only the connections that it has observed have a zone by their address.
func (b *Broker) Observe(c activity.Connection, oldPassword func() bool) wire.Observer {
	return newClientConnection(b.meter.Observe(c, oldPassword), &c)
}

// ACLsChanged makes fetch sessions authorize their idle partitions again if the change affects ACLs. Call it once the
// authorizer sees the image. It takes constant time.
func (b *Broker) ACLsChanged(delta *metadata.Delta, image *metadata.Image) {
	if !image.SameACLs(delta.Base()) {
		b.fetch.aclChanges.Add(1)
	}
}

// MetadataChanged records the allocated producer ids, the deleted topics and the zones, and applies the client quotas.
func (b *Broker) MetadataChanged(delta *metadata.Delta, image *metadata.Image) {
	b.producerIDs.allocated.advance(image.NextProducerID())
	for _, topic := range delta.DeletedTopics() {
		b.produce.sequences.TopicDeleted(topic.Name)
	}
	b.quotas.Update(image)
	b.zones.metadataChanged(delta, image)
}

// NewProducerID returns an id that no producer has had, or false if this broker must first get a block from the controller.
func (b *Broker) NewProducerID() (int64, bool) {
	id, asking := b.producerIDs.take(1)
	return id, asking == nil
}

// CheckProducerID returns an error for an id that this cluster may yet allocate. It can wait for the metadata.
func (b *Broker) CheckProducerID(ctx context.Context, id int64) error {
	return b.producerIDs.allocated.check(ctx, id, true)
}

// Collectors returns the metrics of the broker's fetch sessions, client quotas and traffic by zone.
func (b *Broker) Collectors() []prometheus.Collector {
	return []prometheus.Collector{b.fetch.sessions, b.quotas, b.zones}
}

// ServedFollowerRead reports whether a consumer has ever read from a follower on this broker (KIP-392). It never resets:
// fetch sessions skip idle partitions, so inactivity does not prove that the consumer has left.
func (b *Broker) ServedFollowerRead() bool { return b.fetch.readAsFollower.Load() }
