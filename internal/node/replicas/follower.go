package replicas

import (
	"slices"

	"github.com/highwater-io/highwater/internal/node/replicas/fetcher"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// route returns the route on which the replica fetches. It keeps its route while it backs off or truncates. The mutex
// is held.
func (r *Replica) route() fetcher.Route {
	core := r.partition.Core()
	if r.closed || core.Role() != replication.Follower {
		return fetcher.Route{Leader: ident.NoNode}
	}
	route := fetcher.Route{Leader: core.CurrentLeader(), Lane: fetcher.LaneInSync, Flushed: core.FlushAlways()}
	if r.relayed {
		route.Lane = fetcher.LaneRelayed
	}
	self := r.env.Config.NodeID
	if !slices.Contains(core.Metadata().ISR, self) {
		route.Lane = fetcher.LaneCatchUp
		route.Listed = r.throttled.AsFollower && !core.ReachedLeader()
		if p, ok := r.env.Image().Partition(r.id); ok && slices.Contains(p.Adding, self) && !core.ReachedLeader() {
			route.Lane = fetcher.LaneCopy
		}
	}
	return route
}

// MayBeDeposed reports whether the replica leads without hearing from an in-sync follower.
func (r *Replica) MayBeDeposed() (yes bool) {
	r.ifOpen(func() { yes = r.partition.Core().MayBeDeposed(r.env.Clock.Now()) })
	return yes
}

// Lease returns the lease under which the replica serves consumers as a follower. It does not take the mutex.
func (r *Replica) Lease() *fetcher.Lease { return &r.lease }

// followerReplica is a Replica as a fetcher.Replica. It has a single pointer, so the conversion does not allocate.
type followerReplica struct{ *Replica }

func (h *hostedReplicas) follower(id ident.TopicPartition) (fetcher.Replica, bool) {
	r, ok := h.get(id)
	return followerReplica{r}, ok
}

func (r followerReplica) NextFetch(leader ident.NodeID) (position replication.FetchPosition, ok, flushing bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return position, false, false
	}
	position, ok = r.partition.NextFetch()
	ok = ok && position.Leader == leader
	return position, ok, !ok && r.partition.Core().FlushAlways()
}

func (r followerReplica) HandleResponse(response exec.FetchResponse) {
	r.do(func(now ident.Instant, p *exec.Partition) {
		before := p.Log().EndOffset()
		work := r.services.slowLeader.begin(replication.WriteWork, p.Core().Role())
		defer func() { r.services.slowLeader.end(work, p.Log().EndOffset() > before) }()
		p.HandleFetchResponse(now, response)
	})
}
