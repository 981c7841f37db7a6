package replicas

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

const (
	// copyCheckInterval is how often a leader checks the progress of the replicas that are being added.
	copyCheckInterval = time.Second
	// copyPause is the minimum time between 2 node events for one of them, because each can cause a status update.
	copyPause = 3 * time.Second
)

// copying reports the progress of the replicas that reassignments add to the partitions that this node leads. It is
// idle while there are none.
type copying struct {
	env    *host.Env
	hosted *hostedReplicas
	kick   chan struct{}

	reported map[copyKey]reportedCopy // belongs to run

	mu     sync.Mutex
	adding map[ident.TopicPartition][]ident.NodeID // the new replicas that are not in sync yet
}

type copyKey struct {
	ident.TopicPartition
	replica ident.NodeID
}

type reportedCopy struct {
	percent int
	at      ident.Instant
}

func newCopying(env *host.Env, hosted *hostedReplicas) *copying {
	return &copying{
		env: env, hosted: hosted, kick: make(chan struct{}, 1), adding: map[ident.TopicPartition][]ident.NodeID{},
		reported: map[copyKey]reportedCopy{},
	}
}

// note records a partition's metadata, which is nil if this node has no replica of it.
func (c *copying) note(id ident.TopicPartition, state *metadata.Partition) {
	var adding []ident.NodeID
	if state != nil && state.Leader == c.env.Config.NodeID {
		for _, replica := range state.Adding {
			if !slices.Contains(state.ISR, replica) {
				adding = append(adding, replica)
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(adding) == 0 {
		delete(c.adding, id)
		return
	}
	c.adding[id] = adding
	loop.Wake(c.kick)
}

func (c *copying) run(ctx context.Context) {
	for loop.Wait(ctx, c.kick) {
		ticker := time.NewTicker(copyCheckInterval)
		for c.check() {
			select {
			case <-ctx.Done():
				ticker.Stop()
				return
			case <-ticker.C:
			}
		}
		ticker.Stop()
	}
}

// check emits node events for significant progress, and reports whether any replica must be checked again.
func (c *copying) check() bool {
	c.mu.Lock()
	adding := maps.Clone(c.adding)
	c.mu.Unlock()
	maps.DeleteFunc(c.reported, func(key copyKey, _ reportedCopy) bool {
		return !slices.Contains(adding[key.TopicPartition], key.replica)
	})
	now := c.env.Clock.Now()
	for id, replicas := range adding {
		r, ok := c.hosted.get(id)
		if !ok {
			continue
		}
		for _, replica := range replicas {
			percent, known := r.copied(now, replica)
			key := copyKey{id, replica}
			before, reported := c.reported[key]
			if !known || reported && (percent/10 == before.percent/10 || now.Sub(before.at) < copyPause) {
				continue
			}
			c.reported[key] = reportedCopy{percent, now}
			c.env.Facts.Add(nodeapi.Fact{
				Kind: nodeapi.ReplicaCopying, Time: c.env.Clock.Wall().UTC(),
				TopicID: id.Topic, Topic: r.topic, Index: id.Index,
				Replica: replica, Percent: percent,
			})
		}
	}
	return len(adding) > 0
}

// copied returns the percentage of this leader's offsets that a follower has. It is unknown before its first fetch.
func (r *Replica) copied(now ident.Instant, follower ident.NodeID) (percent int, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	core, l := r.partition.Core(), r.partition.Log()
	if core.Role() != replication.Leader {
		return 0, false
	}
	start, end := core.SeedOffset(), l.EndOffset()
	for _, f := range core.Followers(now) {
		if f.ID != follower || f.End < 0 {
			continue
		}
		if end == start {
			return 100, true
		}
		return int(float64(min(max(f.End, start), end)-start) / float64(end-start) * 100), true
	}
	return 0, false
}
