package topicplan

import (
	"fmt"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	// DeleteTimeout bounds how long an unreachable cluster delays the removal of a finalizer.
	DeleteTimeout = time.Minute
	// CreateGracePeriod is how long a deleted object waits for a CreateTopics request that may be in flight.
	CreateGracePeriod = cluster.AdminTimeout + 2*time.Second
)

// Deletion is what decides the fate of a Kafka topic whose Topic, or one of whose standalone Partitions, has been deleted.
type Deletion struct {
	Name string
	// TopicID is the recorded one. Without it, Creating means that the object may have sent a CreateTopics request.
	TopicID  string
	Creating bool
	// Requested means that a deletionPolicy is Delete.
	Requested bool
	// Retained is why the objects rule out the deletion, or empty.
	Retained string
	// Partitions is the count that the objects account for.
	Partitions int32
	// Doubt is why an existing topic cannot be proved to be theirs to delete, or empty.
	Doubt string

	// Set is nil if the ReplicaSet is gone, and Image while the cluster is unreachable.
	Set   *resolved.ReplicaSet
	Image *metadata.Image
	// Waited counts from this process's first attempt, so that operator downtime does not use up DeleteTimeout. Idle is a time
	// for which the object has certainly sent no request.
	Waited, Idle time.Duration
}

// Verdict has at most one field set. Without Delete and RetryAfter, the finalizer can be removed.
type Verdict struct {
	Delete     *metadata.Topic
	RetryAfter time.Duration
	Events     []report.Event
}

// Decide is the deletion rule. When in doubt, it keeps the topic.
func (d Deletion) Decide() Verdict {
	switch {
	case d.TopicID == "" && (!d.Creating || !d.Requested):
		return Verdict{}
	case d.Retained != "":
		return d.Keep(d.Retained)
	case d.Set == nil:
		return d.Keep("its ReplicaSet is deleted, so the records stay on any retained volumes")
	case d.Image == nil:
		return d.Retry()
	}
	topic, exists := d.Image.Topic(d.Name)
	switch {
	case d.TopicID != "" && (!exists || topic.ID.String() != d.TopicID):
		return d.report(hwv1alpha1.EventTopicDeleted, false, fmt.Sprintf("with id %s no longer exists in this cluster", d.TopicID))
	case !exists:
		return Verdict{RetryAfter: max(0, min(time.Second, CreateGracePeriod-d.Idle))}
	case d.Doubt != "":
		return d.Keep(d.Doubt)
	case topic.NumPartitions() > int(d.Partitions):
		return d.Keep(fmt.Sprintf("another client has grown it to %d partitions", topic.NumPartitions()))
	}
	return Verdict{Delete: topic}
}

// Retry waits for the cluster, until DeleteTimeout has passed.
func (d Deletion) Retry() Verdict {
	if d.Waited > DeleteTimeout {
		return d.Keep(fmt.Sprintf("its cluster could not be reached for %s", DeleteTimeout))
	}
	return Verdict{RetryAfter: time.Second}
}

// Keep reports that the topic outlives the object, as a Warning if its deletion was requested.
func (d Deletion) Keep(cause string) Verdict {
	if d.Requested {
		cause += ". To delete the topic and all its records, use kafka-topics --delete"
	}
	return d.report(hwv1alpha1.EventTopicKept, d.Requested, "is kept: "+cause)
}

// Deleted reports that the controller has deleted the topic.
func (d Deletion) Deleted() Verdict {
	return d.report(hwv1alpha1.EventTopicDeleted, false, "and its records are deleted")
}

func (d Deletion) report(reason string, warning bool, text string) Verdict {
	return Verdict{Events: []report.Event{{
		Reason: reason, Warning: warning, Key: fmt.Sprintf("%s/%t", d.TopicID, warning), Message: fmt.Sprintf("topic %s %s", d.Name, text),
	}}}
}

// Confirms reports whether an object's annotations confirm the deletion of the topic with an ID.
func Confirms(annotations map[string]string, topicID string) bool {
	return topicID != "" && annotations[hwv1alpha1.ConfirmDeleteAnnotation] == topicID
}

// UnconfirmedText explains how to confirm the deletionPolicy of an object whose topic is adopted.
func UnconfirmedText(resource, namespace, name, topicID string) string {
	return fmt.Sprintf("spec.deletionPolicy is Delete, but Retain stays in force because this object did not create the whole topic; "+
		"write Retain, or confirm with: kubectl annotate --overwrite %s %s -n %s %s=%s", resource, name, namespace, hwv1alpha1.ConfirmDeleteAnnotation, topicID)
}
