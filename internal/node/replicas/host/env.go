// Package host describes the broker on which replicas and their workers run. It gives no access to a replica or a
// worker, so any of them may depend on it.
package host

import (
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/facts"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Env is safe for concurrent use. Its exported fields do not change once it is in use.
type Env struct {
	Config config.Config
	Logger *slog.Logger
	Clock  loop.Clock
	// Dir is the data directory, and the file system for all writes to it.
	Dir    *logdir.Dir
	Facts  *facts.Stream
	Memory *membudget.Budget
	// Decompression limits the work of reading records.
	Decompression *compression.Limiter

	image atomic.Pointer[metadata.Image]
}

// Image returns the committed metadata that the replicas follow. They may not all have applied it yet.
func (e *Env) Image() *metadata.Image { return e.image.Load() }

// SetImage publishes an image. It must precede the first call of Image.
func (e *Env) SetImage(image *metadata.Image) { e.image.Store(image) }

// Broker implements replication.Cluster.
func (e *Env) Broker(id ident.NodeID) (replication.Broker, bool) {
	registered, ok := e.Image().Broker(id)
	if !ok {
		return replication.Broker{}, false
	}
	rack := ""
	if registered.Rack != nil {
		rack = *registered.Rack
	}
	return replication.Broker{Epoch: registered.Epoch, Fenced: registered.Fenced,
		ShuttingDown: registered.InControlledShutdown, Rack: rack}, true
}

// TakeOffline takes the data directory out of service, because its contents are unknown after a log has failed. It does
// nothing if the directory is already offline.
func (e *Env) TakeOffline(err error) { _ = e.Dir.Fail("", err) }

// Assigned reports whether the image assigns a replica of the partition to this broker.
func (e *Env) Assigned(image *metadata.Image, id ident.TopicPartition) bool {
	state, ok := image.Partition(id)
	return ok && slices.Contains(state.Replicas, e.Config.NodeID)
}
