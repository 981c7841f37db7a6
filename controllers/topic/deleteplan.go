package topic

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	// deletePatience bounds how long an unreachable cluster delays the removal of the finalizer. It counts from this
	// process's first attempt, so that operator downtime does not use it up.
	deletePatience = time.Minute
	// createGracePeriod is how long a deleted Topic waits for a CreateTopics request that may be in flight.
	createGracePeriod = cluster.AdminTimeout + 2*time.Second

	adoptedText  = "it was adopted, and its deletion was not confirmed"
	orphanedText = "the Topic was deleted with --cascade=orphan"
)

// deletion decides what happens to the Kafka topic of a deleted Topic.
type deletion struct {
	observed
	// waited is the time since this process first tried to finalize the Topic.
	waited time.Duration
	// orphanedEarlier means that the watch has delivered the Topic with the orphan finalizer. The witness can miss that:
	// the garbage collector leaves the owner reference of a Partition that its own cache lacks.
	orphanedEarlier bool
}

// deletionPlan has at most one field set. Without topic and retry, the finalizer can be removed.
type deletionPlan struct {
	topic  *metadata.Topic // to delete
	retry  bool
	events []report.Event
}

func deletionRequested(t *hwv1alpha1.Topic) bool {
	return t.Spec.DeletionPolicy != nil && *t.Spec.DeletionPolicy == hwv1alpha1.DeletionDelete
}

// mayDelete reports whether t has created the topic with an ID, or confirms its deletion.
func mayDelete(t *hwv1alpha1.Topic, origin hwv1alpha1.Origin, topicID string) bool {
	return origin == hwv1alpha1.OriginCreated || topicID != "" && t.Annotations[hwv1alpha1.ConfirmDeleteAnnotation] == topicID
}

// orphaning reports whether t was deleted with --cascade=orphan. The garbage collector may have removed this
// finalizer already; see witness.
func orphaning(t *hwv1alpha1.Topic) bool {
	return slices.Contains(t.Finalizers, metav1.FinalizerOrphanDependents)
}

func (d deletion) plan() deletionPlan {
	t := d.t
	recorded := t.Status.TopicID != ""
	if !recorded && (t.Status.Origin != hwv1alpha1.OriginCreated || !deletionRequested(t) || acceptedReason(t) == hwv1alpha1.ReasonRefused) {
		return deletionPlan{}
	}
	if cause := d.retainCause(); cause != "" {
		return d.keep(cause)
	}
	switch topic := d.kafkaTopic(); {
	case !d.reachable():
		return d.retry()
	case d.vanished():
		return d.report(hwv1alpha1.EventTopicDeleted, false, fmt.Sprintf("with id %s no longer exists in this cluster", t.Status.TopicID))
	case topic == nil:
		return deletionPlan{retry: d.waited < createGracePeriod}
	case !recorded:
		return d.keep("the Topic was deleted before the operator could confirm that it created it")
	case d.count() > t.Spec.Partitions:
		return d.keep(fmt.Sprintf("another client has grown it to %d partitions", d.count()))
	case d.recordedWitness() == nil:
		return d.keep("the Topic owns no Partition that status.witnessUid names, so --cascade=orphan cannot be ruled out")
	case d.orphanedEarlier:
		return d.keep(orphanedText)
	default:
		return deletionPlan{topic: topic}
	}
}

// retainCause explains why the Kubernetes objects rule out deleting the topic, or returns "".
func (d deletion) retainCause() string {
	rival := slices.IndexFunc(d.rivals, func(t *hwv1alpha1.Topic) bool { return t.DeletionTimestamp.IsZero() })
	switch {
	case !deletionRequested(d.t):
		return "deletionPolicy is Retain"
	case !mayDelete(d.t, d.t.Status.Origin, d.t.Status.TopicID):
		return adoptedText
	case orphaning(d.t) && !d.hasChild() && len(d.foreign) == 0:
		return orphanedText
	case orphaning(d.t):
		return "its Partitions are orphaned and continue to manage it"
	case len(d.foreign) > 0:
		return "standalone Partitions name it: " + abbreviate(d.foreign)
	case rival >= 0 && d.rivals[rival].Spec.Restore != nil:
		return fmt.Sprintf("Topic %s names it, and restores only once it is gone", d.rivals[rival].Name)
	case rival >= 0:
		return fmt.Sprintf("Topic %s names it and adopts it", d.rivals[rival].Name)
	case d.successor != nil:
		return fmt.Sprintf("Topic %s names it and adopts it", tenancy.Name(d.successor))
	case d.set == nil && tenancy.IsTenant(d.t):
		return tenancy.NotFound(d.t)
	case d.set == nil:
		return "its ReplicaSet is deleted, so the records stay on any retained volumes"
	case d.outranked:
		return "an object in the ReplicaSet's namespace names it"
	case d.outsideGrant() != nil:
		return "the Topic is outside its namespace's grant"
	}
	return ""
}

func (d deletion) retry() deletionPlan {
	if d.waited > deletePatience {
		return d.keep(fmt.Sprintf("its cluster could not be reached for %s", deletePatience))
	}
	return deletionPlan{retry: true}
}

// keep reports that the Kafka topic outlives the object, as a Warning if its deletion was requested.
func (d deletion) keep(cause string) deletionPlan {
	if deletionRequested(d.t) {
		cause += ". To delete the topic and all its records, use kafka-topics --delete"
	}
	return d.report(hwv1alpha1.EventTopicKept, deletionRequested(d.t), "is kept: "+cause)
}

func (d deletion) report(reason string, warning bool, text string) deletionPlan {
	return deletionPlan{events: []report.Event{{Reason: reason, Warning: warning, Message: fmt.Sprintf("topic %s %s", d.t.EffectiveTopic(), text)}}}
}
