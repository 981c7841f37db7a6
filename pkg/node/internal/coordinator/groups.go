package coordinator

import (
	"crypto/rand"
	"log/slog"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
)

// Options are the dependencies of Groups.
type Options struct {
	NodeID ident.NodeID
	// Incarnation identifies this process's registration. Older metadata describes a previous process's leaderships.
	Incarnation ident.UUID
	Logger      *slog.Logger
	Clock       loop.Clock
	Timing      group.Timing
	Memory      group.Memory
	Metrics     *Metrics
	Log         LogFunc
	Controller  Controller
	// MinISRConfigured reports whether the node's configuration sets a default min ISR, which the offsets topic then follows.
	MinISRConfigured func() bool
}

// Groups is this broker's group coordinator. It is safe for concurrent use.
type Groups struct {
	incarnation ident.UUID
	runtime     *runtime[*groupMachine]
	creator     *offsetsTopicCreator
}

// NewGroups returns a coordinator without partitions. The caller subscribes it to metadata, and finally calls Stop.
func NewGroups(o Options) *Groups {
	cfg := group.Config{Timing: o.Timing, Memory: o.Memory, Tenants: &group.Tenants{Mutex: &sync.Mutex{}}, NewID: randomID, Observe: newEventLog(o.Logger, o.Metrics).observe}
	r := &runtime[*groupMachine]{
		topic: group.OffsetsTopic, self: o.NodeID, logger: o.Logger, clock: o.Clock, log: o.Log, loaded: o.Metrics.loaded,
		newMachine: func() *groupMachine { return &groupMachine{Shard: group.NewShard(cfg)} },
		partitions: map[int32]*partition[*groupMachine]{},
	}
	r.view.Store(&view{image: metadata.Empty()})
	return &Groups{incarnation: o.Incarnation, runtime: r, creator: newOffsetsTopicCreator(o, &r.workers)}
}

func randomID() (id ident.UUID) {
	rand.Read(id[:])
	return id
}

// MetadataChanged follows the leaderships of the offsets topic. Subscribe it before the replicas: the coordinator then knows
// every topic that this broker has reported to a client.
func (g *Groups) MetadataChanged(delta *metadata.Delta, image *metadata.Image) {
	self, registered := image.Broker(g.runtime.self)
	g.runtime.metadataChanged(delta, image, registered && self.Incarnation == g.incarnation)
}

// Stop fails the waiting requests with NOT_COORDINATOR and ends all goroutines. It may be called more than once.
func (g *Groups) Stop() { g.runtime.stop() }

// Find returns the broker that coordinates a group according to image. If the offsets topic does not exist, it starts
// creating it.
func (g *Groups) Find(image *metadata.Image, id string) (ident.NodeID, bool) {
	topic, exists := image.Topic(group.OffsetsTopic)
	if !exists {
		g.creator.request(image)
		return ident.NoNode, false
	}
	state, exists := topic.Partition(group.PartitionFor(id, int32(max(topic.NumPartitions(), 1))))
	if !exists {
		return ident.NoNode, false
	}
	return state.Leader, state.Leader != ident.NoNode
}

// Do calls f with the shard of a group, or returns NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS. f must not block. The
// replies that it registers are called with no lock held, on any goroutine.
func (g *Groups) Do(id string, f func(*group.Shard, group.Time)) *kerr.Error {
	return g.runtime.do(func(partitions int32) int32 { return group.PartitionFor(id, partitions) },
		func(m *groupMachine, now group.Time) { f(m.Shard, now) })
}

// Each calls f with every loaded shard in turn, and returns the number of shards that are still loading.
func (g *Groups) Each(f func(*group.Shard)) (loading int) {
	return g.runtime.each(func(m *groupMachine, _ group.Time) { f(m.Shard) })
}

// groupMachine adapts a shard to the runtime.
type groupMachine struct {
	*group.Shard
	view *view // the one that the shard has
}

func (m *groupMachine) Start(now group.Time, v *view) {
	m.view = v
	m.Activate(now, group.TopicsOf(v.image))
}

func (m *groupMachine) MetadataChanged(now group.Time, v *view) {
	if previous := m.view; v.changes != previous.changes {
		m.view = v
		m.TopicsChanged(now, group.TopicsOf(v.image), v.deletions != previous.deletions)
	}
}
