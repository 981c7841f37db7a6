package operator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/controllers/cluster"
)

const (
	probeTopic    = "probe"
	probeInterval = time.Second
)

// probed is when a change was requested, when the node confirmed it, and when a status showed it.
type probed struct{ sent, committed, shown time.Time }

// probe changes the neighbor's metadata until the returned function is called. That returns the longest time, in seconds,
// from a request until the status showed its result.
func (b *bench) probe(ctx context.Context) (stop func() (float64, error)) {
	var worst time.Duration
	stopping, result := make(chan struct{}), make(chan error, 1)
	go func() {
		result <- b.withNeighborAdmin(ctx, func(admin cluster.Admin) error {
			for {
				for _, change := range []func(context.Context, cluster.Admin) (probed, error){b.probePartition, b.probeReplicaSet} {
					p, err := change(ctx, admin)
					if err != nil {
						return fmt.Errorf("probe ReplicaSet %s: %w", neighbor, err)
					}
					b.logSlowProbe(p)
					worst = max(worst, p.shown.Sub(p.sent))
					select {
					case <-stopping:
						return nil
					case <-time.After(probeInterval):
					}
				}
			}
		})
	}()
	return func() (float64, error) {
		close(stopping)
		err := <-result
		return worst.Seconds(), err
	}
}

// logSlowProbe helps to distinguish a stall of the node, the API server or the host from unfair scheduling.
func (b *bench) logSlowProbe(p probed) {
	if delay := p.shown.Sub(p.sent); delay > time.Second {
		others := b.statuses.count(large, func(other seenPartition) bool { return other.at.After(p.sent) && other.at.Before(p.shown) })
		b.logf("the probe at %s took %.2f s, of which the node needed %.2f s; %d statuses of the large ReplicaSet arrived meanwhile",
			p.sent.UTC().Format("15:04:05.000"), delay.Seconds(), p.committed.Sub(p.sent).Seconds(), others)
	}
}

func (b *bench) withNeighborAdmin(ctx context.Context, use func(cluster.Admin) error) error {
	dialer, voters, err := b.voters(ctx, neighbor)
	if err != nil {
		return err
	}
	conn, err := dialer.Dial(ctx, voters[0])
	if err != nil {
		return err
	}
	defer conn.Close()
	return use(cluster.Requester(conn.Request).Admin())
}

// probePartition reverses the order of a partition's replicas, which is one metadata record and moves no data.
func (b *bench) probePartition(ctx context.Context, admin cluster.Admin) (times probed, _ error) {
	const name = probeTopic + "-0"
	reversed := slices.Clone(b.statuses.partitionsOf(neighbor)[name].object.Status.Assignment)
	slices.Reverse(reversed)
	times.sent = time.Now()
	if err := admin.Reassign(ctx, probeTopic, 0, reversed); err != nil {
		return times, err
	}
	times.committed = time.Now()
	err := await(ctx, "the Partition's assignment", func() bool {
		p := b.statuses.partitionsOf(neighbor)[name]
		times.shown = p.at
		return slices.Equal(p.object.Status.Assignment, reversed)
	})
	return times, err
}

// probeReplicaSet creates a topic, which changes the ReplicaSet's counts.
func (b *bench) probeReplicaSet(ctx context.Context, admin cluster.Admin) (times probed, _ error) {
	total := shownHealth(b.statuses.latest(neighbor)).total
	times.sent = time.Now()
	if err := admin.CreateTopic(ctx, cluster.NewTopic{Name: fmt.Sprint(probeTopic, total), Partitions: 1, ReplicationFactor: 1}); err != nil {
		return times, err
	}
	times.committed = time.Now()
	err := await(ctx, "the ReplicaSet's counts", func() bool {
		for _, set := range b.statuses.history(neighbor) {
			if shownHealth(set.object).total > total {
				times.shown = set.at
				return true
			}
		}
		return false
	})
	return times, err
}
