package partition

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const checkBucket = "Check the conditions BucketAvailable and Restored of the ReplicaSet, which kubectl highwater status shows."

// uploadRemedies has the remedies for the reasons of UploadsCurrent=False that do not concern the whole bucket.
var uploadRemedies = map[string]string{
	hwv1alpha1.ReasonManifestInvalid: "Check the leader's log, and whether a lifecycle rule or another client changes the bucket's objects.",
	hwv1alpha1.ReasonBackupInvalid:   "Repair the object that the message names. To skip its records permanently, set the topic's unclean.leader.election.enable.",
	hwv1alpha1.ReasonCorruptRecords:  "Check the leader's disk. Uploads continue once an intact replica leads.",
	hwv1alpha1.ReasonTransactionOpen: "Have the producer end its transaction. kubectl highwater transactions shows it.",
	hwv1alpha1.ReasonUncommitted:     "Restore the ISR, so that the high watermark advances.",
	hwv1alpha1.ReasonCopyDisabled:    "To back up the new records, set the topic's tiering.mode to Enabled, or remove remote.log.copy.disable.",
	hwv1alpha1.ReasonBacklog:         "If the backlog grows, check the bandwidth between the leader and the object store.",
}

func (o *observed) tiered() bool {
	if o.image != nil {
		return apiview.Tiered(o.image, o.state.Topic)
	}
	return slices.ContainsFunc(o.state.Assignment, func(id int32) bool { view := viewOf(o.views, id); return view != nil && view.Tier != nil })
}

// worstEntry returns the partition's entry in its Topic's worstPartitions, or nil.
func (o *observed) worstEntry() *hwv1alpha1.UnhealthyPartition {
	if o.topic != nil {
		for _, u := range o.topic.Status.WorstPartitions {
			if u.Index == o.state.Index {
				return &u
			}
		}
	}
	return nil
}

// topicUploadsBehind returns the Topic's UploadsCurrent if it is False, and nothing shows whether that concerns this
// partition.
func (o *observed) topicUploadsBehind() *metav1.Condition {
	if o.object != nil || o.topic == nil || o.worstEntry() != nil ||
		len(o.topic.Status.WorstPartitions) < hwv1alpha1.MaxWorstPartitions ||
		!meta.IsStatusConditionFalse(o.topic.Status.Conditions, hwv1alpha1.TopicUploadsCurrent) {
		return nil
	}
	return meta.FindStatusCondition(o.topic.Status.Conditions, hwv1alpha1.TopicUploadsCurrent)
}

// uploadsBehind returns the partition's UploadsCurrent if it is False, from its object or else from its Topic.
func (o *observed) uploadsBehind() *metav1.Condition {
	if entry := o.worstEntry(); o.object == nil && entry != nil {
		for _, p := range entry.Problems {
			if p.Type == hwv1alpha1.PartitionUploadsCurrent {
				return &metav1.Condition{Type: p.Type, Status: metav1.ConditionFalse, Reason: p.Reason,
					Message: p.Message}
			}
		}
	}
	if o.object == nil || !meta.IsStatusConditionFalse(o.object.Status.Conditions, hwv1alpha1.PartitionUploadsCurrent) {
		return nil
	}
	return meta.FindStatusCondition(o.object.Status.Conditions, hwv1alpha1.PartitionUploadsCurrent)
}

// awaitsBucket reports whether the leader serves no clients until it has taken over the records in the bucket.
func (o *observed) awaitsBucket() bool {
	if o.image != nil {
		return partitionstate.AwaitsBucket(o.image, o.state.Key)
	}
	behind := o.uploadsBehind()
	return o.state.Leader >= 0 && behind != nil && behind.Reason == hwv1alpha1.ReasonRecovering
}

func diagnoseUploads(o *observed, r *Report) {
	remedy := ""
	if o.awaitsBucket() {
		r.add(fmt.Sprintf("The leader, broker %d, has not taken over the records in the bucket yet.", r.Leader), "")
		remedy = checkBucket
	}
	if c := o.uploadsBehind(); c != nil {
		r.add(fmt.Sprintf("Uploads are behind (%s) on %s.", c.Reason, strings.TrimSuffix(c.Message, ".")), "")
		remedy = cmp.Or(uploadRemedies[c.Reason], checkBucket)
	} else if c := o.topicUploadsBehind(); c != nil {
		r.add(fmt.Sprintf("Uploads may be behind (%s): Topic %s reports %s.", c.Reason, o.topic.Name, c.Message), "")
		remedy = cmp.Or(uploadRemedies[c.Reason], checkBucket)
	}
	r.add("", remedy)
}

// copiedBetween counts the records that a replica copied between 2 samples. A new tiered one skips those in the bucket.
func copiedBetween(before, after *nodeapi.Replica) ident.Offset {
	if after.Tier != nil {
		return after.LogEndOffset - max(before.LogEndOffset, after.Tier.LocalStartOffset)
	}
	return after.LogEndOffset - before.LogEndOffset
}
