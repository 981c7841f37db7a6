package node

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/auth"
	"github.com/highwater-io/highwater/internal/node/coordinator"
	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/kafkaapi"
	"github.com/highwater-io/highwater/internal/node/lifecycle"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/meter"
	"github.com/highwater-io/highwater/internal/node/mirrors"
	"github.com/highwater-io/highwater/internal/node/queues"
	"github.com/highwater-io/highwater/internal/node/relaying"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/node/tiering"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// broker holds the components of the data role.
type broker struct {
	session      *lifecycle.Session
	replicas     *replicas.Manager
	groups       *coordinator.Groups
	transactions *coordinator.Transactions
	lag          *coordinator.LagMonitor
	overdue      *coordinator.OverdueMonitor
	leaders      *wire.Pool // the coordinators' connections to brokers
	queues       *queues.Service
	api          *kafkaapi.Broker
	meter        *meter.Meter
	mirrors      *mirrors.Service
	tiering      *tiering.Service  // nil without a bucket
	relay        *relaying.Service // nil without a bucket
	// authenticator is nil unless a client listener authenticates.
	authenticator *auth.Authenticator
}

// openBroker creates the components of the data role and connects them to the quorum, the watchdog and the metrics.
func (n *Node) openBroker() (*broker, error) {
	cfg := n.cfg.resolve()
	authenticator, err := n.openAuthenticator()
	if err != nil {
		return nil, err
	}
	session := lifecycle.New(lifecycle.Options{
		Config: cfg, Logger: n.logger, Dir: n.dataDir, Incarnation: n.incarnation,
		Controller: n.controllers, Installing: n.quorum.Installing, Stop: n.stop,
	})
	b := &broker{session: session, leaders: &wire.Pool{Dialer: n.dialer}, authenticator: authenticator}
	if n.bucket != nil {
		n.openRelay(b)
	}
	unreachable := kafkaapi.NewUnreachableLeaders(cfg.Timing)
	manager, err := replicas.Open(replicas.Options{
		Config: cfg, Logger: n.logger, Clock: n.clock, Dir: n.dataDir, Incarnation: n.incarnation, Dialer: n.dialer,
		Memory: n.memory, Settings: n.settings, Facts: n.facts, Metrics: n.metrics.replicas,
		Controller: n.controllers, Session: session, Leaders: unreachable, Relay: b.relay, Stop: n.stop,
	})
	if err != nil {
		return nil, err
	}
	session.Attach(manager)
	b.replicas = manager
	n.openCoordinators(b)
	var remote kafkaapi.RemoteReader
	if n.bucket != nil {
		n.openTiering(b)
		remote = b.tiering.Fetch
	}
	b.queues = queues.New(queues.Options{
		NodeID: n.cfg.NodeID, Logger: n.logger, Clock: n.clock, Memory: n.memory, TopicDefaults: cfg.TopicDefaults,
		Replicas: manager, Remote: remote, Coordinator: b.groups.Find, Send: b.send, MultiTenant: n.multiTenant(),
		Notify: n.facts.Add, EachShard: b.groups.Each,
	})
	n.facts.SetQueues(b.queues.Blocked)
	b.meter = meter.New(n.clock.Now)
	b.api = kafkaapi.NewBroker(kafkaapi.BrokerOptions{
		Config: cfg, Logger: n.logger, Clock: n.clock, Memory: n.memory, Metrics: n.metrics.api,
		Controller: n.controllers, Replicas: manager, Followers: manager, Unreachable: unreachable, Epoch: session.Epoch,
		ReachesQuorum: session.ReachesQuorum,
		Groups:        b.groups, Transactions: b.transactions, Settings: n.settings, MultiTenant: n.multiTenant(), Remote: remote,
		Relay: b.relay, Meter: b.meter, Access: n.accessPolicy(), Queues: b.queues, LogBounds: func(req *wire.Request, g group.Summary) coordinator.BoundsFunc {
			return coordinator.LogBounds(req.Context(), b.leaders.Request, manager.Image(), g)
		},
	})
	b.mirrors = mirrors.New(mirrors.Options{
		NodeID: n.cfg.NodeID, ClusterID: n.cfg.Shared.ClusterID, File: n.cfg.MirrorsFile, Logger: n.logger, Clock: n.clock, Memory: n.memory.Mirrors,
		ProducerState: n.memory.ProducerState, Resolve: n.hosts.Dial, Replicas: manager, Groups: b.groups, Request: b.leaders.Request,
		CheckProducerID: b.api.CheckProducerID,
		Controller: func(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
			return n.controllers.Request(ctx, ctrlclient.LaneAdmin, request)
		},
	})
	n.quorum.SubscribeAccessControl(b.api.ACLsChanged)
	n.quorum.Subscribe(b.api, b.groups, b.transactions, manager, b.mirrors, b.meter)
	if b.tiering != nil {
		n.quorum.Subscribe(b.tiering)
	}
	manager.WatchLoops(n.watchdog)
	session.WatchLoops(n.watchdog)
	n.metrics.registry.MustRegister(lifecycle.NewCollector(session), logdir.NewCollector(n.dataDir), b.lag, b.overdue, b.mirrors, b.queues, b.meter)
	n.metrics.registry.MustRegister(append(manager.Collectors(), b.api.Collectors()...)...)
	return b, nil
}

// openCoordinators creates the coordinators of a broker that has its replicas. They use b.api only once they have metadata.
func (n *Node) openCoordinators(b *broker) {
	options := coordinator.Options{
		NodeID: n.cfg.NodeID, Incarnation: n.incarnation, Logger: n.logger, Clock: n.clock, Controller: n.controllers,
		Log: func(topic *metadata.Topic, index int32) (coordinator.Log, error) {
			replica, code := b.replicas.Hosted(topic, index)
			if code != nil {
				return nil, code
			}
			return replica, nil
		},
	}
	b.groups = coordinator.NewGroups(coordinator.GroupOptions{Options: options, Memory: n.memory.Groups, Metrics: n.metrics.groups})
	b.lag = coordinator.NewLagMonitor(coordinator.LagOptions{
		Clock: n.clock, Each: b.groups.Each, Image: b.replicas.Image,
		Request: func(ctx context.Context, address string, request kmsg.Request) (kmsg.Response, error) {
			return b.leaders.Peer(address, "lag").Request(ctx, request)
		},
	})
	b.transactions = coordinator.NewTransactions(coordinator.TransactionOptions{
		Options: options, Memory: n.memory.Transactions, Metrics: n.metrics.transactions, Settings: n.settings,
		NewProducerID: func() (int64, bool) { return b.api.NewProducerID() },
		Send: func(ctx context.Context, address, lane string, request kmsg.Request) (kmsg.Response, error) {
			return b.leaders.Peer(address, lane).Request(ctx, request)
		},
	})
	b.overdue = coordinator.NewOverdueMonitor(coordinator.OverdueOptions{
		NodeID: n.cfg.NodeID, Logger: n.logger, Clock: n.clock, Settings: n.settings, Notify: n.facts.Add, Replicas: b.replicas, Each: b.transactions.Each,
		Request: func(ctx context.Context, address string, request kmsg.Request) (kmsg.Response, error) {
			return b.leaders.Peer(address, "overdue").Request(ctx, request)
		},
	})
	n.facts.SetTransactions(b.overdue.Overdue)
}

// send sends a request to a broker's INTERNAL listener, on the connection with a given name.
func (b *broker) send(ctx context.Context, to ident.NodeID, connection string, request kmsg.Request) (kmsg.Response, error) {
	address, known := coordinator.InternalAddress(b.replicas.Image(), to)
	if !known {
		return nil, fmt.Errorf("broker %d is not registered", to)
	}
	return b.leaders.Peer(address, connection).Request(ctx, request)
}

func (b *broker) stopCoordinators() {
	b.transactions.Stop()
	b.groups.Stop()
}

// rackConsumerGrace is how long a node that stops stays for consumers that read from its followers.
const rackConsumerGrace = 5 * time.Second

// sendConsumersBack keeps a node that has left its ISRs answering for a while, so that a consumer that is between two
// fetches is sent to the leader too. No leader has changed for it, and some clients would dial this node for half an hour.
func (n *Node) sendConsumersBack(ctx context.Context) {
	if !n.broker.api.ServedFollowerRead() {
		return
	}
	n.logger.Info("delaying shutdown to redirect consumers from followers to leaders", "for", rackConsumerGrace)
	select {
	case <-ctx.Done():
	case <-time.After(rackConsumerGrace):
	}
}
