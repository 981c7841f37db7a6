package mirrors

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/coordinator"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/mirror"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// checkInterval is how often the file is read, and the work of Closing repeated.
	checkInterval = 2 * time.Second
	// minScanInterval limits the scans of the metadata while it changes continuously.
	minScanInterval = 50 * time.Millisecond
)

// Options are the dependencies of a Service.
type Options struct {
	NodeID    ident.NodeID
	ClusterID ident.UUID
	// File has an array of nodeapi.MirrorConfig. It need not exist, and is empty if the broker has none.
	File   string
	Logger *slog.Logger
	Clock  loop.Clock
	Memory *membudget.Pool
	// ProducerState is the quota that the logs charge.
	ProducerState *membudget.Quota
	// Resolve maps an address of a source to the one that is dialed.
	Resolve  func(address string) string
	Replicas *replicas.Manager
	Groups   *coordinator.Groups
	// Controller sends a request to the active controller.
	Controller func(context.Context, kmsg.Request) (kmsg.Response, error)
	// Request reaches the other brokers of this cluster.
	Request coordinator.RequestFunc
	// CheckProducerID returns an error for an id that this cluster may yet allocate.
	CheckProducerID func(ctx context.Context, id int64) error
}

// Service runs a broker's part of all mirrors. It is safe for concurrent use.
type Service struct {
	options Options
	changed chan struct{}
	metrics *metrics
	file    []byte // the content at the last check

	// Only Run replaces the maps, and it never changes one that it has published.
	mu         sync.Mutex
	partitions map[ident.TopicPartition]*partition
	workers    map[string]*worker
}

// New returns a Service that the caller subscribes to the metadata, after the replicas.
func New(o Options) *Service {
	return &Service{options: o, changed: make(chan struct{}, 1), metrics: newMetrics()}
}

// MetadataChanged implements kraft's Subscriber.
func (s *Service) MetadataChanged(delta *metadata.Delta, _ *metadata.Image) {
	if delta.Changed() {
		loop.Wake(s.changed)
	}
}

func (s *Service) now() mirror.Time {
	return mirror.Time{Monotonic: s.options.Clock.Now(), WallMillis: s.options.Clock.WallMillis()}
}

func (s *Service) current() (map[ident.TopicPartition]*partition, map[string]*worker) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.partitions, s.workers
}

// Run follows the metadata and the file until ctx ends.
func (s *Service) Run(ctx context.Context) {
	defer s.applyConfigs(ctx, nil)
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	for s.reload(ctx); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			s.reload(ctx)
			s.closeTransactions()
		case <-s.changed:
			s.applyMetadata(ctx)
			s.closeTransactions()
			sleep(ctx, minScanInterval)
		}
	}
}

// applyMetadata replaces the partitions whose leader epoch has changed.
func (s *Service) applyMetadata(ctx context.Context) {
	previous, workers := s.current()
	image, next := s.options.Replicas.Image(), map[ident.TopicPartition]*partition{}
	for topic := range image.Topics() {
		link := mirrorlink.Of(image, topic.Name)
		if !link.ReadOnly() {
			continue
		}
		for index, state := range topic.Partitions() {
			if id := (ident.TopicPartition{Topic: topic.ID, Index: index}); state.Leader == s.options.NodeID {
				next[id] = s.lead(ctx, &partition{id: id, topic: topic.Name, epoch: state.LeaderEpoch, link: link}, previous[id])
			}
		}
	}
	if maps.Equal(previous, next) {
		return
	}
	s.mu.Lock()
	s.partitions = next
	s.mu.Unlock()
	for _, w := range workers {
		loop.Wake(w.refresh)
	}
}

// lead completes p, or returns previous if that has the same epoch.
func (s *Service) lead(ctx context.Context, p, previous *partition) *partition {
	var inherited *mirror.Copier
	if previous != nil {
		if previous.epoch == p.epoch {
			return previous
		}
		previous.mu.Lock()
		defer previous.mu.Unlock()
		inherited, previous.route = previous.copier, nil
		p.newest = previous.newest
	}
	p.since, p.copier = s.options.Clock.Now(), mirror.New(p.link, localLog{ctx, &s.options, p.id, p.epoch}, inherited)
	return p
}

func (s *Service) closeTransactions() {
	partitions, _ := s.current()
	for _, p := range partitions {
		if p.link.State == mirrorlink.Closing {
			p.mu.Lock()
			p.copier.Close(s.now())
			p.mu.Unlock()
		}
	}
}

// reload applies the file. An unreadable one changes nothing, and its content is never logged.
func (s *Service) reload(ctx context.Context) {
	if s.options.File == "" {
		return
	}
	content, err := os.ReadFile(s.options.File)
	if errors.Is(err, fs.ErrNotExist) && s.file != nil {
		content, err = os.ReadFile(s.options.File) // The kubelet may have replaced the volume's directory during the lookup.
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) || bytes.Equal(content, s.file) {
		return
	}
	var configs []nodeapi.MirrorConfig
	if s.file = content; len(content) > 0 && json.Unmarshal(content, &configs) != nil {
		s.options.Logger.Warn("ignoring a malformed mirrors file; the previous one remains in effect", "file", s.options.File)
		return
	}
	s.applyConfigs(ctx, configs)
}

// applyConfigs replaces the workers whose configuration has changed, unless the new one is invalid.
func (s *Service) applyConfigs(ctx context.Context, configs []nodeapi.MirrorConfig) {
	_, previous := s.current()
	next := map[string]*worker{}
	for _, config := range configs {
		w := previous[config.Name]
		if w == nil || w.config.Revision != config.Revision {
			if replacement, err := newWorker(s, config); err != nil {
				s.options.Logger.Warn("ignoring an invalid configuration of a Mirror", "mirror", config.Name, "error", err)
			} else {
				w = replacement
			}
		}
		if w != nil {
			next[config.Name] = w
		}
	}
	for name, w := range previous {
		if next[name] != w {
			w.stop()
		}
		if next[name] == nil {
			s.metrics.forget(name)
		}
	}
	for name, w := range next {
		if previous[name] != w {
			w.start(ctx)
		}
	}
	s.mu.Lock()
	s.workers = next
	s.mu.Unlock()
}

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
