package load

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/nodes"
)

// groupPartitions divides evenly among 3 and 4 members.
const groupPartitions = 12

// group is a consumer group with the classic protocol and cooperative assignment. Its members start paused.
type group struct {
	target  Target
	topic   string
	options []kgo.Opt
	members []*member
}

type member struct {
	client *kgo.Client

	mu       sync.Mutex
	assigned []int32
	changed  time.Time
}

// grow adds members and waits until the group is balanced.
func (g *group) grow(ctx context.Context, count int) error {
	for range count {
		m := &member{}
		options := slices.Concat(cluster.Impatient(), g.options, []kgo.Opt{
			kgo.ConsumerGroup(g.topic), kgo.ConsumeTopics(g.topic),
			kgo.OnPartitionsAssigned(m.add), kgo.OnPartitionsRevoked(m.remove), kgo.OnPartitionsLost(m.remove),
		})
		var err error
		if m.client, err = g.target.Client(options...); err != nil {
			return err
		}
		m.client.PauseFetchTopics(g.topic)
		g.members = append(g.members, m)
	}
	return g.awaitBalance(ctx)
}

// shrink removes the newest member and waits until the group is balanced.
func (g *group) shrink(ctx context.Context) error {
	last := len(g.members) - 1
	g.members[last].client.Close()
	g.members = g.members[:last]
	return g.awaitBalance(ctx)
}

func (g *group) awaitBalance(ctx context.Context) error {
	return nodes.Eventually(ctx, "balance the consumer group", time.Minute, func(context.Context) error {
		owned := map[int32]bool{}
		for i, m := range g.members {
			partitions := m.partitions()
			if len(partitions) != groupPartitions/len(g.members) {
				return fmt.Errorf("member %d of %d has the partitions %v", i+1, len(g.members), partitions)
			}
			for _, p := range partitions {
				owned[p] = true
			}
		}
		if len(owned) != groupPartitions {
			return fmt.Errorf("%d of %d partitions are assigned", len(owned), groupPartitions)
		}
		return nil
	})
}

// lastAssigned returns when a member last received a partition.
func (g *group) lastAssigned() time.Time {
	var last time.Time
	for _, m := range g.members {
		m.mu.Lock()
		if m.changed.After(last) {
			last = m.changed
		}
		m.mu.Unlock()
	}
	return last
}

func (g *group) close() {
	for _, m := range g.members {
		m.client.Close()
	}
}

func (m *member) add(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, partitions := range topics {
		if len(partitions) > 0 {
			m.assigned, m.changed = append(m.assigned, partitions...), time.Now()
		}
	}
}

func (m *member) remove(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, partitions := range topics {
		m.assigned = slices.DeleteFunc(m.assigned, func(p int32) bool { return slices.Contains(partitions, p) })
	}
}

func (m *member) partitions() []int32 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.assigned)
}
