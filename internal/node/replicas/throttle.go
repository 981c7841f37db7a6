package replicas

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/node/replicas/throttle"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// setThrottled applies a change of the lists immediately, because a throttled route may not fetch again for a long
// time. The mutex is held.
func (r *Replica) setThrottled(as throttle.Listed) {
	if r.throttled != as {
		r.throttled = as
		r.services.fetchers.Follow(followerReplica{r}, r.route())
	}
}

// throttledFetch reads for a fetch, subject to the leader throttle. A fetch that gets no records because of it is
// delayed like any other empty one, and evaluated again by its deadline. The mutex is held.
func (r *Replica) throttledFetch(now ident.Instant, request exec.Fetch) exec.FetchResult {
	if !r.throttled.AsLeader || request.Replica < 0 || !lagging(r.partition.Core(), now, request.Fetch) {
		return r.partition.Fetch(now, request)
	}
	t := r.services.throttles.Leader
	var wait time.Duration
	request.MaxBytes, wait = t.Allow(now, request.MaxBytes)
	request.MinOne = request.MinOne && wait == 0
	result := r.partition.Fetch(now, request)
	t.Record(now, result.Records.Bytes)
	return result
}

// lagging reports whether a follower is so far behind that delaying its fetch cannot delay the high watermark.
func lagging(core *replication.Replica, now ident.Instant, fetch replication.Fetch) bool {
	if fetch.Offset >= core.HighWatermark() || slices.Contains(core.MaximalISR(), fetch.Replica) {
		return false
	}
	return slices.ContainsFunc(core.Followers(now), func(f replication.FollowerState) bool {
		return f.ID == fetch.Replica && !f.CaughtUp
	})
}
