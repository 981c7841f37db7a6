package raft

import (
	"cmp"
	"fmt"
	"time"
)

// Config configures a Node. A zero duration or size selects its default.
type Config struct {
	// Self is this node's id, and the id of the directory that has its log and vote (KIP-853).
	Self ReplicaKey
	// ClusterID must match the cluster id of each request that has one.
	ClusterID string
	// Endpoints are where other nodes reach this one. A leader advertises them in BeginQuorumEpoch.
	Endpoints []Endpoint
	// Bootstrap lists more places to look for the leader, because the voter set in the local log may be out of date. Only
	// the ids and endpoints are used.
	Bootstrap VoterSet

	// ElectionTimeout limits a round of pre-votes or votes. Each round takes a random time between 1 and 2 times this
	// value, and up to 8 times as long after several elections without a winner.
	ElectionTimeout time.Duration
	// FetchTimeout is how long a voter waits for a response from its leader before it starts a pre-vote. Each wait is a
	// random time between 1 and 1.5 times this value.
	FetchTimeout time.Duration
	// CheckQuorumTimeout is how long a leader waits for fetches from a majority before it resigns.
	CheckQuorumTimeout time.Duration
	// RequestTimeout is how long a node waits for a response before it repeats the request. A fetch adds FetchMaxWait.
	RequestTimeout time.Duration
	// RetryBackoff is the pause after a failed request. Each pause is a random time between 1 and 2 times this value.
	RetryBackoff time.Duration
	// FetchMaxWait is how long this node allows the leader to delay a fetch for which it has nothing new.
	FetchMaxWait time.Duration
	// FetchDelayMax limits how long this node delays a fetch as leader, whatever the request allows.
	FetchDelayMax time.Duration
	// ObserverTimeout is how long a leader remembers an observer that has stopped fetching.
	ObserverTimeout time.Duration
	// FetchMaxBytes limits the fetches that this node sends and serves. The first batch of a response may exceed it. On a
	// slow link, the node requests less.
	FetchMaxBytes int32
	// ProposeMaxBytes limits a single append.
	ProposeMaxBytes int32
	// SnapshotChunkBytes is the size of a FetchSnapshot. The node requests less on a slow link, and up to 4 times as much
	// from a distant leader.
	SnapshotChunkBytes int32
	// DistantRoundTrip is the round trip from which a leader counts as distant. A voter then has up to 4 fetches in
	// flight while records arrive, so FetchedRecords may repeat the end of the log. It has no default: with 0, no
	// leader is distant.
	DistantRoundTrip time.Duration
	// VoterLagMax is how recently a replica must have caught up with the leader to become a voter.
	VoterLagMax time.Duration
	// ChangeVotersTimeout limits the wait for a voter change, unless the request has a shorter timeout.
	ChangeVotersTimeout time.Duration

	// Seed, combined with the node id, seeds the random timeouts.
	Seed uint64
}

// With the defaults, a failover takes about 0.8 s at the median. A follower detects the failure after 0.6 to 0.9 s, or
// after 0.1 to 0.2 s if the leader refuses connections (see Unreachable), and the election takes 2 round trips and its
// fsyncs. Such short timeouts are safe because a follower that was merely slow loses its pre-vote (KIP-996).
const (
	DefaultElectionTimeout     = 250 * time.Millisecond
	DefaultFetchTimeout        = 600 * time.Millisecond
	DefaultCheckQuorumTimeout  = 1200 * time.Millisecond
	DefaultRequestTimeout      = 500 * time.Millisecond
	DefaultRetryBackoff        = 20 * time.Millisecond
	DefaultFetchMaxWait        = 200 * time.Millisecond
	DefaultFetchDelayMax       = 5 * time.Second
	DefaultObserverTimeout     = 5 * time.Minute
	DefaultFetchMaxBytes       = 8 << 20
	DefaultProposeMaxBytes     = 8 << 20
	DefaultSnapshotChunkBytes  = 1 << 20
	DefaultVoterLagMax         = 5 * time.Second
	DefaultChangeVotersTimeout = 30 * time.Second
)

func (c *Config) setDefaults() {
	c.ElectionTimeout = cmp.Or(c.ElectionTimeout, DefaultElectionTimeout)
	c.FetchTimeout = cmp.Or(c.FetchTimeout, DefaultFetchTimeout)
	c.CheckQuorumTimeout = cmp.Or(c.CheckQuorumTimeout, DefaultCheckQuorumTimeout)
	c.RequestTimeout = cmp.Or(c.RequestTimeout, DefaultRequestTimeout)
	c.RetryBackoff = cmp.Or(c.RetryBackoff, DefaultRetryBackoff)
	c.FetchMaxWait = cmp.Or(c.FetchMaxWait, DefaultFetchMaxWait)
	c.FetchDelayMax = cmp.Or(c.FetchDelayMax, DefaultFetchDelayMax)
	c.ObserverTimeout = cmp.Or(c.ObserverTimeout, DefaultObserverTimeout)
	c.FetchMaxBytes = cmp.Or(c.FetchMaxBytes, DefaultFetchMaxBytes)
	c.ProposeMaxBytes = cmp.Or(c.ProposeMaxBytes, DefaultProposeMaxBytes)
	c.SnapshotChunkBytes = cmp.Or(c.SnapshotChunkBytes, DefaultSnapshotChunkBytes)
	c.VoterLagMax = cmp.Or(c.VoterLagMax, DefaultVoterLagMax)
	c.ChangeVotersTimeout = cmp.Or(c.ChangeVotersTimeout, DefaultChangeVotersTimeout)
}

func (c *Config) validate() error {
	switch {
	case c.Self.ID < 0:
		return fmt.Errorf("raft: node id %d: must not be negative", c.Self.ID)
	case c.ElectionTimeout < 0 || c.FetchTimeout < 0 || c.CheckQuorumTimeout < 0 || c.RequestTimeout < 0 ||
		c.RetryBackoff < 0 || c.FetchMaxWait < 0 || c.FetchDelayMax < 0 || c.ObserverTimeout < 0 || c.VoterLagMax < 0 ||
		c.ChangeVotersTimeout < 0 || c.DistantRoundTrip < 0:
		return fmt.Errorf("raft: node %d: a timeout is negative", c.Self.ID)
	case c.FetchMaxWait >= c.FetchTimeout:
		return fmt.Errorf("raft: node %d: FetchMaxWait %v must be below FetchTimeout %v, or an idle leader looks dead",
			c.Self.ID, c.FetchMaxWait, c.FetchTimeout)
	case c.CheckQuorumTimeout <= c.FetchMaxWait:
		return fmt.Errorf("raft: node %d: CheckQuorumTimeout %v must be above FetchMaxWait %v, or an idle leader resigns",
			c.Self.ID, c.CheckQuorumTimeout, c.FetchMaxWait)
	case c.FetchMaxBytes < 0 || c.ProposeMaxBytes < 0 || c.SnapshotChunkBytes < 0:
		return fmt.Errorf("raft: node %d: a size limit is negative", c.Self.ID)
	}
	return nil
}

// fetchRequestTimeout is the timeout of one Fetch or FetchSnapshot, including the time for which the leader may delay it.
func (c *Config) fetchRequestTimeout() time.Duration { return c.FetchMaxWait + c.RequestTimeout }
