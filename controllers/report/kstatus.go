package report

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// stallingReasons need an action from a user. Flux fails a deployment as soon as an object is stalled, so a reason that
// also occurs while a set of manifests converges, such as ReplicaSetNotFound or RollBlocked, does not belong here.
var stallingReasons = []string{
	hwv1alpha1.ReasonInvalidSpec,
	hwv1alpha1.ReasonAlreadyClaimed,
	hwv1alpha1.ReasonOutsideGrant,
	hwv1alpha1.ReasonConflictingConfig,
	hwv1alpha1.ReasonOmissionHeld,
	hwv1alpha1.ReasonACLsIgnored,
	hwv1alpha1.ReasonTooManyPartitions,
	hwv1alpha1.ReasonTopicDeletedElsewhere,
	hwv1alpha1.ReasonTopicExists,
	hwv1alpha1.ReasonTopicMismatch,
	hwv1alpha1.ReasonNameTaken,
	hwv1alpha1.ReasonCredentialExists,
	hwv1alpha1.ReasonResourceRejected,
	hwv1alpha1.ReasonVolumeIdentityMismatch,
	hwv1alpha1.ReasonVolumeLost,
	hwv1alpha1.ReasonVolumeExpansionRefused,
	hwv1alpha1.ReasonVolumeReplacementBlocked,
	hwv1alpha1.ReasonRollStalled,
	hwv1alpha1.ReasonRollbackRefused,
	hwv1alpha1.ReasonFullRestartRequired,
	hwv1alpha1.ReasonPodStalled,
	hwv1alpha1.ReasonRouteNotAccepted,
	hwv1alpha1.ReasonScaleDownBlocked,
	hwv1alpha1.ReasonForeignBucket,
	hwv1alpha1.ReasonBucketAhead,
	hwv1alpha1.ReasonConditionalWritesIgnored,
	hwv1alpha1.ReasonBackupInvalid,
	hwv1alpha1.ReasonClusterNotEmpty,
	hwv1alpha1.ReasonNotInBackup,
}

// How long an obstacle that may pass by itself must last before it stalls an object.
const (
	// ApplyDelay is for a conflict between objects, which the next manifest of the same apply may resolve.
	ApplyDelay = 10 * time.Second
	// RetryDelay is for a failure that Kubernetes or the operator retries.
	RetryDelay = 2 * time.Minute
)

// Tolerate makes the summary report a stalling reason as Reconciling, because its cause may still pass by itself.
func (c *Conditions) Tolerate(reason string) { c.tolerated = append(c.tolerated, reason) }

// TolerateFor tolerates the reason of a condition until it has lasted for delay, and never ends a stall for that reason.
// The condition's transition time is the timer, so it restarts with a new reason or spec.
func (c *Conditions) TolerateFor(conditionType string, delay time.Duration) {
	condition, before := c.set[conditionType], meta.FindStatusCondition(c.previous, conditionType)
	if before == nil || before.Reason != condition.Reason || before.ObservedGeneration != c.generation {
		condition.LastTransitionTime = c.now
		c.set[conditionType] = condition
	} else if meta.IsStatusConditionTrue(c.previous, hwv1alpha1.ConditionStalled) {
		return
	}
	if c.now.Sub(condition.LastTransitionTime.Time) < delay {
		c.Tolerate(condition.Reason)
	}
}

func (c *Conditions) stalls(reason string) bool {
	return slices.Contains(stallingReasons, reason) && !slices.Contains(c.tolerated, reason)
}

// SummarizeReplicaSet derives Reconciling and Stalled from Ready, Progressing, BucketAvailable and Restored.
func (c *Conditions) SummarizeReplicaSet() {
	ready, progressing := c.Get(hwv1alpha1.ReplicaSetReady), c.Get(hwv1alpha1.ReplicaSetProgressing)
	bucket, restored := c.Get(hwv1alpha1.ReplicaSetBucketAvailable), c.Get(hwv1alpha1.ReplicaSetRestored)
	switch {
	case c.stalls(ready.Reason):
		c.summarize(&ready, nil)
	case c.stalls(progressing.Reason):
		c.summarize(&progressing, nil)
	case c.stalls(bucket.Reason):
		c.summarize(&bucket, nil)
	case c.stalls(restored.Reason):
		c.summarize(&restored, nil)
	case progressing.Status == metav1.ConditionTrue:
		c.summarize(nil, &progressing)
	case slices.Contains(c.tolerated, ready.Reason):
		c.summarize(nil, &ready)
	case restored.Status == metav1.ConditionFalse:
		c.summarize(nil, &restored)
	case bucket.Status == metav1.ConditionFalse || bucket.Reason == hwv1alpha1.ReasonPending:
		c.summarize(nil, &bucket)
	default:
		c.summarize(nil, nil)
	}
}

// SummarizeAccepted derives Reconciling and Stalled of a Topic or Partition from Accepted, Reassigning and Restored. A
// rejection by the cluster stalls the object only if the cluster has settled: until then, the missing brokers may still arrive.
func (c *Conditions) SummarizeAccepted(clusterSettled bool) {
	accepted, reassigning := c.Get(hwv1alpha1.PartitionAccepted), c.Get(hwv1alpha1.PartitionReassigning)
	restored := c.Get(hwv1alpha1.TopicRestored)
	switch {
	case c.stalls(accepted.Reason), accepted.Reason == hwv1alpha1.ReasonRefused && clusterSettled && !slices.Contains(c.tolerated, accepted.Reason):
		c.summarize(&accepted, nil)
	case c.stalls(restored.Reason):
		c.summarize(&restored, nil)
	case restored.Status == metav1.ConditionFalse && accepted.Status != metav1.ConditionFalse:
		c.summarize(nil, &restored)
	case accepted.Status != metav1.ConditionTrue, accepted.Reason == hwv1alpha1.ReasonOmissionHeld:
		c.summarize(nil, &accepted)
	case reassigning.Status != metav1.ConditionFalse:
		reassigning.Reason = reassigning.Type // Its own reason alternates while a replica flaps.
		c.summarize(nil, &reassigning)
	default:
		c.summarize(nil, nil)
	}
}

// SummarizeUser derives Reconciling and Stalled of a User from Accepted and Ready.
func (c *Conditions) SummarizeUser() {
	accepted, ready := c.Get(hwv1alpha1.UserAccepted), c.Get(hwv1alpha1.UserReady)
	switch {
	case c.stalls(accepted.Reason), accepted.Reason == hwv1alpha1.ReasonRefused:
		c.summarize(&accepted, nil)
	case accepted.Status != metav1.ConditionTrue:
		c.summarize(nil, &accepted)
	case ready.Status != metav1.ConditionTrue:
		c.summarize(nil, &ready)
	default:
		c.summarize(nil, nil)
	}
}

// SummarizeMirror derives Reconciling and Stalled of a Mirror. stopped means that CaughtUp has a reason that needs an action.
func (c *Conditions) SummarizeMirror(stopped bool) {
	accepted, caughtUp, promoted := c.Get(hwv1alpha1.MirrorAccepted), c.Get(hwv1alpha1.MirrorCaughtUp), c.Get(hwv1alpha1.MirrorPromoted)
	switch {
	case c.stalls(accepted.Reason):
		c.summarize(&accepted, nil)
	case stopped:
		c.summarize(&caughtUp, nil)
	case accepted.Status != metav1.ConditionTrue:
		c.summarize(nil, &accepted)
	case promoted.Reason == hwv1alpha1.ReasonPromoting:
		c.summarize(nil, &promoted)
	case caughtUp.Status != metav1.ConditionTrue:
		c.summarize(nil, &caughtUp)
	default:
		c.summarize(nil, nil)
	}
}

// summarize sets both conditions from the condition that causes one of them, if any.
func (c *Conditions) summarize(stalled, reconciling *metav1.Condition) {
	c.Set(hwv1alpha1.ConditionStalled, metav1.ConditionFalse, hwv1alpha1.ReasonNotStalled, "")
	c.Set(hwv1alpha1.ConditionReconciling, metav1.ConditionFalse, hwv1alpha1.ReasonNotReconciling, "")
	if stalled != nil {
		c.Set(hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired, stalled.Reason+": "+stalled.Message)
	}
	if reconciling != nil {
		// The cause's message is not copied: it changes often, and the reconcilers pace those writes.
		c.Set(hwv1alpha1.ConditionReconciling, metav1.ConditionTrue, hwv1alpha1.ReasonInProgress,
			fmt.Sprintf("%s: see the %s condition", reconciling.Reason, reconciling.Type))
	}
}

// Settled reports whether a ReplicaSet is ready and matches its current spec.
func Settled(set *resolved.ReplicaSet) bool {
	return set.Status.ObservedGeneration == set.Generation &&
		meta.IsStatusConditionTrue(set.Status.Conditions, hwv1alpha1.ReplicaSetReady) &&
		meta.IsStatusConditionFalse(set.Status.Conditions, hwv1alpha1.ReplicaSetProgressing)
}
