package kraft

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/facts"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// Options are the dependencies of a Member.
type Options struct {
	Config   config.Config
	Logger   *slog.Logger
	Clock    loop.Clock
	Dir      *logdir.Dir // the metadata directory
	Dialer   *wire.Dialer
	Settings *config.Live
	Facts    *facts.Stream
	Metrics  *Metrics
	// Controller is notified of every change of the quorum leader.
	Controller *ctrlclient.Client
	// Stop shuts the node down after a fatal error.
	Stop func(error)
}

// Subscriber receives every committed metadata change, in order. Subscribers share one goroutine, so a slow one delays
// the others but never the quorum or the controller.
type Subscriber interface {
	MetadataChanged(*metadata.Delta, *metadata.Image)
}

// Member is this node's part in the metadata quorum, as a voter or an observer.
type Member struct {
	cfg         config.Config
	logger      *slog.Logger
	clock       loop.Clock
	metadataDir *logdir.Dir
	dialer      *wire.Dialer
	settings    *config.Live
	facts       *facts.Stream
	metrics     *Metrics
	controllers *ctrlclient.Client
	stop        func(error)

	quorum      *quorum
	controller  *controllerLoop // nil on an observer
	suspects    *suspects       // nil on an observer
	publisher   *publisher
	snapshotter *snapshotter
	installs    *installs
	subscribers []Subscriber

	accessControl []func(*metadata.Delta, *metadata.Image)
}

// Open recovers the metadata log and loads the latest snapshot. Nothing runs before Start.
func Open(o Options) (*Member, error) {
	m := &Member{
		cfg: o.Config, logger: o.Logger, clock: o.Clock, metadataDir: o.Dir, dialer: o.Dialer,
		settings: o.Settings, facts: o.Facts, metrics: o.Metrics, controllers: o.Controller, stop: o.Stop,
	}
	var err error
	if m.installs, err = openInstalls(m, m.clock.Wall()); err != nil {
		return nil, err
	}
	if m.quorum, err = openQuorum(m); err != nil {
		return nil, err
	}
	m.publisher, m.snapshotter = newPublisher(m), newSnapshotter(m)
	if err = m.fitMetadataLog(); err == nil && m.cfg.Voter {
		err = m.openController()
	}
	if err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return m, nil
}

func (m *Member) openController() error {
	// The seed determines the topic ids, which must not repeat after a restart or in another cluster.
	c, err := newControllerLoop(m.cfg, m.logger, m.clock, m.quorum, rand.Uint64(), m.metrics.controller)
	if err != nil {
		return err
	}
	m.controller, m.suspects = c, newSuspects(c, m.dialer, m.publisher.image)
	c.turned, c.led, c.registered = m.metrics.turns.controller.Inc, m.suspects.suspectAll, m.publisher.registered
	c.settings = m.settings
	return nil
}

// maxMetadataSegmentBytes is well below the default metadata retention of 100 MiB.
const maxMetadataSegmentBytes = 8 << 20

// fitMetadataLog scales the segments and snapshots of the open metadata log to its volume, before the loops start.
func (m *Member) fitMetadataLog() error {
	volumeBytes := m.metadataDir.VolumeBytes()
	m.settings.SetVolume(volumeBytes)
	metadataLog := m.quorum.exec.Log()
	settings := metadataLog.Settings()
	settings.SegmentBytes = min(max(volumeBytes/64, config.MinSegmentBytes), maxMetadataSegmentBytes)
	return metadataLog.SetSettings(settings)
}

// Subscribe adds subscribers, which are called in the given order. It must be called before Start.
func (m *Member) Subscribe(subscribers ...Subscriber) {
	m.subscribers = append(m.subscribers, subscribers...)
}

// SubscribeAccessControl adds a function that applies credentials or ACLs. It is called as soon as CommittedImage
// returns the image, before any Subscriber and without waiting for them. It delays all metadata, so it must not block
// or do work whose cost a client chooses. SubscribeAccessControl must be called before Start.
func (m *Member) SubscribeAccessControl(apply func(*metadata.Delta, *metadata.Image)) {
	m.accessControl = append(m.accessControl, apply)
}

// WatchLoops registers the member's loops with w, and suspends w while a restart would repeat a snapshot install.
func (m *Member) WatchLoops(w *loop.Watchdog) {
	w.Watch("quorum", &m.quorum.activity)
	w.Watch("metadata publisher", &m.publisher.activity)
	if m.controller != nil {
		w.Watch("controller", &m.controller.activity)
	}
	w.SuspendWhile(func() bool { return m.quorum.installing.Load() || m.installs.underWay() })
}

// Start runs the member's loops until ctx ends. No request may be passed to the member before Start returns.
func (m *Member) Start(ctx context.Context, running *sync.WaitGroup) {
	m.quorum.start(ctx, running)
	if m.controller != nil {
		m.suspects.start(ctx, running)
		running.Go(func() { m.controller.run(ctx) })
	}
	running.Go(func() { m.publisher.run(ctx) })
	running.Go(func() { m.publisher.notifySubscribers(ctx) })
	running.Go(func() { m.snapshotter.run(ctx) })
	running.Go(func() { m.installs.run(ctx, m) })
}

// Installing reports whether the node is installing a snapshot, or has yet to apply what was committed when the install
// began. The first snapshot of a recovered quorum does not count: every broker installs it at the same time and none is
// behind, so fencing them would only take all partitions offline.
func (m *Member) Installing() bool {
	install := m.quorum.install()
	if crossesRecovery(install) {
		return false
	}
	applied, _ := m.publisher.image().Position()
	return install.Active || applied+1 < max(install.Target, m.installs.target())
}

// Features returns the supported and finalized feature levels for ApiVersions.
func (m *Member) Features() wire.Features {
	image := m.publisher.image()
	offset, _ := image.Position()
	f := wire.Features{Supported: config.SupportedFeatures(), FinalizedEpoch: int64(offset)}
	for name, level := range image.Features() {
		f.Finalized = append(f.Finalized, wire.Feature{Name: name, Min: level, Max: level})
	}
	if m.quorum.votersInLog() {
		f.Finalized = append(f.Finalized, wire.Feature{Name: metadata.FeatureKRaft, Min: raft.KRaftVersion, Max: raft.KRaftVersion})
	}
	return f
}

// InstallProgress returns the received and total bytes of the snapshot being installed.
func (m *Member) InstallProgress() (received, total int64) {
	install := m.quorum.install()
	return install.Bytes, install.Size
}

// Resign hands the quorum leadership, if this node has it, to the most up-to-date voter. It waits until the voters have
// been notified or ctx ends.
func (m *Member) Resign(ctx context.Context) { m.quorum.leave(ctx) }

// Close closes the metadata log. The loops must have ended.
func (m *Member) Close() error { return m.quorum.close() }
