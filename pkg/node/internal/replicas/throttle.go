package replicas

import (
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/node/internal/config"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// throttles are a broker's limits on replication. Each is shared by all replicas to which it applies, and none applies to
// a follower that the high watermark waits for. Unlike in Kafka, the traffic of such followers does not count either, so a
// busy partition cannot starve its own reassignment.
type throttles struct {
	settings *config.Live
	metrics  throttleMetrics
	// copies is the ReplicaSet's limit on fetches for replicas that a reassignment adds to this broker.
	copies *throttle
	// leader and follower are the limits of KIP-73 on the replicas that topics list.
	leader, follower *throttle

	// Guarded by Manager.applying.
	leaderList, followerList throttledList
}

func newThrottles(m *Manager, settings *config.Live) *throttles {
	metrics := newThrottleMetrics()
	dynamic := func(side, name string) *throttle {
		rate := func() int64 { return bucketRate(brokerconfig.Rate(m.Image(), m.cfg.NodeID, name)) }
		return newThrottle(rate, metrics.bytes.WithLabelValues(side), metrics.seconds.WithLabelValues(side))
	}
	return &throttles{
		settings: settings, metrics: metrics,
		copies: newThrottle(func() int64 { return settings.Current().ReassignmentBytesPerSecond }, metrics.copyBytes, metrics.copySeconds),
		leader: dynamic("leader", brokerconfig.LeaderRate), follower: dynamic("follower", brokerconfig.FollowerRate),
	}
}

// maxThrottleRate is the highest rate that is enforced. It keeps the bucket's arithmetic from overflowing.
const maxThrottleRate = 1 << 50

// bucketRate converts one of Kafka's rates, where 0 is the strictest limit, to that of a byteBucket, where 0 is none.
func bucketRate(rate int64) int64 {
	if rate > maxThrottleRate {
		return 0
	}
	return max(rate, 1)
}

// on returns the throttles that apply to a follower's fetches on a route.
func (t *throttles) on(route fetchRoute) (all []*throttle) {
	if route.lane == laneCopy {
		all = append(all, t.copies)
	}
	if route.listed {
		all = append(all, t.follower)
	}
	return all
}

// throttledAs records which of its topic's lists of throttled replicas contain a replica.
type throttledAs struct{ asLeader, asFollower bool }

// listed looks a broker's replica up in a topic's lists. Manager.applying is held.
func (t *throttles) listed(topic topicconfig.Get, broker ident.NodeID, index int32) throttledAs {
	leaders, _ := topic(topicconfig.LeaderThrottledReplicas)
	followers, _ := topic(topicconfig.FollowerThrottledReplicas)
	return throttledAs{t.leaderList.contains(leaders, broker, index), t.followerList.contains(followers, broker, index)}
}

// throttledList caches the last parsed list: it can have thousands of entries, and is read for each partition in turn.
type throttledList struct {
	text   string
	parsed topicconfig.ThrottledReplicas
}

func (l *throttledList) contains(text string, broker ident.NodeID, index int32) bool {
	if text == "" {
		return false
	}
	if text != l.text {
		l.text = text
		l.parsed, _ = topicconfig.ParseThrottledReplicas(text) // the controller validates; an invalid list is empty
	}
	return l.parsed.Contains(index, broker)
}

// setThrottled applies a change of the lists immediately, because a throttled route may not fetch again for a long time.
// The mutex is held.
func (r *Replica) setThrottled(as throttledAs) {
	if r.throttled != as {
		r.throttled = as
		r.manager.fetchers.follow(r, r.route())
	}
}

// throttledFetch reads for a fetch, subject to the leader throttle. A fetch that gets no records because of it is delayed
// like any other empty one, and evaluated again by its deadline. The mutex is held.
func (r *Replica) throttledFetch(now ident.Instant, request exec.Fetch) exec.FetchResult {
	if !r.throttled.asLeader || request.Replica < 0 || !lagging(r.partition.Core(), now, request.Fetch) {
		return r.partition.Fetch(now, request)
	}
	t := r.manager.throttles.leader
	var wait time.Duration
	request.MaxBytes, wait = t.allow(now, request.MaxBytes)
	request.MinOne = request.MinOne && wait == 0
	result := r.partition.Fetch(now, request)
	t.record(now, result.Records.Bytes)
	return result
}

// lagging reports whether a follower is so far behind that delaying its fetch cannot delay the high watermark.
func lagging(core *replication.Replica, now ident.Instant, fetch replication.Fetch) bool {
	if fetch.Offset >= core.HighWatermark() || slices.Contains(core.MaximalISR(), fetch.Replica) {
		return false
	}
	return slices.ContainsFunc(core.Followers(now), func(f replication.FollowerState) bool { return f.ID == fetch.Replica && !f.CaughtUp })
}

// throttleRecheck is the longest wait before a throttled fetcher checks whether the rate has changed.
const throttleRecheck = time.Second

// throttle is a byteBucket whose rate can change at any time. It is safe for concurrent use.
type throttle struct {
	rate           func() int64
	bytes, seconds prometheus.Counter

	mu      sync.Mutex
	bucket  byteBucket
	delayed ident.Instant // when allow last imposed a wait, or ident.Never if it has granted bytes since
}

func newThrottle(rate func() int64, bytes, seconds prometheus.Counter) *throttle {
	return &throttle{rate: rate, bytes: bytes, seconds: seconds, delayed: ident.Never}
}

// allow returns how many bytes a response may have, at most limit, or how long to wait before asking again.
func (t *throttle) allow(now ident.Instant, limit int) (bytes int, wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now = max(now, t.bucket.at) // callers read the clock before they get the mutex
	if t.delayed < now {
		// After a longer gap, the fetcher had stopped waiting.
		t.seconds.Add(min(now.Sub(t.delayed), 2*throttleRecheck).Seconds())
	}
	t.bucket.setRate(now, t.rate())
	available, wait := t.bucket.available(now)
	if wait > 0 {
		t.delayed = now
		return 0, min(wait, throttleRecheck)
	}
	t.delayed = ident.Never
	return int(min(available, int64(limit))), 0
}

// record counts transferred bytes against the limit.
func (t *throttle) record(now ident.Instant, bytes int) {
	t.bytes.Add(float64(bytes))
	t.mu.Lock()
	defer t.mu.Unlock()
	t.bucket.take(max(now, t.bucket.at), int64(bytes))
}
