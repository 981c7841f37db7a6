package replicas

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
	"github.com/highwater-io/highwater/pkg/node/internal/replicas/host"
	"github.com/highwater-io/highwater/pkg/nodefact"
	"github.com/highwater-io/highwater/pkg/replication"
)

const (
	// copyLook is how often a leader looks how far the replicas are that are being added.
	copyLook = time.Second
	// copyPause is the least time between two facts about one of them: each may be a write of a status.
	copyPause = 3 * time.Second
)

// copying tells how much replicas have of the partitions that this node leads and a reassignment adds them to. Nothing
// runs while there are none.
type copying struct {
	env    *host.Env
	hosted *hostedReplicas
	kick   chan struct{}

	told map[copyKey]toldCopy // belongs to run

	mu     sync.Mutex
	adding map[ident.TopicPartition][]ident.NodeID // who is being added and not in sync yet, where this node leads
}

type copyKey struct {
	ident.TopicPartition
	replica ident.NodeID
}

type toldCopy struct {
	percent int
	at      ident.Instant
}

func newCopying(env *host.Env, hosted *hostedReplicas) *copying {
	return &copying{
		env: env, hosted: hosted, kick: make(chan struct{}, 1), adding: map[ident.TopicPartition][]ident.NodeID{},
		told: map[copyKey]toldCopy{},
	}
}

// note takes what metadata says of a partition, nil when this node has no replica of it.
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
		ticker := time.NewTicker(copyLook)
		for c.look() {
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

// look tells what is worth it, and says whether there is anything to be looked at again.
func (c *copying) look() bool {
	c.mu.Lock()
	adding := maps.Clone(c.adding)
	c.mu.Unlock()
	maps.DeleteFunc(c.told, func(key copyKey, _ toldCopy) bool { return !slices.Contains(adding[key.TopicPartition], key.replica) })
	now := c.env.Clock.Now()
	for id, replicas := range adding {
		r, ok := c.hosted.get(id)
		if !ok {
			continue
		}
		for _, replica := range replicas {
			percent, known := r.copied(now, replica)
			key := copyKey{id, replica}
			before, told := c.told[key]
			if !known || told && (percent/10 == before.percent/10 || now.Sub(before.at) < copyPause) {
				continue
			}
			c.told[key] = toldCopy{percent, now}
			c.env.Facts.Add(nodefact.Fact{
				Kind: nodefact.ReplicaCopying, Time: c.env.Clock.Wall().UTC(),
				TopicID: id.Topic, Topic: r.topic, Index: id.Index,
				Replica: replica, Percent: percent,
			})
		}
	}
	return len(adding) > 0
}

// copied is how much of this leader's log a follower has, in percent of its offsets; not known before it has fetched.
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
