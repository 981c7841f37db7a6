package kraft

import (
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// controllerLoop runs the controller core of a voter: one goroutine, requests in the order of their arrival. An
// answer leaves when what it rests on is committed.
type controllerLoop struct {
	logger *slog.Logger
	clock  loop.Clock
	exec   *exec.Controller
	turned func() // is called at each turn
	led    func() // is called when it has become the active controller
	// registered says whether committed metadata has a broker.
	registered func(ident.NodeID) bool
	// settings has the current defaults for new topics, and the gated brokers.
	settings *config.Live

	// The queue has no bound of its own, since the goroutine itself puts into it (by an append that tells that the
	// leadership is over): the listeners bound the requests in flight.
	queueMu sync.Mutex
	queue   []queuedWork
	ended   bool
	kick    chan struct{}

	contactMu sync.Mutex
	contacts  map[contact]ident.Instant
	heard     map[ident.NodeID]ident.Instant // when a registered broker's heartbeat came last; for the metrics

	// active and decided are published after each event. They are outdated while leadership changes are queued.
	active            atomic.Bool
	decided           atomic.Pointer[metadata.Image]
	leadershipChanges atomic.Int32

	metrics  controllerMetrics
	activity loop.Activity
}

// queuedWork is an event and when it came.
type queuedWork struct {
	work func()
	at   ident.Instant
}

type contact struct {
	id          ident.NodeID
	brokerEpoch int64
}

func newControllerLoop(cfg config.Config, logger *slog.Logger, c loop.Clock, log exec.MetadataLog, seed uint64, metrics controllerMetrics) (*controllerLoop, error) {
	budget := membudget.New(cfg.MemoryLimitBytes)
	x, err := exec.NewController(exec.ControllerConfig{Self: cfg.NodeID, Log: log, Logger: logger, WallMillis: c.WallMillis, Core: controller.Config{
		Transactions:             true,
		ClusterID:                cfg.ClusterID.String(),
		Random:                   rand.NewPCG(seed, uint64(cfg.NodeID)),
		SessionTimeout:           cfg.Timing.SessionTimeout,
		HeartbeatInterval:        cfg.Timing.HeartbeatInterval,
		BalanceInterval:          cfg.BalanceInterval,
		DefaultReplicationFactor: cfg.DefaultReplicationFactor,
		DefaultNumPartitions:     cfg.DefaultPartitions,
		MaxReplicasPerBroker:     budget.MaxReplicasPerBroker,
		MaxConfigBytes:           budget.MaxConfigBytes,
		MaxACLBytes:              budget.MaxACLBytes,
		TopicDefaults:            cfg.TopicDefaults,
		TieredStorage:            cfg.TieredStorage,
		Time:                     c.Time,
		StartedAtMs:              c.WallMillis(),
		RestoreBrokers:           cfg.RestoreBrokers,
	}})
	if err != nil {
		return nil, err
	}
	return &controllerLoop{
		logger: logger, clock: c, exec: x, turned: func() {}, led: func() {}, registered: func(ident.NodeID) bool { return false },
		settings: config.NewLive(config.Settings{}),
		kick:     make(chan struct{}, 1), contacts: map[contact]ident.Instant{}, heard: map[ident.NodeID]ident.Instant{}, metrics: metrics,
	}, nil
}

// run works until ctx ends; then everybody who waits is told NOT_CONTROLLER.
func (c *controllerLoop) run(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		c.turned()
		c.publish()
		timer.Reset(max(0, c.clock.Until(c.exec.NextDeadline())))
		c.activity.Idle()
		select {
		case <-ctx.Done():
			c.stop()
			return
		case <-c.kick:
			c.workOff()
		case <-timer.C:
			c.tick()
		}
	}
}

// enqueue hands work to the goroutine; false when it has ended.
func (c *controllerLoop) enqueue(work func()) bool {
	c.queueMu.Lock()
	defer c.queueMu.Unlock()
	if c.ended {
		return false
	}
	c.queue = append(c.queue, queuedWork{work, c.clock.Now()})
	loop.Wake(c.kick)
	return true
}

// workOff does what is queued. What time brings does not wait for the end of a long queue.
func (c *controllerLoop) workOff() {
	c.queueMu.Lock()
	queue := c.queue
	c.queue = nil
	c.queueMu.Unlock()
	for _, q := range queue {
		if c.clock.Now() >= c.exec.NextDeadline() {
			c.tick()
		}
		began := c.clock.Now()
		c.activity.Begin()
		q.work()
		c.publish()
		c.metrics.queueSeconds.Observe(began.Sub(q.at).Seconds())
		c.metrics.workSeconds.Observe(c.clock.Now().Sub(began).Seconds())
	}
}

// stop answers all who wait, those in the queue too.
func (c *controllerLoop) stop() {
	c.exec.Stop()
	c.queueMu.Lock()
	c.ended = true
	c.queueMu.Unlock()
	c.workOff()
}

// decide queues a request; send receives the response, once.
func (c *controllerLoop) decide(request kmsg.Request, send exec.Send) {
	if heartbeat, ok := request.(*kmsg.BrokerHeartbeatRequest); ok {
		// It counts from now on, however long it waits in the queue.
		id := ident.NodeID(heartbeat.BrokerID)
		c.contactMu.Lock()
		now := c.clock.Now()
		c.contacts[contact{id, heartbeat.BrokerEpoch}] = now
		if c.registered(id) {
			c.heard[id] = now
		}
		c.contactMu.Unlock()
	}
	queued := c.enqueue(func() {
		c.noteContacts()
		settings := c.settings.Current()
		c.exec.Core().SetCreationDefaults(settings.DefaultPartitions, settings.DefaultReplicationFactor)
		c.exec.Handle(c.clock.Now(), request, send)
	})
	if !queued {
		send(exec.NotController(request), false)
	}
}

// tick decides what time alone brings.
func (c *controllerLoop) tick() {
	c.activity.Begin()
	c.noteContacts()
	c.exec.Core().SetGatedBrokers(c.settings.GatedBrokers())
	c.exec.Tick(c.clock.Now())
}

func (c *controllerLoop) noteContacts() {
	c.contactMu.Lock()
	contacts := c.contacts
	c.contacts = map[contact]ident.Instant{}
	c.contactMu.Unlock()
	for who, at := range contacts {
		c.exec.Core().Contact(at, who.id, who.brokerEpoch)
	}
}

// brokersChanged is told after metadata has registered or unregistered brokers.
func (c *controllerLoop) brokersChanged() {
	c.contactMu.Lock()
	defer c.contactMu.Unlock()
	maps.DeleteFunc(c.heard, func(id ident.NodeID, _ ident.Instant) bool { return !c.registered(id) })
}

// committed, becomeLeader and leadership are the executor's, from any goroutine.
func (c *controllerLoop) committed(highWatermark ident.Offset) {
	c.enqueue(func() { c.exec.Committed(highWatermark) })
}

func (c *controllerLoop) becomeLeader(epoch ident.Epoch, image *metadata.Image, next ident.Offset, openTransaction bool) {
	c.enqueue(func() {
		c.exec.BecomeLeader(c.clock.Now(), epoch, image, next, openTransaction)
		if c.exec.Core().Active() {
			c.led()
		}
	})
}

// unreachable is told of a broker that refuses connections, and when it may have begun to.
func (c *controllerLoop) unreachable(who contact, since ident.Instant) {
	c.enqueue(func() {
		c.noteContacts()
		c.exec.Unreachable(c.clock.Now(), who.id, who.brokerEpoch, since)
	})
}

func (c *controllerLoop) leadership(l raft.Leadership) {
	c.leadershipChanges.Add(1)
	c.enqueue(func() {
		c.exec.Leadership(l)
		c.publish()
		c.leadershipChanges.Add(-1)
	})
}
