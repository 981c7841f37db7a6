package replicas

import (
	"math"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication/autoflush"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// flushPolicyOf returns the policy of this broker's replica of a partition. applier.mu is held.
func (a *applier) flushPolicyOf(image *metadata.Image, p *metadata.Partition, v topicconfig.Values) exec.FlushPolicy {
	policy := flushPolicy(v)
	if !policy.Always && !a.flushPageCache {
		policy.Always = autoflush.Needed(image, p, int(v.MinInsyncReplicas), a.env.Config.NodeID)
	}
	return policy
}

// flushPolicy converts a topic's flush.messages and flush.ms.
func flushPolicy(v topicconfig.Values) exec.FlushPolicy {
	policy := exec.FlushPolicy{Always: v.FlushMessages == 1}
	if v.FlushMessages > 1 && v.FlushMessages != math.MaxInt64 {
		policy.Records = v.FlushMessages
	}
	if v.FlushMs <= math.MaxInt64/int64(time.Millisecond) { // 292 years
		policy.After = max(1, time.Duration(v.FlushMs)*time.Millisecond) // 0 ms: as soon as the disk is free
	}
	return policy
}

// hostChanged reports whether one of the brokers has registered on another host, which changes the result of flush: Auto.
func hostChanged(before, after *metadata.Image, brokers []ident.NodeID) bool {
	return slices.ContainsFunc(brokers, func(id ident.NodeID) bool {
		was, wasSupported := autoflush.HostOf(before, id)
		is, supported := autoflush.HostOf(after, id)
		return was != is || wasSupported != supported
	})
}

// checkFlushed applies a change between flush: Auto and PageCache. It then lets the broker epoch file record that all
// acknowledged records are flushed, if they are.
func (a *applier) checkFlushed() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if pageCache := a.settings.Current().FlushPageCache; pageCache != a.flushPageCache {
		a.flushPageCache = pageCache
		a.applyHosted(a.env.Image())
	}
	steady := func(epoch int64) bool {
		return epoch == a.session.Epoch() && a.following && a.openings.firstDone() && len(a.openings.inProgress) == 0
	}
	a.keptEpoch.checkFlushed(a.hosted, steady, a.allFlushAlways)
}

// allFlushAlways reads the metadata instead of the replicas, because a slow write would block it with applier.mu held.
func (a *applier) allFlushAlways() bool {
	always, image := true, a.env.Image()
	a.hosted.each(func(r *Replica) {
		if always {
			p, exists := image.Partition(r.id)
			always = exists && a.flushPolicyOf(image, p, a.topics.values(image, r.topic)).Always
		}
	})
	return always
}
