package coordinator

import (
	"crypto/rand"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

// GroupOptions are the dependencies of Groups.
type GroupOptions struct {
	Options
	Memory  group.Memory
	Metrics *Metrics
}

// Groups is this broker's group coordinator. It is safe for concurrent use.
type Groups struct {
	runtime *runtime[*groupMachine]
	topic   *stateTopic
}

// NewGroups returns a coordinator without partitions. The caller subscribes it to metadata, and finally calls Stop.
func NewGroups(o GroupOptions) *Groups {
	cfg := group.Config{Timing: group.DefaultTiming(), Memory: o.Memory, Tenants: &group.Tenants{Mutex: &sync.Mutex{}}, NewID: randomID, Observe: newEventLog(o.Logger, o.Metrics).observe}
	r := newRuntime[*groupMachine](o.Options, group.OffsetsTopic, o.Metrics.loaded)
	r.newMachine = func(*partition[*groupMachine]) *groupMachine { return &groupMachine{Shard: group.NewShard(cfg)} }
	topic := newStateTopic(o.Options, group.OffsetsTopic, &r.workers)
	return &Groups{runtime: r, topic: topic}
}

func randomID() (id ident.UUID) {
	rand.Read(id[:])
	return id
}

// MetadataChanged follows the leaderships of the offsets topic. Subscribe it before the replicas: the coordinator then knows
// every topic that this broker has reported to a client.
func (g *Groups) MetadataChanged(delta *metadata.Delta, image *metadata.Image) {
	g.runtime.metadataChanged(delta, image)
}

// Stop fails the waiting requests with NOT_COORDINATOR and ends all goroutines. It may be called more than once.
func (g *Groups) Stop() { g.runtime.stop() }

// Find returns the broker that coordinates a group according to image. If the offsets topic does not exist, it starts
// creating it.
func (g *Groups) Find(image *metadata.Image, id string) (ident.NodeID, bool) {
	return g.topic.find(image, id)
}

// Do calls f with the shard of a group, or returns NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS. f must not block. The
// replies that it registers are called with no lock held, on any goroutine.
func (g *Groups) Do(id string, f func(*group.Shard, group.Time)) *kerr.Error {
	return g.runtime.do(byID(id), func(m *groupMachine, now group.Time) { f(m.Shard, now) })
}

// DoPartition is Do for a partition of the offsets topic.
func (g *Groups) DoPartition(index int32, f func(*group.Shard, group.Time)) *kerr.Error {
	return g.runtime.do(func(int32) int32 { return index }, func(m *groupMachine, now group.Time) { f(m.Shard, now) })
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
	m.Configure(now, v.timing, v.session)
	m.ConfigureShareGroups(func(id string) share.Config { return brokerconfig.ShareGroup(m.view.image, id) },
		func() *metadata.Image { return m.view.image })
	m.Activate(now, group.TopicsOf(v.image))
}

func (m *groupMachine) MetadataChanged(now group.Time, v *view) {
	previous := m.view
	if v == previous {
		return
	}
	m.view = v
	m.Configure(now, v.timing, v.session)
	if v.changes != previous.changes {
		m.TopicsChanged(now, group.TopicsOf(v.image), v.deletions != previous.deletions)
	}
}
