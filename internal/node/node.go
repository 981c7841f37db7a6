package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/buildinfo"
	"github.com/highwater-io/highwater/internal/node/audit"
	"github.com/highwater-io/highwater/internal/node/auth"
	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/facts"
	"github.com/highwater-io/highwater/internal/node/fdcache"
	"github.com/highwater-io/highwater/internal/node/kafkaapi"
	"github.com/highwater-io/highwater/internal/node/kraft"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/quota"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/node/restore"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/admission"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication/autoflush"
)

// Node is one incarnation of a node. Run creates, runs and stops it.
type Node struct {
	cfg         Config
	logger      *slog.Logger
	clock       loop.Clock
	dataDir     *logdir.Dir // of a data node
	metadataDir *logdir.Dir
	backoff     *logdir.Prober
	settings    *config.Live
	opened      bool // open succeeded
	incarnation ident.UUID
	hosts       *wire.HostTable
	dialer      *wire.Dialer
	tls         *nodeTLS
	metrics     *nodeMetrics
	facts       *facts.Stream
	trail       *audit.Trail
	memory      *membudget.Budget
	clientGate  *admission.Gate

	authorizer    wire.Authorizer
	watchdog      *loop.Watchdog
	watchdogTicks <-chan time.Time

	// Set by open.
	controllers *ctrlclient.Client
	quorum      *kraft.Member
	broker      *broker // nil without the data role
	router      *kafkaapi.Router
	bucket      *bucket // nil without tiered storage
	// importer is nil except on a voter with a restore. The HTTP listener can read it during open.
	importer atomic.Pointer[restore.Importer]

	servers    []*wire.Server
	revalidate chan struct{}    // wakes closeRevokedSessions
	providers  []*auth.Provider // of the client listeners that have one
	running    sync.WaitGroup

	fatalOnce sync.Once
	fatal     chan error
}

// newNode returns a node that has opened nothing yet.
func newNode(cfg Config, logger *slog.Logger, fsys vfs.FS, backoff *logdir.Prober) (*Node, error) {
	n := &Node{
		cfg: cfg, logger: logger.With("node", cfg.NodeID), clock: loop.NewNodeClock(), authorizer: wire.AllowAll{}, backoff: backoff,
		metrics: newMetrics(), memory: membudget.New(cfg.MemoryLimitBytes), fatal: make(chan error, 1),
		revalidate: make(chan struct{}, 1),
	}
	if _, err := rand.Read(n.incarnation[:]); err != nil {
		return nil, fmt.Errorf("generate an incarnation id: %w", err)
	}
	bootID, _ := replicas.ReadBootID(cfg.BootIDFile) // A broker logs the error when it opens its replicas.
	n.incarnation = autoflush.Incarnation(n.incarnation, bootID)
	var err error
	if n.tls, err = newNodeTLS(cfg.NodeID, cfg.Security, n.clock.Wall, n.logger, n.metrics.tls); err != nil {
		return nil, err
	}
	n.facts = facts.NewStream(n.incarnation, reportedDefaults(cfg.Shared.Defaults))
	n.trail = n.newTrail()
	n.watchdog, n.watchdogTicks = loop.NewWatchdog(n.logger), time.Tick(loop.WatchdogInterval)
	n.settings = config.NewLive(cfg.Shared.settings())
	n.clientGate = n.newClientGate()
	descriptors := fdcache.New(n.memory.MaxFileDescriptors)
	n.metrics.registry.MustRegister(descriptors)
	n.metadataDir = logdir.NewCached(descriptors, fsys, cfg.MetadataDir, 0)
	n.dataDir = logdir.NewCached(descriptors, fsys, cfg.DataDir, cfg.MinFreeBytes)
	backoff.Resume(n.dataDir)
	return n, nil
}

// open creates the node's components without starting them.
func (n *Node) open() error {
	err := n.openBucket()
	if err != nil {
		return err
	}
	n.dialer = &wire.Dialer{
		Hosts: n.hosts, Timeout: n.cfg.Timing.RequestTimeout, ClientID: fmt.Sprintf("highwater-node-%d", n.cfg.NodeID),
		SoftwareName: "highwater-node", SoftwareVersion: softwareVersion(),
	}
	n.tls.secureDialer(n.dialer)
	n.controllers = ctrlclient.New(ctrlclient.NewPool(n.dialer), n.cfg.Timing.RequestTimeout)
	n.quorum, err = kraft.Open(kraft.Options{
		Config: n.cfg.resolve(), Logger: n.logger, Clock: n.clock, Dir: n.metadataDir, Dialer: n.dialer,
		Settings: n.settings, Facts: n.facts, Metrics: n.metrics.kraft, Controller: n.controllers, Stop: n.stop,
	})
	if err != nil {
		return err
	}
	n.metrics.registry.MustRegister(append(n.quorum.Collectors(), memoryCollector{n.memory, n.clientGate}, logdir.NewMetadataCollector(n.metadataDir))...)
	n.quorum.WatchLoops(n.watchdog)
	if err := n.openAuthorizer(); err != nil {
		return err
	}
	// A restart would reopen a failed disk.
	n.watchdog.SuspendWhile(func() bool { return n.dataDir.Offline() != nil })

	backends := kafkaapi.Backends{
		ClusterID: n.cfg.Shared.ClusterID, Quorum: n.quorum, Controller: n.quorum, Authorizer: n.authorizer, Trail: n.trail,
		MaxGroupConfigBytes: brokerconfig.GroupBudget(n.memory.MaxConfigBytes),
	}
	if n.cfg.Data {
		if n.broker, err = n.openBroker(); err != nil {
			return err
		}
		backends.Broker = n.broker.api
	} else {
		backends.Quotas = quota.NewLimiter(n.clock.Now, n.logger)
		n.quorum.Subscribe(backends.Quotas)
		n.metrics.registry.MustRegister(backends.Quotas)
	}
	backends.OnPeerRejected = n.tls.peerRejected
	n.router, err = kafkaapi.NewRouter(backends)
	return err
}

// softwareVersion is the build's version in the form that KIP-511 asks for.
func softwareVersion() string {
	version := []byte(buildinfo.Version)
	for i, c := range version {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '-'
		if !letter {
			version[i] = '-'
		}
	}
	return string(version)
}

// stop ends the node for a reason that it can't go on with.
func (n *Node) stop(err error) {
	n.fatalOnce.Do(func() { n.fatal <- err })
}

// serve binds the listeners, runs the loops, and stops in order when ctx ends.
func (n *Node) serve(ctx context.Context) (err error) {
	// The loops outlive ctx: a controlled shutdown needs them.
	loops, cancel := context.WithCancel(context.Background())
	defer func() {
		cancel()
		n.closeServers() // they run among the loops
		n.running.Wait()
		n.trail.Flush()
		err = errors.Join(err, n.close())
	}()
	started := make(chan struct{})
	if err := n.listen(loops, started); err != nil {
		return err
	}
	n.quorum.Start(loops, &n.running)
	close(started)
	n.startRestore(loops)
	if n.cfg.ClockOffsetFile != "" {
		n.running.Go(func() { n.clock.FollowFile(loops, n.cfg.ClockOffsetFile, n.logger) })
	}
	n.running.Go(func() { n.followClocks(loops) })
	n.running.Go(func() { n.watchdog.Run(loops, n.watchdogTicks) })
	n.running.Go(func() { loop.Every(loops, audit.Interval, n.trail.Flush) })
	reload := &reloader{file: n.cfg.SharedFile, logger: n.logger, live: n.settings}
	n.running.Go(func() { reload.run(loops, n.publishThrottle) })
	if n.broker != nil {
		n.broker.replicas.Start(loops, &n.running)
		n.running.Go(func() { n.broker.session.Run(loops) })
		n.running.Go(func() { n.broker.lag.Run(loops) })
		n.running.Go(func() { n.broker.overdue.Run(loops) })
		n.running.Go(func() { n.broker.queues.Run(loops) })
		n.running.Go(func() { n.broker.mirrors.Run(loops) })
		if n.broker.tiering != nil {
			n.running.Go(func() { n.broker.tiering.Run(loops) })
			n.running.Go(func() { n.broker.relay.Run(loops) })
		}
		n.running.Go(func() { n.closeRevokedSessions(loops) })
		n.running.Go(func() { n.watchDataDir(loops) })
	}
	n.logger.Info("started", "version", buildinfo.Version, "voter", n.cfg.Voter, "data", n.cfg.Data, "cluster", n.cfg.Shared.ClusterID)

	select {
	case err := <-n.fatal:
		if !errors.Is(err, logdir.ErrReopen) {
			n.logger.Error("stopping after a fatal error", "error", err)
			n.closeServers()
			return err
		}
		leaving, done := context.WithTimeout(context.Background(), n.cfg.Timing.RequestTimeout)
		defer done()
		n.quorum.Resign(leaving)
		n.drainServers()
		return err
	case <-ctx.Done():
	}
	n.logger.Info("stopping")
	stopping, done := context.WithTimeout(context.Background(), n.cfg.Timing.ShutdownTimeout)
	defer done()
	if n.broker != nil {
		if err := n.broker.session.Shutdown(stopping); err != nil {
			n.logger.Warn("controlled shutdown failed; stopping without moving leaderships", "error", err)
		}
		n.broker.stopCoordinators()
		n.sendConsumersBack(stopping)
	}
	n.quorum.Resign(stopping)
	n.drainServers()
	return nil
}

// close ends what open made. The loops have ended.
func (n *Node) close() error {
	var errs []error
	n.closeServers()
	if n.broker != nil {
		n.broker.stopCoordinators()
		n.broker.leaders.Close()
		errs = append(errs, n.broker.replicas.Close())
	}
	if n.controllers != nil {
		n.controllers.Close()
	}
	if n.quorum != nil {
		errs = append(errs, n.quorum.Close())
	}
	return errors.Join(errs...)
}

// reportedDefaults returns the defaults that a node reads only at startup.
func reportedDefaults(d Defaults) nodeapi.Defaults {
	flush := FlushPageCache
	if d.Flush == FlushAlways {
		flush = FlushAlways
	}
	return nodeapi.Defaults{
		Flush:                   string(flush),
		ReplicaLagTimeMaxMillis: time.Duration(d.ReplicaLagTimeMax).Milliseconds(),
	}
}
