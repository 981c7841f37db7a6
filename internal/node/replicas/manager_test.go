package replicas

import (
	"context"
	"log/slog"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/facts"
	"github.com/highwater-io/highwater/internal/node/lifecycle"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// testBroker is a manager with a real session and real request handlers. Only the offline loop runs.
type testBroker struct {
	*Manager
	*nodetest.Driver
	lifecycle  *lifecycle.Session
	registry   *prometheus.Registry
	settings   *config.Live
	installing bool
	// onStop fails the test, unless the test replaces it.
	onStop func(error)
}

// AttachAPI connects the request handlers to a driver. They import this package, so the external test package sets it.
var AttachAPI func(*nodetest.Driver, *Manager, Options, prometheus.Registerer)

// registrar is a controller that assigns broker epoch 100 and fails all other requests.
type registrar struct{}

func (registrar) Request(_ context.Context, _ string, req kmsg.Request) (kmsg.Response, error) {
	if req.Key() != kmsg.BrokerRegistration.Int16() {
		return nil, ctrlclient.ErrNoController
	}
	return &kmsg.BrokerRegistrationResponse{BrokerEpoch: 100}, nil
}

func (registrar) Leader() (raft.Leadership, <-chan struct{}) {
	return raft.Leadership{Leader: ident.NoNode}, nil
}

type ignoreLeaders struct{}

func (ignoreLeaders) FetchFailed(ident.NodeID, error) {}
func (ignoreLeaders) FetchSucceeded(ident.NodeID)     {}
func (ignoreLeaders) MetadataChanged(*metadata.Image) {}

func newTestBrokerWith(t testing.TB, fsys vfs.FS, change func(*config.Config)) *testBroker {
	t.Helper()
	cfg, logger := nodetest.BrokerConfig(), slog.New(slog.DiscardHandler)
	change(&cfg)
	if err := fsys.MkdirAll(cfg.DataDir, 0o755); err != nil {
		t.Fatal(err)
	}
	b := &testBroker{registry: prometheus.NewRegistry(), onStop: func(err error) { t.Errorf("the broker stops: %v", err) }}
	dir, stop := logdir.New(fsys, cfg.DataDir, cfg.MinFreeBytes), func(err error) { b.onStop(err) }
	b.lifecycle = lifecycle.New(lifecycle.Options{
		Config: cfg, Logger: logger, Dir: dir, Incarnation: nodetest.Incarnation, Controller: registrar{},
		Installing: func() bool { return b.installing }, Stop: stop,
	})
	options := Options{
		Config: cfg, Logger: logger, Clock: loop.NewClock(), Dir: dir, Incarnation: nodetest.Incarnation,
		Dialer: &wire.Dialer{Timeout: cfg.Timing.RequestTimeout}, Memory: membudget.New(cfg.MemoryLimitBytes),
		Settings: config.NewLive(config.Settings{FlushPageCache: true}), Facts: facts.NewStream(nodetest.Incarnation, nodeapi.Defaults{}), Metrics: NewMetrics(b.registry),
		Controller: registrar{}, Session: b.lifecycle, Leaders: ignoreLeaders{}, Stop: stop,
	}
	b.settings = options.Settings
	var err error
	if b.Manager, err = Open(options); err != nil {
		t.Fatal(err)
	}
	b.lifecycle.Attach(b.Manager)
	b.registry.MustRegister(b.Collectors()...)
	b.Driver = &nodetest.Driver{T: t, NodeID: cfg.NodeID, Settle: b.AwaitOpen, Committed: metadata.Empty()}
	AttachAPI(b.Driver, b.Manager, options, b.registry)
	var running sync.WaitGroup
	running.Go(func() { b.offlineLoop(t.Context()) })
	t.Cleanup(func() { running.Wait(); b.removals.Stop() })
	return b
}

// startSession registers the broker with epoch 100.
func (b *testBroker) startSession() {
	b.T.Helper()
	if err := b.lifecycle.Register(b.T.Context()); err != nil {
		b.T.Fatal(err)
	}
}

func newTestBroker(t testing.TB, fsys vfs.FS) *testBroker {
	t.Helper()
	return newTestBrokerWith(t, fsys, func(*config.Config) {})
}

// hostedReplica is a replica that must be here.
func (b *testBroker) hostedReplica(topic ident.UUID, index int32) *Replica {
	b.T.Helper()
	r, ok := b.hosted.get(ident.TopicPartition{Topic: topic, Index: index})
	if !ok {
		b.T.Fatalf("no replica of %s-%d", topic, index)
	}
	return r
}

// runTimers runs the broker's timers until the test ends.
func (b *testBroker) runTimers() {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { b.timers.run(ctx) })
	b.T.Cleanup(func() { cancel(); running.Wait() })
}
