package replicas

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/replicas/cleanscheduler"
	"github.com/highwater-io/highwater/internal/node/replicas/fetcher"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/node/replicas/removal"
	"github.com/highwater-io/highwater/internal/node/replicas/throttle"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Manager connects, starts and stops the parts of this package, and is their API for the rest of the node. It has no
// lock and no state of its own: no field changes after Open.
type Manager struct {
	*services
	env       *host.Env
	session   Session
	hosted    *hostedReplicas
	applier   *applier
	openings  *openings
	opener    *logOpener
	removals  *removal.Remover
	custodian *removal.Custodian
	keptEpoch *keptEpoch
	cleaner   *cleanscheduler.Cleaner
	full      *fullPartitions
	copying   *copying
	producers *producerExpirer
	traffic   *trafficMeter
	fullDisk  fullDisk
}

// Open reads the data directory's checkpoints and resumes interrupted deletions. Logs are opened as metadata assigns
// them, and the loops run after Start.
func Open(o Options) (*Manager, error) {
	cfg, logger, dir := o.Config, o.Logger, o.Dir
	mark, clean, err := log.TakeCleanShutdown(dir, cfg.DataDir)
	if err != nil && dir.Offline() == nil {
		return nil, fmt.Errorf("read the clean shutdown marker: %w", err)
	}
	checkpoints, err := logdir.LoadCheckpoints(dir, cfg.DataDir, logger)
	if err != nil && dir.Offline() == nil {
		return nil, fmt.Errorf("read the checkpoints: %w", err)
	}
	env := &host.Env{
		Config: cfg, Logger: logger, Clock: o.Clock, Dir: dir, Facts: o.Facts, Memory: o.Memory,
		Decompression: newDecompressionLimiter(o.Memory),
	}
	env.SetImage(metadata.Empty())
	hosted := new(hostedReplicas)
	full := newFullDisk(env, hosted, o.Session)
	s := openServices(o, env, hosted, checkpoints, full.fetchEpoch)
	m := &Manager{
		services: s, env: env, session: o.Session, hosted: hosted, fullDisk: full,
		removals:  removal.New(env, checkpoints),
		copying:   newCopying(env, hosted),
		producers: newProducerExpirer(env, hosted, o.Metrics.producersEvicted),
		traffic:   &trafficMeter{hosted: hosted},
	}
	if err := m.removals.Resume(); err != nil && dir.Offline() == nil {
		logger.Error("failed to resume the deletion of removed replicas", "dir", cfg.DataDir, "error", err)
	}
	m.topics.measureVolume()
	previous := mark.BrokerEpoch
	m.keptEpoch = openKeptEpoch(dir, cfg.BootIDFile, logger)
	if clean {
		m.keptEpoch.keep(previous) // the clean shutdown marker is gone, and a crash may precede the registration
	} else {
		previous = m.keptEpoch.read()
	}
	ends, err := logdir.OpenLogEnds(dir, cfg.DataDir, m.keptEpoch.bootID, !clean && previous >= 0)
	if err != nil && dir.Offline() == nil {
		return nil, fmt.Errorf("open %s: %w", logdir.LogEndsFile, err)
	}
	m.cleaner = cleanscheduler.New(env, hosted.eachForCleaner)
	m.full = newFullPartitions(env, hosted)
	files := log.NewFiles(min(openSegmentFiles, o.Memory.MaxFileDescriptors/4),
		min(segmentIndexBytes, o.Memory.IndexCacheBytes))
	m.opener = &logOpener{
		env: env, topics: m.topics, checkpoints: checkpoints, removals: m.removals, keptEpoch: m.keptEpoch, ends: ends,
		producers: m.producers, stop: o.Stop, files: files, cleanStart: clean, previousEpoch: previous, wasFlushed: m.keptEpoch.flushed,
		newReplica: func(topic, dir string, p *exec.Partition, end *logdir.LogEnd) *Replica {
			return newReplica(env, s, topic, dir, p, end)
		},
	}
	m.applier = &applier{
		env: env, incarnation: o.Incarnation, hosted: hosted, topics: m.topics, tiers: m.tiers,
		checkpoints: checkpoints, removals: m.removals, session: o.Session, leaders: o.Leaders,
		slowLeader: m.slowLeader, copying: m.copying, cleaner: m.cleaner, keptEpoch: m.keptEpoch,
		settings: o.Settings, flushPageCache: o.Settings.Current().FlushPageCache,
		keeping: make(chan struct{}, smallLogWorkers), hasRelay: o.Relay != nil,
	}
	m.openings = newOpenings(env, m.opener, m.applier.opened)
	m.applier.openings = m.openings
	m.custodian = &removal.Custodian{
		Remover: m.removals, Applied: m.applier.applied, Dropped: o.Metrics.deletedDropped,
		Hosted: func(id ident.TopicPartition) bool { _, open := hosted.get(id); return open },
		Request: func(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
			return o.Controller.Request(ctx, ctrlclient.LaneDeleted, request)
		},
	}
	o.Facts.SetLeftovers(m.applier.leftovers)
	return m, nil
}

// openServices creates the parts that replicas call, and replays the flush journal.
func openServices(o Options, env *host.Env, hosted *hostedReplicas, checkpoints *logdir.Checkpoints, fetchEpoch func() int64) *services {
	s := &services{
		timers:         newTimers(o.Clock),
		alterPartition: newAlterPartitionManager(env, o.Controller, o.Session, &o.Metrics.isr),
		assigner:       newAssigner(env, o.Controller, o.Session),
		scrubber:       newScrubber(env, hosted, o.Metrics.scrubbed),
		checkpointer:   newCheckpointer(env, hosted, checkpoints),
		slowLeader:     newSlowLeader(env, o.Settings),
		throttles:      throttle.NewSet(env, o.Settings),
		topics:         &topicSettings{env: env, hosted: hosted},
		tiers:          newTiers(env, hosted, o.Metrics.evicted),
		metrics:        o.Metrics,
	}
	s.remoteRecords = newRemoteRecords(o.Clock, bucketRecords{env, s.tiers})
	s.flusher = openFlusher(env, hosted, s.slowLeader, &o.Metrics.logFlush)
	s.maintenance = newMaintenance(env, hosted, s.topics, s.tiers)
	pool := &wire.Pool{Dialer: o.Dialer}
	s.repairer = &repairer{
		env: env, pool: pool, topics: s.topics, tiers: s.tiers, repaired: o.Metrics.repaired, kick: make(chan struct{}, 1),
	}
	s.fetchers = fetcher.New(fetcher.Options{
		Env: env, Pool: pool, Lookup: hosted.follower, BrokerEpoch: fetchEpoch,
		Leaders: o.Leaders, Throttles: s.throttles, Metrics: o.Metrics.fetcher, Relay: o.Relay,
	})
	return s
}

// Start runs the manager's loops until ctx ends.
func (m *Manager) Start(ctx context.Context, running *sync.WaitGroup) {
	for _, loop := range []func(context.Context){
		m.offlineLoop, m.fullDisk.run, m.timers.run, m.alterPartition.run, m.assigner.run, m.scrubber.run, m.scrubber.suspectLoop,
		func(ctx context.Context) { m.checkpointer.run(ctx, m.applier.checkFlushed) },
		m.flusher.sealedFlushLoop, m.maintenance.retentionLoop, m.openings.recoveryLoop, m.producers.run,
		m.cleaner.Run, m.copying.run, m.slowLeader.run, m.tiers.pressureLoop, m.flusher.journalLoop, m.custodian.Run,
		m.full.run, m.remoteRecords.run, func(ctx context.Context) { m.traffic.run(ctx, m.env) },
	} {
		running.Go(func() { loop(ctx) })
	}
	for range repairWorkers {
		running.Go(func() { m.repairer.run(ctx) })
	}
	m.fetchers.Start(ctx, running)
}

// MetadataChanged creates, updates and removes replicas to match a committed image.
func (m *Manager) MetadataChanged(delta *metadata.Delta, image *metadata.Image) {
	m.applier.apply(delta, image)
}

// AwaitOpen waits until no log is being opened. It must not run concurrently with MetadataChanged.
func (m *Manager) AwaitOpen() { m.openings.working.Wait() }

// Image returns the committed metadata that the replicas follow.
func (m *Manager) Image() *metadata.Image { return m.env.Image() }

// Hosted returns the local replica of a partition, or the error for the client.
func (m *Manager) Hosted(topic *metadata.Topic, index int32) (*Replica, *kerr.Error) {
	if _, ok := topic.Partition(index); !ok {
		return nil, kerr.UnknownTopicOrPartition
	}
	if r, ok := m.hosted.get(ident.TopicPartition{Topic: topic.ID, Index: index}); ok {
		return r, nil
	}
	if m.env.Dir.Offline() != nil {
		return nil, kerr.KafkaStorageError
	}
	return nil, kerr.NotLeaderForPartition
}

// offlineLoop waits until the data directory is offline, and then fails all replicas. An immediate heartbeat notifies
// the controller, which moves the leaderships.
func (m *Manager) offlineLoop(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-m.env.Dir.Down():
	}
	failure := m.env.Dir.Offline()
	if failure.MayHaveLostWrites() {
		m.keptEpoch.forget()
	}
	m.session.Wake()
	logdir.ReportOffline(m.env.Logger, m.env.Facts, m.env.Config.NodeID, failure)
	m.hosted.each(func(r *Replica) { r.failDir(failure) })
}

// newDecompressionLimiter gives highly compressed batches at most half of the CPUs.
func newDecompressionLimiter(memory *membudget.Budget) *compression.Limiter {
	return compression.NewLimiter(memory.Decompression, runtime.GOMAXPROCS(0)/2)
}

// DecompressionJob returns the decompression budget for one request.
func (m *Manager) DecompressionJob(ctx context.Context) *compression.Job {
	return m.env.Decompression.BoundedJob(ctx)
}

// Close closes the logs and writes the clean shutdown marker, so that the next start skips recovery and reports no
// loss. The loops must have ended.
func (m *Manager) Close() error {
	defer m.opener.ends.Close()
	m.fetchers.Pool.Close()
	m.openings.stop()
	m.removals.Stop()
	m.flusher.stop()
	m.maintenance.queue.Stop()
	if m.env.Dir.Offline() != nil {
		_ = m.closeAll() // only to release the files, whose content is unknown
		_ = m.flusher.journal.Close(false)
		m.checkpointer.persisting.Stop()
		return nil
	}
	err := m.closeAll()
	m.checkpointer.persisting.Stop() // closing the replicas has completed the last requests
	m.checkpointer.store.MarkDirty()
	if err := errors.Join(err, m.flusher.journal.Close(err == nil), m.checkpointer.checkpoint()); err != nil {
		return fmt.Errorf("close the logs in %s: %w", filepath.Base(m.env.Config.DataDir), err)
	}
	if !m.opener.cleanStart && !m.openings.firstDone() {
		// The previous shutdown was unclean, and some logs have not been recovered since.
		return nil
	}
	epoch := m.session.Epoch()
	if epoch < 0 {
		epoch = m.opener.previousEpoch // the broker has not registered since
	}
	if m.keptEpoch.lost.Load() {
		epoch = -1 // the logs are consistent, but may have lost records
	}
	return log.WriteCleanShutdown(m.env.Dir, m.env.Config.DataDir, epoch)
}

// closeAll closes every replica for a clean shutdown, and records its offsets.
func (m *Manager) closeAll() error {
	var errs []error
	m.hosted.each(func(r *Replica) {
		errs = append(errs, r.close())
		m.checkpointer.note(r)
	})
	return errors.Join(errs...)
}
