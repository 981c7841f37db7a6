package partition

import (
	"fmt"
	"maps"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// createGracePeriod is how long after its deletion a Partition waits for a CreateTopics request that may be in flight.
const createGracePeriod = cluster.AdminTimeout + 2*time.Second

// deletion is the observed state that decides what happens to the topic of the deleted Partition p.
type deletion struct {
	p         *hwv1alpha1.Partition
	members   topicMembers
	hasSet    bool
	clusterID string // of the ReplicaSet, empty without a connection
	state     cluster.State
	now       time.Time
	timedOut  bool // deletePatience has passed
}

// deletionPlan has at most one field set. Without topic and retryAfter, the finalizer can be removed.
type deletionPlan struct {
	topic      *metadata.Topic // to delete
	retryAfter time.Duration
	events     []report.Event
}

func (d deletion) plan() deletionPlan {
	if d.p.Status.TopicID == "" {
		return d.planUnrecorded()
	}
	if reason := d.members.retainReason(); reason != "" {
		return d.keep(reason)
	}
	if m := d.members.remaining(); m != nil {
		return d.report(hwv1alpha1.EventTopicKept, false,
			fmt.Sprintf("is kept: Partition %s of the same topic remains, and Kafka has no way to remove one partition", m.Name))
	}
	switch {
	case !d.hasSet:
		return d.keep("its ReplicaSet is deleted, so the records stay on any retained volumes")
	case d.p.Status.OwnedPartitions == nil:
		return d.keep(reasonNotOwned)
	case !d.reachable():
		return d.retry()
	}
	topic, found := d.state.Image.Topic(d.p.EffectiveTopic())
	switch {
	case !found || topic.ID.String() != d.p.Status.TopicID:
		return d.report(hwv1alpha1.EventTopicDeleted, false, fmt.Sprintf("with id %s no longer exists in this cluster", d.p.Status.TopicID))
	case topic.NumPartitions() > int(*d.p.Status.OwnedPartitions):
		return d.keep(reasonNotOwned)
	}
	return deletionPlan{topic: topic}
}

const reasonNotOwned = "the operator cannot confirm that it created all of its partitions"

// planUnrecorded handles a Partition without a topic id. It may have been deleted between the CreateTopics request and
// the status update that records the id.
func (d deletion) planUnrecorded() deletionPlan {
	if !d.hasSet || d.members.remaining() != nil || !d.members.deletionRequested() {
		return deletionPlan{}
	}
	reason := d.members.retainReason()
	if reason == "" && (!intends(d.p) || refusedLast(d.p)) {
		reason = reasonNotOwned
	}
	var topic *metadata.Topic
	if d.reachable() {
		topic, _ = d.state.Image.Topic(d.p.EffectiveTopic())
	}
	switch {
	case reason != "" && topic == nil:
		return deletionPlan{}
	case reason != "":
		return d.keep(reason)
	case !d.reachable():
		return d.retry()
	case topic == nil:
		return deletionPlan{retryAfter: max(0, createGracePeriod-d.now.Sub(d.p.DeletionTimestamp.Time))}
	case !d.createdForMembers(topic):
		return d.keep(reasonNotOwned)
	}
	return deletionPlan{topic: topic}
}

// createdForMembers reports whether the topic is exactly what the operator would have created: a member recorded the
// intent to create each partition in this cluster, and the replication factor and configs are those of index 0.
func (d deletion) createdForMembers(topic *metadata.Topic) bool {
	creators := map[int32]*hwv1alpha1.Partition{}
	for _, m := range d.members {
		if m.Status.ClusterID != "" && m.Status.ClusterID != d.clusterID {
			continue
		}
		if !refusedLast(m) && (intends(m) || m.Status.Origin == hwv1alpha1.OriginCreated && m.Status.TopicID == topic.ID.String()) {
			creators[m.Spec.Index] = m
		}
	}
	for index := range topic.Partitions() {
		if creators[index] == nil {
			return false
		}
	}
	first, found := topic.Partition(0)
	if !found {
		return false
	}
	wanted := settingsOf(creators[0])
	return len(first.Replicas) == int(wanted.replicationFactor) && maps.Equal(wanted.configs, committedConfig(d.state.Image, topic.Name))
}

func (d deletion) reachable() bool { return d.state.Image != nil && d.state.Reach == cluster.Following }

func (d deletion) retry() deletionPlan {
	if d.timedOut {
		return d.keep(fmt.Sprintf("its cluster could not be reached for %s", deletePatience))
	}
	return deletionPlan{retryAfter: time.Second}
}

// keep reports that the topic outlives its Partitions, as a Warning if its deletion was requested.
func (d deletion) keep(reason string) deletionPlan {
	requested := d.members.deletionRequested()
	if requested {
		reason += ". To delete the topic and all its records, use kafka-topics --delete"
	}
	return d.report(hwv1alpha1.EventTopicKept, requested, "is kept: "+reason)
}

func (d deletion) deleted() deletionPlan {
	return d.report(hwv1alpha1.EventTopicDeleted, false, "and its records are deleted with its last Partition")
}

func (d deletion) report(reason string, warning bool, text string) deletionPlan {
	return deletionPlan{events: []report.Event{{
		Reason: reason, Warning: warning, Key: fmt.Sprintf("%s/%t", d.p.Status.TopicID, warning),
		Message: fmt.Sprintf("topic %s %s", d.p.EffectiveTopic(), text),
	}}}
}
