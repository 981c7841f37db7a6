// Package clientzone finds a client's zone by its address, and decides when a consumer without a client.rack may be
// redirected to a replica in that zone (KIP-392).
//
// A consumer that sets a rack has requested redirects. One that a [Map] places in a zone has not, so it is redirected
// only if its library [LeavesCrashedFollower]. An application can still send its own requests through such a library,
// and ignore redirects. A redirect has no records, so it would receive empty responses forever. The [Redirects] of its
// connection therefore keep 2 invariants:
//
//   - LeaderServesFirst: a leader serves a new connection for a while before it redirects it, and again after every
//     redirect. A consumer that ignores redirects, reconnects, or returns from a follower that it cannot use still
//     receives records.
//   - FollowerAlternates: a follower that cannot serve the consumer alternates between NOT_LEADER_OR_FOLLOWER and a
//     redirect to the leader. A consumer with stale metadata may react only to the error. One that was redirected to
//     the follower may react only to the redirect.
//
// For example, broker 1 leads a partition, and has a new map that places a consumer in the zone of broker 2. After 5 s,
// it redirects the consumer. Broker 2 still has the old map, so it responds with the error and then with a redirect.
// Broker 1 serves the consumer again, and repeats its redirect when broker 2 has long had the new map.
package clientzone
