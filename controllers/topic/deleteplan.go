package topic

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

const (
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

func deletionRequested(t *hwv1alpha1.Topic) bool {
	return t.Spec.DeletionPolicy != nil && *t.Spec.DeletionPolicy == hwv1alpha1.DeletionDelete
}

// mayDelete reports whether t has created the topic with an ID, or confirms its deletion.
func mayDelete(t *hwv1alpha1.Topic, origin hwv1alpha1.Origin, topicID string) bool {
	return origin == hwv1alpha1.OriginCreated || topicplan.Confirms(t.Annotations, topicID)
}

// orphaning reports whether t was deleted with --cascade=orphan. The garbage collector may have removed this
// finalizer already; see witness.
func orphaning(t *hwv1alpha1.Topic) bool {
	return slices.Contains(t.Finalizers, metav1.FinalizerOrphanDependents)
}

// rule returns the input of the deletion rule.
func (d deletion) rule() topicplan.Deletion {
	t := d.t
	rule := topicplan.Deletion{
		Name: t.EffectiveTopic(), TopicID: t.Status.TopicID,
		Creating:  t.Status.Origin == hwv1alpha1.OriginCreated && acceptedReason(t) != hwv1alpha1.ReasonRefused,
		Requested: deletionRequested(t), Retained: d.retainCause(), Partitions: t.Spec.Partitions,
		Set: d.set, Waited: d.waited, Idle: d.waited,
	}
	if d.reachable() {
		rule.Image = d.state.Image
	}
	switch {
	case t.Status.TopicID == "":
		rule.Doubt = "the Topic was deleted before the operator could confirm that it created it"
	case d.recordedWitness() == nil:
		rule.Doubt = "the Topic owns no Partition that status.witnessUid names, so --cascade=orphan cannot be ruled out"
	case d.orphanedEarlier:
		rule.Doubt = orphanedText
	}
	return rule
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
	case d.outranked:
		return "an object in the ReplicaSet's namespace names it"
	case d.outsideGrant() != nil:
		return "the Topic is outside its namespace's grant"
	}
	return ""
}
