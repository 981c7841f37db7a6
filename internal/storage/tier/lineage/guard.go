package lineage

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/singleflight"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// maxConcurrent limits the partitions or topics that a Guard reads or changes at a time.
const maxConcurrent = 16

// Options are the dependencies of a Guard.
type Options struct {
	NodeID    ident.NodeID
	Directory ident.UUID
	Volume    Volume
	// Store has the cluster's prefix as its root, and Stores returns those of a partition.
	Store  objstore.Store
	Stores func(ident.TopicPartition) archive.Stores
	Logger *slog.Logger
	Now    func() ident.Instant
	// Image returns the committed metadata, which must have this process's registration.
	Image func() *metadata.Image
	// LogWins reports whether a leader would cut the partition's manifest down to its own log.
	LogWins func(*metadata.Image, *metadata.Topic, *metadata.Partition) bool
	// Replica returns a local log and the leader epochs of both tiers, or nil if it is not open.
	Replica func(topic *metadata.Topic, index int32) (*log.Log, []epoch.Entry)
}

// Guard decides whether a broker may change the bucket. Only Check is not safe for concurrent use.
type Guard struct {
	o Options
	// continues is set once the metadata is known to continue the bucket's, which holds for the life of the process.
	continues bool
	// forked is set from when the bucket is found to have newer metadata until continues is.
	forked atomic.Bool

	mu sync.Mutex
	// unverified has the replicas of an old volume that are not known to have the bucket's records.
	unverified map[ident.TopicPartition]bool

	marking singleflight.Group
	markAt  ident.Instant
	count   int64
}

// New returns a guard that has made no request yet.
func New(o Options) *Guard { return &Guard{o: o, unverified: map[ident.TopicPartition]bool{}} }

// AheadError reports that the bucket has something that the cluster lacks.
type AheadError struct {
	newer, consentKey string
}

func (e *AheadError) Error() string {
	return fmt.Sprintf("the volumes are older than the bucket, which has %s, so uploads and deletions have stopped; "+
		"to get the newer state, restore a new ReplicaSet from this prefix, or put the current volumes back; "+
		"to continue with the older state, copy the prefix if you want to keep it, "+
		"and then create the empty object %s under the prefix", e.newer, e.consentKey)
}

// Check returns nil if the broker may change the bucket, apart from the Unverified partitions, or an *AheadError, or an
// error of the store. With an administrator's consent, it discards the newer state. keeper selects the broker that
// does so for the whole cluster. Once it has passed and the guard is Settled, it makes no request.
func (g *Guard) Check(ctx context.Context, keeper bool) error {
	if !g.continues {
		markers, err := readMarkers(ctx, g.o.Store)
		if err != nil {
			return err
		}
		g.count = max(g.o.Volume.count, 0)
		for _, m := range markers {
			if m.Directory == g.o.Directory {
				g.count = max(g.count, m.Count)
			}
		}
		if err := g.checkMetadata(ctx, markers, keeper); err != nil {
			return err
		}
		if g.count > g.o.Volume.count {
			g.distrustReplicas()
		}
		g.continues = true
		g.forked.Store(false)
	}
	return g.checkReplicas(ctx)
}

// Forked reports whether Check has found newer metadata in the bucket, which has not been discarded since. An outage of
// the store does not change the result.
func (g *Guard) Forked() bool { return g.forked.Load() }

// Unverified reports whether the broker must leave a partition's objects alone for now.
func (g *Guard) Unverified(id ident.TopicPartition) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.unverified[id]
}

// Settled reports whether no partition is Unverified.
func (g *Guard) Settled() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.unverified) == 0
}
