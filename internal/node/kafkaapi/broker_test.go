package kafkaapi

import (
	"context"
	"log/slog"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/facts"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// testBroker is the handlers of broker 0 over real replicas. No loop runs and no controller is known.
type testBroker struct {
	*Broker
	*nodetest.Driver
	dir *logdir.Dir
	// The dependencies that tests inspect or change.
	options          BrokerOptions
	replicas         Replicas
	memory           *membudget.Budget
	logger           *slog.Logger
	groupCoordinator *oneShard
}

type unregistered struct{}

func (unregistered) Epoch() int64                          { return -1 }
func (unregistered) Wake()                                 {}
func (unregistered) MetadataApplied(*metadata.Image, bool) {}

func newTestBroker(t testing.TB, changes ...func(*BrokerOptions)) *testBroker {
	t.Helper()
	return newTestBrokerOn(t, vfs.NewMem(), changes...)
}

func newTestBrokerOn(t testing.TB, fsys vfs.FS, changes ...func(*BrokerOptions)) *testBroker {
	t.Helper()
	cfg, logger := nodetest.BrokerConfig(), slog.New(slog.DiscardHandler)
	if err := fsys.MkdirAll(cfg.DataDir, 0o755); err != nil {
		t.Fatal(err)
	}
	registry, dialer, dir := prometheus.NewRegistry(), &wire.Dialer{}, logdir.New(fsys, cfg.DataDir, 0)
	o := BrokerOptions{
		Config: cfg, Logger: logger, Clock: loop.NewClock(), Memory: membudget.New(0), Metrics: NewMetrics(registry),
		Controller: ctrlclient.New(ctrlclient.NewPool(dialer), cfg.Timing.RequestTimeout), Unreachable: NewUnreachableLeaders(cfg.Timing), Epoch: unregistered{}.Epoch,
		ReachesQuorum: func() bool { return true },
	}
	manager, err := replicas.Open(replicas.Options{
		Config: cfg, Logger: logger, Clock: o.Clock, Dir: dir, Incarnation: nodetest.Incarnation, Dialer: dialer,
		Memory: o.Memory, Settings: config.NewLive(config.Settings{FlushPageCache: true}), Facts: facts.NewStream(nodetest.Incarnation, nodeapi.Defaults{}),
		Metrics: replicas.NewMetrics(registry), Controller: o.Controller, Session: unregistered{}, Leaders: o.Unreachable,
		Stop: func(err error) { t.Errorf("the broker stops: %v", err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := manager.Close(); err != nil {
			t.Error(err)
		}
	})
	o.Replicas, o.Followers, o.Transactions = manager, manager, newOneTxnShard(o.Memory)
	o.LogBounds = func(*wire.Request, group.Summary) func(string, int32) (int64, nodeapi.Tail, bool) {
		return func(string, int32) (int64, nodeapi.Tail, bool) { return 0, nodeapi.Tail{}, false }
	}
	groups := &oneShard{}
	o.Groups, o.Settings = groups, config.NewLive(config.Settings{})
	for _, change := range changes {
		change(&o)
	}
	b := NewBroker(o)
	b.fetch.confirmer.highWatermark = func(context.Context) (ident.Offset, error) { return 0, nil }
	router, err := NewRouter(Backends{Broker: b})
	if err != nil {
		t.Fatal(err)
	}
	d := &nodetest.Driver{T: t, API: router, Settle: manager.AwaitOpen, Committed: metadata.Empty()}
	d.Subscribers = append(d.Subscribers, b.ACLsChanged, b.MetadataChanged, manager.MetadataChanged)
	return &testBroker{Broker: b, Driver: d, dir: dir, options: o, replicas: manager, memory: o.Memory, logger: logger, groupCoordinator: groups}
}

func (b *testBroker) hostedReplica(id ident.UUID, index int32) *replicas.Replica {
	b.T.Helper()
	topic, _ := b.Committed.TopicByID(id)
	r, err := b.replicas.Hosted(topic, index)
	if err != nil {
		b.T.Fatalf("no replica of %s-%d: %v", id, index, err)
	}
	return r
}
