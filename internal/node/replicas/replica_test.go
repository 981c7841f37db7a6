package replicas

import (
	"sync"
	"testing"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// A replica's latest deadline, leader and proposal must take effect, even with concurrent callers.
func TestLatestUpdateOfAReplicaTakesEffect(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register(1, 2)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, func(p *metadata.PartitionRecord) {
		p.Replicas, p.ISR, p.Leader = []ident.NodeID{0, 1, 2}, []ident.NodeID{0, 1, 2}, 1
		p.Directories = []ident.UUID{nodetest.UUID(9, 0), nodetest.UUID(9, 1), nodetest.UUID(9, 2)}
	})...)
	r := b.hostedReplica(nodetest.OrdersID, 0)
	for round := range 3000 {
		var all sync.WaitGroup
		for worker := range 4 {
			all.Go(func() {
				if worker == 0 {
					leader := ident.NodeID(1 + round%2)
					b.Apply(&metadata.PartitionChangeRecord{PartitionID: 0, TopicID: nodetest.OrdersID, Leader: leader})
					return
				}
				// The leader's responses make the replica back off, which updates its route and its deadline.
				for range 20 {
					r.do(func(now ident.Instant, p *exec.Partition) {
						position, _ := p.NextFetch()
						p.HandleFetchResponse(now, exec.FetchResponse{Asked: position, Code: 6})
					})
				}
			})
		}
		all.Wait()
		r.mu.Lock()
		leader, deadline := r.partition.Core().CurrentLeader(), r.partition.NextDeadline()
		r.mu.Unlock()
		if route, ok := b.fetchers.RouteOf(followerReplica{r}); !ok || route.Leader != leader {
			t.Fatalf("round %d: the replica follows %d and is fetched for by %+v", round, leader, route)
		}
		b.timers.mu.Lock()
		entry := b.timers.byRep[r]
		b.timers.mu.Unlock()
		if deadline == ident.Never && entry != nil || deadline != ident.Never && (entry == nil || entry.at != deadline) {
			t.Fatalf("round %d: the deadline is %v and the timer %+v", round, deadline, entry)
		}
	}
}
