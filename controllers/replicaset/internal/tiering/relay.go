package tiering

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/loss"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/relay"
	"github.com/highwater-io/highwater/pkg/replication/autoflush"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// relaying evaluates ReplicaSetRelaying. The store's faults come first, because they concern every relayed topic.
func (in Input) relaying() finding {
	const condition = hwv1alpha1.ReplicaSetRelaying
	if in.State.Image == nil {
		return in.stored(condition, finding{})
	}
	topics := relayedTopics(in.State.Image)
	if len(topics) == 0 {
		return finding{}
	}
	for _, id := range slices.Sorted(maps.Keys(in.Reports)) {
		if r := in.Reports[id].Report; r != nil && r.RelayProblem != "" {
			return in.steady(condition, failed(hwv1alpha1.ReasonStoreFailing, "broker %d replicates directly: %s", id, r.RelayProblem))
		}
	}
	if stored := in.stored(condition, finding{}); stored.reason == hwv1alpha1.ReasonStoreFailing && !in.allAsked() {
		return stored
	}
	for _, topic := range topics {
		if obstacle := in.relayObstacle(topic); obstacle != "" {
			return failed(hwv1alpha1.ReasonNotEligible, "topic %s replicates directly: %s", topic.Name, obstacle)
		}
	}
	message := fmt.Sprintf("topics that replicate between zones through the bucket when that is cheaper: %d", len(topics))
	return finding{metav1.ConditionTrue, hwv1alpha1.ReasonRelayReady, message}
}

// relayedTopics returns those that request the relay, sorted by name.
func relayedTopics(image *metadata.Image) (topics []*metadata.Topic) {
	for topic := range image.Topics() {
		if value, _ := image.Config(metadata.ResourceTopic, topic.Name).Get(topicconfig.RelayEnable); topicconfig.IsTrue(value) {
			topics = append(topics, topic)
		}
	}
	slices.SortFunc(topics, func(a, b *metadata.Topic) int { return strings.Compare(a.Name, b.Name) })
	return topics
}

// relayObstacle returns the first reason why a replica of a topic would not use the relay as a follower, or "".
func (in Input) relayObstacle(topic *metadata.Topic) string {
	image, flush := in.State.Image, specs.Flush(in.RS)
	values := loss.Effective(in.RS, topicconfig.In(image, topic.Name))
	lagTimeMax, _ := hwv1alpha1.Duration(specs.ReplicaLagTimeMax(in.RS)).Parse() // The schema has validated it.
	follower := relay.Follower{HasBucket: specs.Bucket(in.RS) != nil, LagTimeMax: lagTimeMax}
	for _, p := range topic.Partitions() {
		for _, id := range p.Replicas {
			if _, registered := image.Broker(id); registered {
				rack := observed.RackOf(image, int32(id))
				follower.Rack, follower.LeaderRack = rack, rack // Each replica has its turn, so that covers the leader.
				follower.Flushes = id != p.Leader && (values.FlushMessages == 1 ||
					flush != hwv1alpha1.FlushPageCache && autoflush.Needed(image, p, int(values.MinInsyncReplicas), id))
				if obstacle := follower.Obstacle(); obstacle != "" {
					return obstacle
				}
			}
		}
	}
	return ""
}
