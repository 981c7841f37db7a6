package coordinator

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// machine is the pure state of one partition. group.Shard documents the methods.
type machine interface {
	Load(batches []byte) error
	// Start ends loading. MetadataChanged follows with the latest view, and can skip earlier ones.
	Start(now group.Time, v *view)
	MetadataChanged(now group.Time, v *view)
	NextDeadline() ident.Instant
	Tick(now group.Time)
	HasWrites() bool
	NextWrite(now group.Time) []byte
	Committed()
	TakeReplies() []func()
	Close()
}

// Log is the local replica of a partition. Each method fails unless the replica leads in the given epoch.
type Log interface {
	// Bounds returns the log start offset, the high watermark and the log end offset.
	Bounds(epoch ident.Epoch) (start, committed, end ident.Offset, err error)
	Read(dst []byte, epoch ident.Epoch, from ident.Offset, maxBytes int) ([]byte, ident.Offset, error)
	// Write returns ident.UnknownOffset unless it has appended the batches, even if it then fails.
	Write(ctx context.Context, epoch ident.Epoch, records []byte, timeout time.Duration) (ident.Offset, error)
}

// LogFunc returns the local replica of a partition.
type LogFunc func(topic *metadata.Topic, index int32) (Log, error)

// Options are the dependencies of every coordinator.
type Options struct {
	NodeID ident.NodeID
	// Incarnation identifies this process's registration. Older metadata describes a previous process's leaderships.
	Incarnation ident.UUID
	Logger      *slog.Logger
	Clock       loop.Clock
	Log         LogFunc
	Controller  Controller
}

// runtime keeps a machine for each partition of a topic that this broker leads.
type runtime[M machine] struct {
	topic       string
	self        ident.NodeID
	incarnation ident.UUID
	logger      *slog.Logger
	clock       loop.Clock
	log         LogFunc
	newMachine  func(*partition[M]) M
	// loaded is called with the time that a partition took to load.
	loaded func(time.Duration)

	workers loop.Group
	// view is written only by metadataChanged.
	view atomic.Pointer[view]

	mu         sync.RWMutex
	stopped    bool
	count      int32 // the topic's partitions, or 0 if it does not exist
	partitions map[int32]*partition[M]
}

// newRuntime returns a runtime whose newMachine the caller sets.
func newRuntime[M machine](o Options, topic string, loaded func(time.Duration)) *runtime[M] {
	r := &runtime[M]{
		topic: topic, self: o.NodeID, incarnation: o.Incarnation, logger: o.Logger, clock: o.Clock, log: o.Log, loaded: loaded,
		partitions: map[int32]*partition[M]{},
	}
	r.view.Store(&view{image: metadata.Empty()})
	return r
}

func (r *runtime[M]) now() group.Time {
	wall := r.clock.Time()
	return group.Time{Monotonic: r.clock.Now(), WallMillis: wall.Ms, UncertainMillis: wall.UncertainMs}
}

// metadataChanged starts and stops machines as leadership moves, and publishes the change to the others. It runs on
// the metadata applier, so it never waits for a machine.
func (r *runtime[M]) metadataChanged(delta *metadata.Delta, image *metadata.Image) {
	self, registered := image.Broker(r.self)
	registered = registered && self.Incarnation == r.incarnation
	previous := r.view.Load()
	next := previous.after(delta, image)
	r.view.Store(next)
	topic, exists := image.Topic(r.topic)
	leads := map[int32]ident.Epoch{}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.count = 0; exists {
		r.count = int32(topic.NumPartitions())
		for index, state := range topic.Partitions() {
			if state.Leader == r.self && registered && !r.stopped {
				leads[index] = state.LeaderEpoch
			}
		}
	}
	for index, p := range r.partitions {
		// If the epoch rose by 1, no other broker can have led in between, so the state is still complete.
		if epoch, ok := leads[index]; ok && topic.ID == p.topic.ID && epoch <= p.leaderEpoch()+1 {
			p.epoch.Store(int32(epoch))
			if next.changes != previous.changes {
				loop.Wake(p.wake)
			}
		} else {
			p.resign()
			delete(r.partitions, index)
		}
	}
	for index, epoch := range leads {
		if r.partitions[index] == nil {
			r.partitions[index] = r.elect(topic, index, epoch)
		}
	}
}

// byID locates the partition of a group id or a transactional id.
func byID(id string) func(partitions int32) int32 {
	return func(partitions int32) int32 { return group.PartitionFor(id, partitions) }
}

// do calls f with the machine that locate selects from the number of partitions. It returns an error for the client if
// this broker cannot serve that partition. f must not block.
func (r *runtime[M]) do(locate func(partitions int32) int32, f func(M, group.Time)) *kerr.Error {
	var p *partition[M]
	r.mu.RLock()
	if r.count > 0 {
		p = r.partitions[locate(r.count)]
	}
	r.mu.RUnlock()
	if p == nil {
		return kerr.NotCoordinator
	}
	return p.do(f)
}

// each calls f with every active machine in turn, and returns the number of those that are still loading.
func (r *runtime[M]) each(f func(M, group.Time)) (loading int) {
	r.mu.RLock()
	partitions := slices.Collect(maps.Values(r.partitions))
	r.mu.RUnlock()
	for _, p := range partitions {
		if p.do(f) == kerr.CoordinatorLoadInProgress {
			loading++
		}
	}
	return loading
}

// stop resigns all partitions and waits until their waiting requests have failed.
func (r *runtime[M]) stop() {
	r.mu.Lock()
	r.stopped = true
	for _, p := range r.partitions {
		p.resign()
	}
	clear(r.partitions)
	r.mu.Unlock()
	r.workers.Stop()
}
