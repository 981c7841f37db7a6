package partition

import (
	"fmt"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// deletion is the observed state that decides what happens to the topic of the deleted Partition p.
type deletion struct {
	p       *hwv1alpha1.Partition
	members topicMembers
	// successor is the name of a Topic that is about to adopt the topic, or empty.
	successor  string
	set        *resolved.ReplicaSet
	connection cluster.Connection
	clusterID  string // of the ReplicaSet, empty without a connection
	state      cluster.State
	waited     time.Duration
}

const reasonNotOwned = "the operator cannot confirm that it created all of its partitions"

// decide applies the deletion rule, unless another Partition remains for a topic that may be deleted.
func (d deletion) decide() topicplan.Verdict {
	rule, other := d.rule(), d.members.remaining()
	switch {
	case other == nil, rule.TopicID != "" && d.members.retainReason() != "":
		return rule.Decide()
	case rule.TopicID == "":
		return topicplan.Verdict{}
	}
	rule.Requested = false // This is no cause for a warning.
	return rule.Keep(fmt.Sprintf("Partition %s of the same topic remains, and Kafka has no way to remove one partition", other.Name))
}

// rule returns the input of the deletion rule.
func (d deletion) rule() topicplan.Deletion {
	p := d.p
	rule := topicplan.Deletion{
		Name: p.EffectiveTopic(), TopicID: p.Status.TopicID, Creating: ownership.Intends(p) && !refusedLast(p),
		Requested: d.members.deletionRequested(), Retained: d.members.retainReason(),
		Set: d.set, Waited: d.waited, Idle: time.Since(p.DeletionTimestamp.Time),
	}
	if rule.Retained == "" && d.successor != "" {
		rule.Retained = fmt.Sprintf("Topic %s names it and adopts it", d.successor)
	}
	if d.state.Reach == cluster.Following {
		rule.Image = d.state.Image
	}
	if rule.Partitions = d.ownedPartitions(); rule.Partitions == 0 {
		rule.Doubt = reasonNotOwned
	}
	return rule
}

// handOverDelay is how long index 0 waits for the metadata, which has the size of a topic whose deletion it confirms.
func (d deletion) handOverDelay() time.Duration {
	if d.set == nil || d.state.Image != nil || bindingPolicy(d.p) != hwv1alpha1.DeletionDelete || !d.members.confirm(d.p.Status.TopicID) {
		return 0
	}
	return d.rule().Retry().RetryAfter
}

// ownedPartitions returns the size of the topic that the Partitions may delete, or 0.
func (d deletion) ownedPartitions() int32 {
	if d.members.confirm(d.p.Status.TopicID) && d.state.Image != nil {
		if topic, found := d.state.Image.Topic(d.p.EffectiveTopic()); found && topic.ID.String() == d.p.Status.TopicID {
			return int32(topic.NumPartitions()) //nolint:gosec // Kafka counts partitions in 32 bits
		}
	}
	var owned *int32
	for _, m := range d.members {
		if m.Spec.Index == 0 && m.Status.TopicID == d.p.Status.TopicID { // It has yet to hand over.
			owned = m.Status.OwnedPartitions
			break
		}
		if m.UID == d.p.UID {
			owned = m.Status.OwnedPartitions
		}
	}
	if owned != nil {
		return *owned
	}
	// p may have been deleted between the CreateTopics request and the status that records the ID.
	if d.p.Status.TopicID == "" && d.state.Image != nil {
		if topic, found := d.state.Image.Topic(d.p.EffectiveTopic()); found && d.createdForMembers(topic) {
			return int32(topic.NumPartitions()) //nolint:gosec // Kafka counts partitions in 32 bits
		}
	}
	return 0
}

// createdForMembers reports whether the topic is exactly what the operator would have created: a member recorded the
// intent to create each partition in this cluster, and the replication factor and configs are those of index 0.
func (d deletion) createdForMembers(topic *metadata.Topic) bool {
	creators := map[int32]*hwv1alpha1.Partition{}
	for _, m := range d.members {
		if m.Status.ClusterID != "" && m.Status.ClusterID != d.clusterID {
			continue
		}
		if !refusedLast(m) && (ownership.Intends(m) || m.Status.Origin == hwv1alpha1.OriginCreated && m.Status.TopicID == topic.ID.String()) {
			creators[m.Spec.Index] = m
		}
	}
	for index := range topic.Partitions() {
		if creators[index] == nil {
			return false
		}
	}
	if creators[0] == nil {
		return false
	}
	wanted := settingsOf(creators[0])
	return topicplan.Desired{Factor: wanted.replicationFactor, Configs: wanted.configs}.Matches(d.state.Image, topic)
}
