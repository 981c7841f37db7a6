package kafkaapi

import (
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/clientzone"
	"github.com/highwater-io/highwater/pkg/replication"
)

// fetchRoute determines which replicas serve one request of a consumer (KIP-392). It is comparable, so that a session
// notices a change.
type fetchRoute struct {
	// rack is where a leader looks for a follower. It is empty to keep the consumer on the leader.
	rack string
	// connection is set for a consumer without a client.rack, in a cluster that has had a map of addresses. Package
	// clientzone has the rules for it, which the remaining fields apply.
	connection *clientConnection
	// local is set if the map places the consumer in this broker's zone.
	local    bool
	toLeader bool
}

func isLeaderOnly(req *wire.Request) bool {
	return req.ClientID != nil && clientzone.LeaderOnly(*req.ClientID)
}

// routeOf returns the route of a reader's next request.
func (h *fetchHandler) routeOf(r *fetchReader, req *wire.Request, now ident.Instant) fetchRoute {
	if !r.consumer || r.rack != "" || !h.zones.table.Load().hadAddresses {
		return fetchRoute{rack: r.rack}
	}
	c := connectionOf(req)
	if c == nil || !c.redirectable.Load() || req.Version < clientzone.FirstFetchVersion || isLeaderOnly(req) {
		return fetchRoute{}
	}
	c.mu.Lock()
	permit := c.redirects.Requested(now)
	c.mu.Unlock()
	at := h.zones.locate(req, "")
	route := fetchRoute{connection: c, local: at.zone.name != "" && at.zone.name == h.zones.rack, toLeader: permit.ToLeader}
	if route.local || permit.ToFollower {
		route.rack = at.zone.name
	}
	return route
}

// excludesFollowers reports whether the map places the consumer outside this broker's zone, or its listener cannot reach that.
func (route *fetchRoute) excludesFollowers(rack string) bool {
	return route.connection != nil && (!route.local || rack == "")
}

// rejects reports whether NOT_LEADER_OR_FOLLOWER must replace a follower's redirect.
func (route *fetchRoute) rejects(result *replication.ReadResult) bool {
	return route.connection != nil && result.AtFollower && result.Redirect && !route.toLeader
}

// recordRedirects reports a response to the consumer's connection, before it is sent.
func (op *fetchOp) recordRedirects() {
	c := op.route.connection
	if c == nil {
		return
	}
	o := clientzone.Outcome{Zone: op.route.rack}
	for i := range op.results { // An idle partition is not listed.
		o.FollowerRead = o.FollowerRead || op.results[i].result.AtFollower
	}
	for _, l := range op.listed {
		if l.result.Redirect && !l.result.AtFollower {
			o.ToFollower = append(o.ToFollower, l.id)
		}
		o.ToLeader = o.ToLeader || l.result.Redirect && l.result.AtFollower
		o.Rejected = o.Rejected || l.result.Code == replication.NotLeaderOrFollower
	}
	now := op.reader.handler.clock.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.redirects.Responded(now, o)
}
