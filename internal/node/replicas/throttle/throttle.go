// Package throttle limits the rate of replication, on leaders and on followers.
package throttle

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Set holds a broker's limits on replication. Each is shared by all replicas to which it applies, and none applies to a
// follower that the high watermark waits for. Unlike in Kafka, the traffic of such followers does not count either, so
// a busy partition cannot starve its own reassignment.
type Set struct {
	Metrics Metrics
	// Copies is the ReplicaSet's limit on fetches for replicas that a reassignment adds to this broker.
	Copies *Throttle
	// Leader and Follower are the limits of KIP-73 on the replicas that topics list.
	Leader, Follower *Throttle
}

// NewSet returns throttles that follow the broker configs and the live settings.
func NewSet(env *host.Env, settings *config.Live) *Set {
	metrics := NewMetrics()
	dynamic := func(side, name string) *Throttle {
		rate := func() int64 { return bucketRate(brokerconfig.Rate(env.Image(), env.Config.NodeID, name)) }
		return newThrottle(rate, metrics.bytes.WithLabelValues(side), metrics.seconds.WithLabelValues(side))
	}
	copyRate := func() int64 { return settings.Current().ReassignmentBytesPerSecond }
	return &Set{
		Metrics:  metrics,
		Copies:   newThrottle(copyRate, metrics.copyBytes, metrics.copySeconds),
		Leader:   dynamic("leader", brokerconfig.LeaderRate),
		Follower: dynamic("follower", brokerconfig.FollowerRate),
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

// Listed records which of its topic's lists of throttled replicas contain a replica.
type Listed struct{ AsLeader, AsFollower bool }

// Lists parses the topics' lists of throttled replicas. The zero value is ready; it must not be used concurrently.
type Lists struct{ leaders, followers throttledList }

// Lookup finds a broker's replica in a topic's lists.
func (l *Lists) Lookup(topic topicconfig.Get, broker ident.NodeID, index int32) Listed {
	leaders, _ := topic(topicconfig.LeaderThrottledReplicas)
	followers, _ := topic(topicconfig.FollowerThrottledReplicas)
	return Listed{l.leaders.contains(leaders, broker, index), l.followers.contains(followers, broker, index)}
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

// throttleRecheck is the longest wait before a throttled fetcher checks whether the rate has changed.
const throttleRecheck = time.Second

// Throttle is a byteBucket whose rate can change at any time. It is safe for concurrent use.
type Throttle struct {
	rate           func() int64
	bytes, seconds prometheus.Counter

	mu      sync.Mutex
	bucket  byteBucket
	delayed ident.Instant // when Allow last imposed a wait, or ident.Never if it has granted bytes since
}

func newThrottle(rate func() int64, bytes, seconds prometheus.Counter) *Throttle {
	return &Throttle{rate: rate, bytes: bytes, seconds: seconds, delayed: ident.Never}
}

// Allow returns how many bytes a response may have, at most limit, or how long to wait before the next call.
func (t *Throttle) Allow(now ident.Instant, limit int) (bytes int, wait time.Duration) {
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

// Record counts transferred bytes against the limit.
func (t *Throttle) Record(now ident.Instant, bytes int) {
	t.bytes.Add(float64(bytes))
	t.mu.Lock()
	defer t.mu.Unlock()
	t.bucket.take(max(now, t.bucket.at), int64(bytes))
}
