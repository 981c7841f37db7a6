package kafkaapi

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// maxLeaderWait is how long a request waits, in total, for replicas that this broker's metadata already names as leaders.
const maxLeaderWait = 5 * time.Second

// leaderWait finds the replicas for one request. It waits in the request's handler, so the later requests of the
// connection stay in order behind it.
type leaderWait struct {
	replicas Replicas
	until    ident.Instant
}

// newLeaderWait starts the wait of a request that has the given timeout.
func newLeaderWait(replicas Replicas, clock loop.Clock, timeout time.Duration) leaderWait {
	return leaderWait{replicas, clock.Now().Add(min(timeout, maxLeaderWait))}
}

// hosted is Replicas.Hosted after the wait.
func (w leaderWait) hosted(ctx context.Context, topic *metadata.Topic, index int32) (*replicas.Replica, *kerr.Error) {
	w.replicas.AwaitLeader(ctx, ident.TopicPartition{Topic: topic.ID, Index: index}, w.until)
	return w.replicas.Hosted(topic, index)
}

// awaitFetchLeaders delays a consumer's fetch until the partitions that it names are ready. A follower's fetch is never delayed,
// because it acknowledges the writes to its other partitions.
func (h *fetchHandler) awaitFetchLeaders(req *wire.Request, body *kmsg.FetchRequest) {
	image := h.replicas.Image()
	if h.replicas.Settled() {
		return
	}
	wait := newLeaderWait(h.replicas, h.clock, time.Duration(body.MaxWaitMillis)*time.Millisecond)
	for _, t := range body.Topics {
		topic, code := resolveTopic(image, body.Version >= 13, t.Topic, t.TopicID)
		if code != nil || !req.Permits(wire.OpRead, topicResource(topic.Name)) {
			continue
		}
		for _, p := range t.Partitions {
			h.replicas.AwaitLeader(req.Context(), ident.TopicPartition{Topic: topic.ID, Index: p.Partition}, wait.until)
		}
	}
}
