package replicas

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/compression"
	"github.com/highwater-io/highwater/internal/flushjournal"
	"github.com/highwater-io/highwater/internal/membudget"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/node/internal/checkpoint"
	"github.com/highwater-io/highwater/pkg/node/internal/config"
	"github.com/highwater-io/highwater/pkg/node/internal/facts"
	"github.com/highwater-io/highwater/pkg/node/internal/logdir"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
	"github.com/highwater-io/highwater/pkg/nodefact"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Manager owns the replicas on this broker and the loops that replicate and maintain them.
type Manager struct {
	cfg         config.Config
	logger      *slog.Logger
	clock       loop.Clock
	dir         *logdir.Dir // and the file system of all who write there
	incarnation ident.UUID
	defaults    topicconfig.Defaults
	values      valuesCache
	facts       *facts.Stream
	metrics     *Metrics
	memory      *membudget.Budget
	controllers Controller
	session     Session
	leaders     LeaderObserver

	// Replication.
	timers     *timers
	fetchers   *fetchers
	alterer    *alterPartitionManager
	assigner   *assigner
	slowLeader *slowLeader
	copying    *copying
	throttles  *throttles

	// Storage.
	files       *log.Files
	checkpoints *checkpoint.Store
	keptEpoch   *keptEpoch
	openings    *openings
	removals    *removals
	flusher     *replicaQueue // one flush per log at a time, shared by all waiters (group commit)
	maintenance *replicaQueue
	cleaner     *cleaner
	scrubber    *scrubber

	// sharedFlusher takes the flushes of flush: Always first, and passes on to flusher those that cannot use the journal.
	sharedFlusher *replicaQueue
	journal       *flushjournal.Journal
	journalFull   chan struct{}

	// bucket is nil without tiered storage. checkPressure wakes pressureLoop.
	bucket        Bucket
	checkPressure chan struct{}

	// logStarts checkpoints the log starts that have moved.
	logStarts *logStartWriter

	// producerStateFull wakes the producer expiration loop.
	producerStateFull chan struct{}
	// previousEpoch is the broker epoch of the previous process, or -1 if records may have been lost since.
	previousEpoch int64
	// decompression limits the work of reading records.
	decompression *compression.Limiter
	// cleanStart says that the directory was closed in order: no log needs a scan.
	cleanStart bool

	current  atomic.Pointer[metadata.Image]
	replicas sync.Map // ident.TopicPartition -> *replica
	progress imageProgress
	// replicaCount and VolumeBytes determine the default segment size.
	replicaCount, volumeBytes atomic.Int64
	// applying serialises image changes; the loops read without it.
	applying sync.Mutex
	// following says that images are acted on; guarded by applying.
	following bool
	// cleared says that the data directory was looked through for what metadata puts elsewhere; guarded by applying.
	cleared bool

	// persisting tracks the goroutines of PersistLogStarts.
	persisting loop.Group

	activity brokerActivity

	// stop ends the node when the broker can't go on.
	stop func(error)
}

// Open reads the data directory's checkpoints and resumes interrupted deletions. Logs are opened as metadata assigns
// them, and the loops run after Start.
func Open(o Options) (*Manager, error) {
	cfg, logger, dir := o.Config, o.Logger, o.Dir
	mark, clean, err := log.TakeCleanShutdown(dir, cfg.DataDir)
	if err != nil && dir.Offline() == nil {
		return nil, fmt.Errorf("read the clean shutdown marker: %w", err)
	}
	checkpoints, err := checkpoint.Load(dir, cfg.DataDir, logger)
	if err != nil && dir.Offline() == nil {
		return nil, fmt.Errorf("read the checkpoints: %w", err)
	}
	m := &Manager{
		cfg: cfg, logger: logger, clock: o.Clock, dir: dir, incarnation: o.Incarnation, defaults: cfg.TopicDefaults,
		facts: o.Facts, metrics: o.Metrics, memory: o.Memory, controllers: o.Controller, session: o.Session, leaders: o.Leaders, stop: o.Stop,
		timers: newTimers(o.Clock), checkpoints: checkpoints, cleanStart: clean,
		files:     log.NewFiles(min(openSegmentFiles, o.Memory.MaxFileDescriptors/4), min(segmentIndexBytes, o.Memory.IndexCacheBytes)),
		logStarts: newLogStartWriter(), producerStateFull: make(chan struct{}, 1), checkPressure: make(chan struct{}, 1),
	}
	m.current.Store(metadata.Empty())
	m.openJournal()
	m.openings, m.removals, m.copying = newOpenings(m), newRemovals(m), newCopying(m)
	m.facts.SetLeftovers(m.leftovers)
	if err := m.finishRemovals(); err != nil && dir.Offline() == nil {
		logger.Error("failed to resume the deletion of removed replicas", "dir", cfg.DataDir, "error", err)
	}
	m.flusher = newReplicaQueue(flushWorkers, func(r *Replica) { r.flush((*exec.Partition).BeginFlush) })
	m.sharedFlusher = newBatchQueue(sharedFlushWorkers, sharedFlushBatch, m.flushShared)
	m.maintenance = newReplicaQueue(choreWorkers, m.maintain)
	m.volumeBytes.Store(dir.VolumeBytes())
	m.throttles = newThrottles(m, o.Settings)
	m.fetchers = newFetchers(m, o.Dialer)
	m.alterer = newAlterPartitionManager(m)
	m.assigner = newAssigner(m)
	m.scrubber = newScrubber(m)
	previous := mark.BrokerEpoch
	m.keptEpoch = openKeptEpoch(dir, cfg.BootIDFile, logger)
	if clean {
		m.keptEpoch.keep(previous) // the mark is gone, and this process may crash before it is registered
	} else {
		previous = m.keptEpoch.read()
	}
	m.previousEpoch = previous
	m.slowLeader = newSlowLeader(m, o.Settings)
	m.decompression = newDecompressionLimiter(m.memory)
	m.cleaner = newCleaner(m)
	return m, nil
}

// Start runs the manager's loops until ctx ends.
func (m *Manager) Start(ctx context.Context, running *sync.WaitGroup) {
	for _, loop := range []func(context.Context){
		m.offlineLoop, m.timers.run, m.alterer.run, m.assigner.run, m.scrubber.run, m.scrubber.suspectLoop,
		m.checkpointLoop, m.sealedFlushLoop, m.retentionLoop, m.recoveryLoop, m.producerExpirationLoop,
		m.cleaner.run, m.copying.run, m.slowLeader.run, m.pressureLoop, m.journalLoop,
	} {
		running.Go(func() { loop(ctx) })
	}
	m.fetchers.start(ctx, running)
}

// Image returns the committed metadata that the replicas follow.
func (m *Manager) Image() *metadata.Image { return m.current.Load() }

// Broker implements replication.Cluster.
func (m *Manager) Broker(id ident.NodeID) (replication.Broker, bool) {
	registered, ok := m.Image().Broker(id)
	if !ok {
		return replication.Broker{}, false
	}
	rack := ""
	if registered.Rack != nil {
		rack = *registered.Rack
	}
	return replication.Broker{Epoch: registered.Epoch, Fenced: registered.Fenced, ShuttingDown: registered.InControlledShutdown, Rack: rack}, true
}

// epoch is this node's broker epoch, -1 before it is registered.
func (m *Manager) epoch() int64 { return m.session.Epoch() }

// replica returns a replica that this node hosts.
func (m *Manager) replica(id ident.TopicPartition) (*Replica, bool) {
	r, ok := m.replicas.Load(id)
	if !ok {
		return nil, false
	}
	return r.(*Replica), true
}

// eachReplica calls f for every hosted replica, in no order that matters.
func (m *Manager) eachReplica(f func(*Replica)) {
	m.replicas.Range(func(_, r any) bool { f(r.(*Replica)); return true })
}

// Hosted returns the local replica of a partition, or the error for the client.
func (m *Manager) Hosted(topic *metadata.Topic, index int32) (*Replica, *kerr.Error) {
	if _, ok := topic.Partition(index); !ok {
		return nil, kerr.UnknownTopicOrPartition
	}
	if r, ok := m.replica(ident.TopicPartition{Topic: topic.ID, Index: index}); ok {
		return r, nil
	}
	if m.dir.Offline() != nil {
		return nil, kerr.KafkaStorageError
	}
	return nil, kerr.NotLeaderForPartition
}

// noteFact puts what a core found into the fact stream and the metrics.
func (m *Manager) noteFact(r *Replica, f replication.Fact) {
	kind := nodefact.ISRChange
	switch f.Kind {
	case replication.ISRShrunk, replication.ISRExpanded: // countISRChange counts them
	case replication.ReplicaReset:
		kind = nodefact.ReplicaReset
		m.logger.Warn("reset the replica to the leader's log start offset", "topic", r.topic, "index", r.id.Index, "from", f.From, "to", f.To)
	case replication.MissedTombstones:
		kind, f.Reason = nodefact.ReplicaReset, nodefact.MissedTombstones
		m.logger.Warn("emptied the replica to copy the leader's log, because the leader has removed tombstones that it never fetched",
			"topic", r.topic, "index", r.id.Index, "from", f.From, "to", f.To)
	case replication.KeptForCorruptLeader:
		m.logger.Error("stopped replicating instead of truncating, because the leader is corrupt and this replica may have the only intact copy; "+
			"see the documentation on corrupt records", "topic", r.topic, "index", r.id.Index, "end", f.From, "divergence", f.To)
		return
	case replication.TruncatedBelowHW:
		m.logger.Warn("truncated records below the high watermark because the leader does not have them",
			"topic", r.topic, "index", r.id.Index, "from", f.From, "to", f.To)
		return
	case replication.ISRChangeRefused:
		m.metrics.isr.refused.Inc()
		m.logger.Info("the controller rejected an ISR change", "topic", r.topic, "index", r.id.Index,
			"replica", f.Replica, "code", kerr.ErrorForCode(int16(f.Code)))
		return
	}
	m.facts.Add(nodefact.Fact{
		Kind: kind, Time: m.clock.Wall().UTC(), TopicID: r.id.Topic, Topic: r.topic, Index: r.id.Index,
		LeaderEpoch: f.LeaderEpoch, PartitionEpoch: f.PartitionEpoch, Replica: f.Replica,
		Reason: string(f.Reason), LagOffsets: f.LagOffsets, LagMillis: f.LagTime.Milliseconds(),
	})
}

// takeOffline takes the data directory out of service: after an error of a log, or with one that can't be opened,
// nobody knows what the disk holds. Where the directory itself saw the error, it is offline already.
func (m *Manager) takeOffline(err error) { _ = m.dir.Fail("", err) }

// offlineLoop waits until the data directory is offline. The controller is told by the next heartbeat, which goes
// out at once, and moves the leaders away; no replica serves any more.
func (m *Manager) offlineLoop(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-m.dir.Down():
	}
	failure := m.dir.Offline()
	if failure.MayHaveLostWrites() {
		m.keptEpoch.forget()
	}
	m.session.Wake()
	logdir.ReportOffline(m.logger, m.facts, m.cfg.NodeID, failure)
	m.eachReplica(func(r *Replica) { r.failDir(failure) })
}

// newDecompressionLimiter gives highly compressed batches at most half of the CPUs.
func newDecompressionLimiter(memory *membudget.Budget) *compression.Limiter {
	return compression.NewLimiter(memory.Decompression, runtime.GOMAXPROCS(0)/2)
}

// DecompressionJob returns the decompression budget for one request.
func (m *Manager) DecompressionJob(ctx context.Context) *compression.Job {
	return m.decompression.BoundedJob(ctx)
}

// Close closes the logs and writes the clean shutdown marker, so that the next start skips recovery and reports no
// loss. The loops must have ended.
func (m *Manager) Close() error {
	m.fetchers.pool.Close()
	m.openings.stop()
	m.removals.stop()
	m.sharedFlusher.stop()
	m.flusher.stop()
	m.maintenance.stop()
	if m.dir.Offline() != nil {
		_ = m.closeAll() // the files; there is nothing to be said of what is in them
		_ = m.journal.Close(false)
		m.persisting.Stop()
		return nil
	}
	err := m.closeAll()
	m.persisting.Stop() // closing has answered the last ones
	m.checkpoints.MarkDirty()
	if err := errors.Join(err, m.journal.Close(err == nil), m.checkpoint()); err != nil {
		return fmt.Errorf("close the logs in %s: %w", filepath.Base(m.cfg.DataDir), err)
	}
	if !m.cleanStart && !m.openings.firstDone() {
		// The logs were not closed in order before this start, and not all of them were opened since: nobody has
		// looked at the others yet.
		return nil
	}
	epoch := m.epoch()
	if epoch < 0 {
		epoch = m.previousEpoch // it was not registered since
	}
	if m.keptEpoch.lost.Load() {
		epoch = -1 // the logs are in order, but shorter than they were
	}
	return log.WriteCleanShutdown(m.dir, m.cfg.DataDir, epoch)
}
