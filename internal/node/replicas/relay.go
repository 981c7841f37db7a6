package replicas

import (
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/relay"
)

// mayRelay reports whether this broker fetches a partition of a relayed topic through the bucket while it is in sync.
func (a *applier) mayRelay(state *metadata.Partition, flushes bool) bool {
	leader, _ := a.env.Broker(state.Leader)
	return relay.Follower{
		HasBucket: a.hasRelay, LagTimeMax: a.env.Config.ReplicaLagTimeMax,
		Flushes: flushes, Rack: a.env.Config.Rack, LeaderRack: leader.Rack,
	}.Relays()
}

// setRelayed moves a follower to or from the relay. The mutex is held.
func (r *Replica) setRelayed(relayed bool) {
	if r.relayed != relayed {
		r.relayed = relayed
		r.services.fetchers.Follow(followerReplica{r}, r.route())
	}
}
