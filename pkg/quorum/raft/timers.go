package raft

import (
	"math/rand/v2"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// timers has the current time and the 2 timeouts that start an election. Each timeout is randomized, so that voters
// rarely start at the same time and split the vote.
type timers struct {
	cfg *Config
	rng *rand.Rand
	// now is the time of the latest step. It never decreases.
	now ident.Instant

	// election is when an Unattached voter, a Prospective, a Candidate or a Resigned node stops waiting.
	election ident.Instant
	// fetch is when a Follower considers its leader lost.
	fetch ident.Instant
	// leaderlessEpochs counts the epochs since this node last fetched from a leader, or committed as one.
	leaderlessEpochs int
	// stalled is set between excuseStall and the next step.
	stalled bool
}

func newTimers(cfg *Config) timers {
	return timers{cfg: cfg, rng: rand.New(rand.NewPCG(splitmix64(cfg.Seed), splitmix64(uint64(cfg.Self.ID))))}
}

// splitmix64 spreads consecutive numbers apart. Generators with similar seeds start with similar values, which would
// make their nodes time out together.
func splitmix64(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// advance sets the time at the start of a step.
func (t *timers) advance(now ident.Instant) {
	t.now = max(t.now, now)
	if t.stalled {
		t.stalled = false
		t.fetch = max(t.fetch, t.nextFetchDeadline())
	}
}

// excuseStall allows a full fetch timeout from the next step on. The caller is busy loading a snapshot until then, which
// is no evidence that the leader has failed.
func (t *timers) excuseStall() { t.stalled = true }

func (t *timers) electionExpired() bool { return t.now >= t.election }
func (t *timers) fetchExpired() bool    { return t.now >= t.fetch }

// maxElectionDoublings limits the election timeout, so that a quorum recovers soon after a long outage.
const maxElectionDoublings = 3

// restartElection starts the election timeout. From the third consecutive epoch without a leader, the timeout doubles
// with each. An election needs 3 fsyncs in sequence (candidate, voter, leader), so with a fixed timeout, a quorum on slow
// disks would never elect a leader.
func (t *timers) restartElection() {
	doublings := min(max(0, t.leaderlessEpochs-2), maxElectionDoublings)
	t.election = t.now.Add(t.jitter(t.cfg.ElectionTimeout) << doublings)
}

func (t *timers) restartFetch() { t.fetch = t.nextFetchDeadline() }

func (t *timers) nextFetchDeadline() ident.Instant {
	return t.now.Add(t.cfg.FetchTimeout + t.random(t.cfg.FetchTimeout/2))
}

// nextRetry returns when to retry a request that has just failed.
func (t *timers) nextRetry() ident.Instant { return t.now.Add(t.jitter(t.cfg.RetryBackoff)) }

// jitter returns a duration between d and 2d.
func (t *timers) jitter(d time.Duration) time.Duration { return d + t.random(d) }

func (t *timers) random(limit time.Duration) time.Duration {
	return time.Duration(t.rng.Int64N(int64(limit) + 1))
}
