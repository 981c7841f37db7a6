package tiering

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/lineage"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const (
	pollInterval = time.Second

	// Concurrent requests of each kind. They have separate limits, so that none waits for another.
	maxClaims, maxRestores, maxTransfers, maxLookups, maxLoads = 8, 4, 4, 4, 32
)

// Replicas gives access to the broker's partitions.
type Replicas interface {
	// Archive calls f with the replica locked, or returns archive.ErrNotLeader.
	Archive(id ident.TopicPartition, epoch ident.Epoch, f func(exec.Archive) error) error
	// TopicValues returns a topic's configs on this broker.
	TopicValues(image *metadata.Image, topic string) topicconfig.Values
	// BackgroundJob limits decompression.
	BackgroundJob(ctx context.Context) *compression.Job
}

// Options are the dependencies of a Service.
type Options struct {
	NodeID                 ident.NodeID
	ClusterID, Incarnation ident.UUID
	Config                 nodeapi.Tiering
	// Own has the cluster's prefix as its root. Source has that of a restore, or is nil.
	Own, Source objstore.Store
	// Open returns the location from which a single topic is restored.
	Open func(bucket, prefix string) (objstore.Store, error)
	// ProbeDeletion returns the features of the store that keep a deleted object of Own. It writes to it.
	ProbeDeletion func(context.Context) ([]string, error)
	Logger        *slog.Logger
	Clock         loop.Clock
	Memory        *membudget.Budget
	Metrics       *Metrics
	Replicas      Replicas
	// RecordLoss returns once the controller has committed a loss.
	RecordLoss func(context.Context, marks.Loss) error
	// Directory is the id of Volume. History is lineage.Options.Replica.
	Directory ident.UUID
	Volume    lineage.Volume
	History   func(topic *metadata.Topic, index int32) (*log.Log, []epoch.Entry)
}

// Service is a broker's use of the bucket. It is safe for concurrent use.
type Service struct {
	// o.Own updates the broker's marker before each change. unmarked is the same store without that.
	o         Options
	unmarked  objstore.Store
	deletions *watchedDeletions
	guard     *lineage.Guard
	// ctx ends with Run, which then waits for running.
	ctx     context.Context
	cancel  context.CancelFunc
	running loop.Group

	claims, restores, transfers, lookups, loads *semaphore.Weighted
	cache                                       *cache
	keeper                                      *keeper
	points                                      *restorePoints
	sources                                     *sources
	invalidLog                                  rate.Sometimes

	image   atomic.Pointer[observedImage]
	changed chan struct{}
	// suspected passes the keys of Suspect to watchSuspects.
	suspected chan string
	probe     deletionProbe
	// owned is set while the prefix is known to be this cluster's, and not to be ahead of it. An outage does not clear it.
	owned atomic.Bool
	// generation rises when the prefix may have been emptied, which ends the archivers of the earlier one.
	generation atomic.Int64

	mu         sync.RWMutex
	partitions map[ident.TopicPartition]*partition
	checked    bool
	problem    *nodeapi.TieringProblem
}

// observedImage is committed metadata, and when it arrived by the wall clock and by the monotonic one.
type observedImage struct {
	*metadata.Image
	offset ident.Offset
	atMs   int64
	at     ident.Instant
	// uncertainMs is how much earlier than atMs it may have been.
	uncertainMs int64
}

// New returns a service that has made no request yet.
func New(o Options) *Service {
	s := &Service{
		o: o, changed: make(chan struct{}, 1), partitions: map[ident.TopicPartition]*partition{}, cache: newCache(o.Memory.RemoteReads, o.Clock),
		claims: semaphore.NewWeighted(maxClaims), restores: semaphore.NewWeighted(maxRestores), transfers: semaphore.NewWeighted(maxTransfers),
		lookups: semaphore.NewWeighted(maxLookups), loads: semaphore.NewWeighted(maxLoads), suspected: make(chan string, maxQueuedSuspects),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.guard = lineage.New(lineage.Options{
		NodeID: o.NodeID, Directory: o.Directory, Volume: o.Volume, Store: o.Own, Stores: s.stores, Logger: o.Logger,
		Now: o.Clock.Now, Image: func() *metadata.Image { return s.image.Load().Image },
		LogWins: s.logWins, Replica: o.History,
	})
	s.deletions = &watchedDeletions{Store: s.guard.Marking(), clock: o.Clock}
	s.unmarked, s.o.Own = o.Own, s.deletions
	s.keeper, s.invalidLog.Interval = newKeeper(&s.o), 10*time.Second
	s.points, s.sources = newRestorePoints(&s.o, &s.running), newSources(&s.o)
	s.image.Store(&observedImage{Image: metadata.Empty()})
	return s
}

// MetadataChanged must follow that of the replicas.
func (s *Service) MetadataChanged(delta *metadata.Delta, image *metadata.Image) {
	offset, _ := image.Position()
	wall := s.o.Clock.Time()
	s.image.Store(&observedImage{Image: image, offset: offset, atMs: wall.Ms, uncertainMs: wall.UncertainMs, at: s.o.Clock.Now()})
	for _, topic := range delta.DeletedTopics() {
		s.sources.forget(topic.ID)
	}
	if len(delta.ChangedPartitions())+len(delta.ChangedConfigs())+len(delta.DeletedTopics())+len(delta.ChangedBrokers()) > 0 {
		loop.Wake(s.changed)
	}
}

// Run returns once ctx has ended and no request is in progress.
func (s *Service) Run(ctx context.Context) {
	defer func() {
		s.cancel()
		s.running.Stop()
		s.cache.dropUnused(0)
	}()
	s.running.Go(s.watchBucket)
	if s.BacksUp() { // Otherwise only leaders read the objects.
		s.running.Go(s.watchSuspects)
	}
	tasks := []func(context.Context, *observedImage){s.keeper.backUpMetadata, s.keeper.removeDeletedTopics, s.points.maintain}
	for _, task := range tasks {
		s.running.Go(func() {
			loop.Every(s.ctx, pollInterval/4, func() {
				if image := s.image.Load(); s.owned.Load() && s.o.isKeeper(image.Image) {
					task(s.ctx, image)
				}
			})
		})
	}
	// A policy can change without the metadata: the retention of a promoted topic starts after a delay.
	s.running.Go(func() { loop.Every(s.ctx, time.Minute, func() { loop.Wake(s.changed) }) })
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		var due []*partition
		select {
		case <-ctx.Done():
			return
		case <-s.changed:
			due = s.assign(s.image.Load())
		case <-ticker.C:
			due = s.all()
			s.cache.dropUnused(cacheLifetime)
		}
		for _, p := range due {
			s.poll(p)
		}
	}
}

func (s *Service) now() archive.Time {
	wall := s.o.Clock.Time()
	return archive.Time{Monotonic: s.o.Clock.Now(), WallMillis: wall.Ms, UncertainMillis: wall.UncertainMs}
}

func (s *Service) partition(id ident.TopicPartition) *partition {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.partitions[id]
}

func (s *Service) all() []*partition {
	s.mu.RLock()
	defer s.mu.RUnlock()
	all := make([]*partition, 0, len(s.partitions))
	for _, p := range s.partitions {
		all = append(all, p)
	}
	return all
}
